package route

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
)

// maxPageBytes limits the total size of the keys and values in one result, so that it fits in a reply between
// servers.
const maxPageBytes = 16 << 20

// operands holds the payload of a Call: a write, the stored key of a get, or a query. Only one field is set.
type operands struct {
	write kv.Write
	key   []byte
	query kv.Query
}

// An execution runs a Call through a Pass on the leader. It encodes the result even for a local Call, so that
// the Call owns its result's memory, and local and forwarded calls behave identically.
type execution struct {
	gate.Connection // the local Call, or the server that forwarded it
	pass            gate.Pass
	router          *Router
	done            func()

	operands
	retries   retryPolicy
	countOnly bool
	trace     *[24]byte
	queries   kv.QueryDecoder
	shardEnd  []byte // the upper bound of a range that was truncated at the end of the shard

	reply []byte // see Result.decode
	err   error
}

// bind initialises the execution. done is called at the end of each run, when either reply or err is set.
func (x *execution) bind(rt *Router, c gate.Connection, done func()) {
	x.pass.Bind(rt.gate, x)
	x.router, x.Connection, x.done = rt, c, done
}

// enter runs the execution's operands with the request header r. b may be nil.
func (x *execution) enter(r gate.Request, now time.Time, b *gate.Burst) {
	x.reply, x.err, x.shardEnd = reuse(x.reply), nil, nil
	if route := x.router.host.Route(r.Table); route != nil && r.Onward {
		r.Partition = key.PartitionAt(uint16(r.Slots.From), route.Partitions)
	}
	brief, ok := x.query.(interface{ Brief() bool })
	r.Brief, r.Repeatable = ok && brief.Brief(), true
	if q, ok := x.query.(*kv.Select); ok {
		r.Describes = q.Mode == kv.SelectProgress
	}
	if b != nil && r.Op.Point() {
		b.Enter(&x.pass, r)
	} else {
		x.pass.Enter(r, now)
	}
}

var errOperand = fmt.Errorf("%w: the operation is malformed, or involves more than one hash key", kv.ErrInvalid)

// slot returns the slot by which a Call's operand is routed. It returns an error for an operand that a Call
// does not support.
func (o *operands) slot(op load.Op) (slot uint16, err error) {
	var ok bool
	switch {
	case op >= load.Ops:
	case op.Write():
		if o.write != nil && o.write.Valid() {
			slot, ok = o.write.Place().Slot()
		}
	case op.Point():
		slot, ok = kv.SlotOfKey(o.key)
	case o.query != nil:
		slot, ok = o.query.Place().Slot()
	}
	if !ok {
		return 0, errOperand
	}
	return slot, nil
}

// Write implements gate.Caller.
func (x *execution) Write() (kv.Write, error) { return x.write, nil }

// Key implements gate.Caller.
func (x *execution) Key() ([]byte, error) { return x.key, nil }

// Query implements gate.Caller. It restricts a range to the shard's slots.
func (x *execution) Query(shard key.Slots) (kv.Query, error) {
	want := kv.WantOf(x.query)
	if want != nil && !x.countOnly {
		want.As = kv.RowEncoder{}
		if want.MaxBytes <= 0 || want.MaxBytes > maxPageBytes {
			want.MaxBytes = maxPageBytes
		}
	}
	if q, ok := x.query.(*kv.Range); ok && x.pass.Onward && q.Slots().To > shard.To {
		_, x.shardEnd = shard.Bounds()
		q.Upper = x.shardEnd
	}
	if q, ok := x.query.(*kv.Find); ok {
		entries := new(entryEncoder)
		q.Where, q.As = entries.where, entries
	}
	return x.query, nil
}

// Written implements gate.Caller.
func (x *execution) Written(out kv.Outcome) {
	var end uint32
	if slot := kv.EndSlotOf(x.write); slot != nil {
		end = *slot
	}
	x.reply = binary.AppendUvarint(appendReplyHead(x.reply, out.Status, x.pass.NowSec()), uint64(end))
	x.reply = kv.AppendOutcome(x.reply, &out)
}

// Found implements gate.Caller.
func (x *execution) Found(s kv.Status, r *kv.Record, nowSec uint32) {
	if x.reply = appendReplyHead(x.reply, s, nowSec); s == kv.OK {
		x.reply = kv.RowEncoder{}.AppendRecord(x.reply, nil, r)
	}
}

// Rows implements gate.Caller.
func (x *execution) Rows(rows kv.Rows) {
	defer rows.Release()
	if rows.Status == kv.OK && x.shardEnd != nil {
		rows.Status, rows.Next = kv.Incomplete, x.shardEnd
	}
	x.reply = appendReplyHead(x.reply, rows.Status, x.pass.NowSec())
	x.reply = appendField(binary.AppendUvarint(x.reply, uint64(rows.Count)), pageEnd(x.query, &rows))
	if q, ok := x.query.(*kv.TxnGet); ok {
		x.reply = appendTxnGet(x.reply, q)
	} else if rows.Encoded != nil {
		x.reply = rows.Encoded.AppendTo(x.reply)
	}
}

// Refuse implements gate.Caller. If the error has no kv class, a write's outcome is reported as unknown.
func (x *execution) Refuse(err error) {
	if x.err = err; kv.Class(err) == nil && x.write != nil {
		x.err = InDoubt(err)
	}
}

// End implements gate.Caller.
func (x *execution) End() {
	x.operands, x.trace = operands{}, nil
	x.done()
}

// Retries implements gate.Retrying.
func (x *execution) Retries(refusal error) bool { return x.retries.covers(refusal) }

// TraceParent implements gate.Traced.
func (x *execution) TraceParent() *[24]byte { return x.trace }
