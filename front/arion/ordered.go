package arion

import (
	"bytes"
	"encoding/binary"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/kvrpc"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
)

// maxRangeBytes is the maximum total size of the keys and values in one reply to a range call.
const maxRangeBytes = 1 << 20

// orderedRequest adapts a call on an ordered table to gate.Caller. Clients do not have to know which slot a
// partition has: the front derives the slot from the partition index in the frame header and writes it into
// the keys.
type orderedRequest struct {
	*rpc.Request
	pass gate.Pass

	update *kv.Update
	key    []byte
	query  kv.Query
	reply  arion.RangeResponse
}

func (f *Front) enterOrdered(c *orderedRequest, r gate.Request) {
	r.Table, r.Partition, r.Model, r.Who, r.Bytes = c.AppID, c.PartitionIndex, setting.ModelOrdered, c.Who(), len(c.Args)
	r.Deadline = c.Deadline()
	c.pass.Bind(f.gate, c)
	c.pass.Enter(r, time.Now())
}

func slotOf(req *rpc.Request) uint16 { return uint16(key.PartitionSlots(req.PartitionIndex, 1).From) }

// update serves RPC_ARION_UPDATE.
func (f *Front) update(req *rpc.Request, arg *arion.UpdateRequest) {
	w, err := new(kv.Decoder).Decode(arg.Update)
	u, ok := w.(*kv.Update)
	if err != nil || !ok || !isText(u) {
		req.Fail(code.InvalidParameters)
		return
	}
	terms, ok := kvrpc.TermsOf(req)
	if !ok {
		return
	}
	if !terms.ID.IsZero() {
		u.Once = kv.Once{}
	}
	// use the server's clock, since the client's may be wrong
	u.Partition = slotOf(req)
	if u.Once != (kv.Once{}) && u.Once.UntilMS == 0 {
		u.Once.UntilMS = f.inventory.ClockMS(req.AppID, req.PartitionIndex) + route.OnceMS
	}
	f.enterOrdered(&orderedRequest{Request: req, update: u}, gate.Request{Op: gate.OpOfUpdate(u.Steps), Terms: terms})
}

// isText reports whether all keys that an update stores are valid UTF-8. A list result that contained an
// invalid key could not be sent to Oxia clients.
func isText(u *kv.Update) bool {
	var buf []byte
	text := func(ordered []byte) bool {
		buf = key.AppendUnordered(buf[:0], ordered)
		return utf8.Valid(buf)
	}
	for i := range u.Steps {
		s := &u.Steps[i]
		if !text(s.Key) || !text(s.End) || !utf8.Valid(s.Identity) ||
			slices.ContainsFunc(s.Indexes, func(x kv.IndexKey) bool { return !text(x.Key) }) {
			return false
		}
	}
	return true
}

// rangeOp infers the type of read from the fields that are set: a session heartbeat, a multi-key lookup, a
// get (no upper bound) or a scan. ok is false if the request is malformed.
func rangeOp(arg *arion.RangeRequest) (op load.Op, ok bool) {
	switch {
	case len(arg.Lower) < key.RowPrefixLen:
		return 0, false
	case arg.Renew:
		return load.Get, isSession(arg.Lower)
	case len(arg.Keys) > 0:
		return load.BatchGet, true
	case len(arg.Upper) == 0:
		return load.Get, true
	}
	return load.Scan, len(arg.Upper) >= key.RowPrefixLen
}

func isSession(stored []byte) bool {
	return len(stored) == key.RowPrefixLen+8 && key.Row(stored[key.RowPrefixLen-1]) == key.RowSession
}

// readRange serves RPC_ARION_RANGE.
func (f *Front) readRange(req *rpc.Request, arg *arion.RangeRequest) {
	op, ok := rangeOp(arg)
	if !ok {
		req.Fail(code.InvalidParameters)
		return
	}
	for _, bound := range [][]byte{arg.Lower, arg.Upper} {
		if len(bound) >= key.RowPrefixLen {
			binary.BigEndian.PutUint16(bound, slotOf(req))
		}
	}
	c := &orderedRequest{Request: req, key: arg.Lower}
	want := kv.Want{As: kv.Collector(c.add), NoValues: arg.NoValues, MaxRows: max(int(arg.MaxRows), 0), MaxBytes: maxRangeBytes}
	if arg.MaxBytes > 0 {
		want.MaxBytes = min(int(arg.MaxBytes), maxRangeBytes)
	}
	if op == load.BatchGet {
		c.query = &kv.Lookup{Prefix: arg.Lower, Keys: arg.Keys, Want: want}
	} else {
		c.query = &kv.Range{Span: kv.Span{Lower: arg.Lower, Upper: arg.Upper}, Reverse: arg.Reverse, KeyFrom: key.RowPrefixLen, Want: want}
	}
	r := gate.Request{Op: op, Heartbeat: arg.Renew, Wait: arg.Wait}
	// a page may continue an earlier listing, but a single row is just a nearest-key get
	if op == load.Scan && arg.MaxRows != 1 {
		r.Stage = gate.Resumed
	}
	f.enterOrdered(c, r)
}

func (c *orderedRequest) add(k []byte, r *kv.Record) {
	c.reply.Rows = append(c.reply.Rows, &arion.RangeRow{Key: bytes.Clone(k), Value: bytes.Clone(r.Value), WriteTimeMs: int64(r.WriteTimeMS)})
}

func (c *orderedRequest) Write() (kv.Write, error)          { return c.update, nil }
func (c *orderedRequest) Key() ([]byte, error)              { return c.key, nil }
func (c *orderedRequest) Query(key.Slots) (kv.Query, error) { return c.query, nil }
func (c *orderedRequest) Refuse(err error)                  { kvrpc.Refuse(c.Request, err) }
func (c *orderedRequest) Peer() string                      { return c.Remote }
func (c *orderedRequest) End()                              {}

func (c *orderedRequest) Written(out kv.Outcome) {
	c.ReplyWritten(&arion.UpdateResponse{Steps: kv.AppendStepOutcomes(nil, out.Steps)})
}

func (c *orderedRequest) Found(s kv.Status, r *kv.Record, _ uint32) {
	if s == kv.OK {
		c.add(nil, r)
	}
	c.Rows(kv.Rows{Status: s})
}

func (c *orderedRequest) Rows(rows kv.Rows) {
	switch rows.Status {
	case kv.OK, kv.Incomplete:
		c.reply.More = rows.Status == kv.Incomplete
	default:
		c.reply.Status, c.reply.Rows = int32(rows.Status), nil
	}
	rows.Release()
	c.Reply(&c.reply)
}
