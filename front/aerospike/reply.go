package aerospike

import (
	"encoding/binary"
	"errors"
	"strings"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/route"
)

// statusCodes is what clients are told of each way in which a read ends.
var statusCodes = [...]uint8{
	kv.OK:         aerospike.OK,
	kv.NotFound:   aerospike.NotFound,
	kv.Invalid:    aerospike.Parameter,
	kv.Unmet:      aerospike.ServerError,
	kv.Incomplete: aerospike.ServerError,
	kv.Corrupt:    aerospike.ServerError,
	kv.Unreadable: aerospike.ServerError,
	kv.Closing:    aerospike.Timeout,
}

// refusalCodes maps the classes of kv errors to result codes. Routing errors become Timeout:
// clients retry after Timeout and Overload, using their latest partition map.
var refusalCodes = map[error]uint8{
	kv.ErrNotLeader: aerospike.Timeout,
	kv.ErrForeign:   aerospike.Timeout,
	kv.ErrUnknown:   aerospike.Timeout, // the node has nothing of the partition, or no more
	kv.ErrTimeout:   aerospike.Timeout,
	kv.ErrBusy:      aerospike.Overload,
	kv.ErrDenied:    aerospike.Forbidden,
	kv.ErrForbidden: aerospike.RoleViolation,
	kv.ErrNoSpace:   aerospike.OutOfSpace,
	kv.ErrTooLarge:  aerospike.TooBig,
	kv.ErrInvalid:   aerospike.Parameter,
}

func codeOf(err error) uint8 {
	if errors.Is(err, auth.ErrQuota) {
		return aerospike.QuotaExceeded
	}
	if route.IsReplaced(err) {
		return aerospike.TableReplaced
	}
	if errors.Is(err, route.ErrNoReply) {
		return aerospike.Timeout
	}
	if code, ok := refusalCodes[kv.Class(err)]; ok {
		return code
	}
	return aerospike.ServerError
}

// expiryShift converts seconds since the store's epoch (2016) to seconds since the protocol's
// (2010).
const expiryShift = key.EpochUnix - aerospike.ExpiryEpochUnix

// expiryOf converts an expiry to the protocol's epoch. In both, 0 means never.
func expiryOf(expire uint32) uint32 {
	if expire == 0 {
		return 0
	}
	return expire + expiryShift
}

// refuse sets the answer to a result code without any bins.
func (c *command) refuse(code uint8) { c.reply(&kv.Operated{Code: code}) }

// reply encodes o into c.answer. It is called from callbacks of the gate and must not block.
func (c *command) reply(o *kv.Operated) {
	m := aerospike.Message{Result: o.Code, Generation: uint32(o.Generation), TTL: expiryOf(o.Expire), Timeout: c.index}
	if c.txn != nil {
		m.AddTxn(c.txn.told)
	}
	cause := c.cause
	if o.Subcode != 0 {
		cause = aerospike.Details{Subcode: o.Subcode, Message: subcodeMessages[[2]uint8{o.Code, o.Subcode}]}
	}
	if o.Code == txn.Blocked && c.txn != nil {
		cause.Subcode = subcodeOtherTxn
	}
	addDetails(&m, c.request.DetailLevel(), cause)
	c.answer = append(m.AppendHeader(c.answer[:0]), m.Fields...)
	if o.Code != aerospike.OK {
		return
	}
	n := c.appendResults(o.Results)
	binary.BigEndian.PutUint16(c.answer[aerospike.MessageHeaderLen-2:], uint16(n))
}

// appendResults encodes results, which are in operation order, and returns how many it wrote. With
// Info2RespondAllOps, every operation without a result gets an empty one, except for touches.
func (c *command) appendResults(results []bins.Result) (n int) {
	if c.request.Info2&aerospike.Info2RespondAllOps == 0 {
		for i := range results {
			c.appendResult(&results[i])
		}
		return len(results)
	}
	for i := range c.ops {
		op, had := &c.ops[i], false
		for ; len(results) > 0 && results[0].Op == i; results = results[1:] {
			c.appendResult(&results[0])
			n, had = n+1, true
		}
		if !had && op.Code != bins.OpTouch {
			c.answer = aerospike.AppendOp(c.answer, op.Code, bins.ParticleNone, strings.TrimPrefix(op.Name, noBin), nil)
			n++
		}
	}
	return n
}

func (c *command) appendResult(r *bins.Result) {
	c.answer = appendBin(c.answer, c.ops[r.Op].Code, r.Particle, r.Name, r.Value)
}

// appendBin is aerospike.AppendOp for a value that may come from a stored record.
func appendBin[T string | []byte](dst []byte, code, particle byte, name T, value []byte) []byte {
	dst = aerospike.AppendOp(dst, code, particle, name, value)
	if particle == bins.ParticleHLL {
		bins.ClearForeignCount(dst[len(dst)-len(value):])
	}
	return dst
}

// readsAll says that the command is a plain get.
func (c *command) readsAll() bool {
	return len(c.ops) == 1 && c.ops[0].Code == bins.OpRead && c.ops[0].Name == "" && c.request.Info2&aerospike.Info2RespondAllOps == 0
}

// appendAllBins completes the answer to a plain get straight from the stored row, without allocating.
func (c *command) appendAllBins(stored []byte) {
	r, err := row.Decode(stored)
	n := uint16(0)
	if err != nil || !bins.Each(r.Bins, func(name []byte, particle byte, value []byte) {
		c.answer = appendBin(c.answer, bins.OpRead, particle, name, value)
		n++
	}) {
		c.refuse(aerospike.ServerError)
		return
	}
	binary.BigEndian.PutUint16(c.answer[aerospike.MessageHeaderLen-2:], n)
}
