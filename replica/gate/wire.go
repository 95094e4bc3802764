package gate

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/load"
)

// A forwarded Call and its reply. Numbers are unsigned varints, and a field is a length and as many
// bytes. The last part runs to the end.
//
//	request: format │ table id │ timeout in ms │ rights │ count only │ name of the op, field │
//	         setting, field │ value or name, field │ identity, field │ peer, field │ trace, field │
//	         key, write or query
//	reply:   0 │ status │ the shard's clock │ and then one of
//	           get:   the row, if it was found
//	           write: end slot of a wipe │ outcome
//	           query: count │ next key, field │ rows
//	error:   1 + its place in wireErrors │ text
//
// Package kv encodes the operations and their results, and auth the identity.
const requestFormat = 1

// wireErrors are the errors that keep their identity. The order is on the wire, so only append.
var wireErrors = [...]error{
	errors.New("the leader has failed"), // stands for an error without a class
	kv.ErrNotLeader, kv.ErrBusy, kv.ErrTimeout, kv.ErrForeign, kv.ErrDenied, kv.ErrForbidden, kv.ErrNoSpace, kv.ErrTooLarge,
	kv.ErrInvalid, kv.ErrUnknown, kv.ErrOutdated, ErrStandby, errQuota,
}

// leaderError is an error with a text of its own.
type leaderError struct {
	text string
	is   error
}

func (e *leaderError) Error() string { return e.text }

func (e *leaderError) Unwrap() error { return e.is }

func appendField[T string | []byte](dst []byte, field T) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(field))), field...)
}

// cursor reads numbers and fields. After the first error it sets bad and returns zero values.
type cursor struct {
	rest []byte
	bad  bool
}

func (c *cursor) number(most uint64) uint64 {
	n, width := binary.Uvarint(c.rest)
	if width <= 0 || n > most {
		c.rest, c.bad = nil, true
		return 0
	}
	c.rest = c.rest[width:]
	return n
}

func (c *cursor) field() []byte {
	n := c.number(math.MaxInt32)
	if n > uint64(len(c.rest)) {
		c.rest, c.bad = nil, true
		return nil
	}
	b := c.rest[:n:n]
	c.rest = c.rest[n:]
	return b
}

func (c *Call) appendRequest(dst []byte, timeout time.Duration) []byte {
	s := &c.state
	var countOnly uint64
	if c.CountOnly {
		countOnly = 1
	}
	ms := min(max(timeout.Milliseconds(), 1), math.MaxInt32)
	for _, n := range [...]uint64{requestFormat, uint64(s.table.ID), uint64(ms), uint64(c.Needs), countOnly} {
		dst = binary.AppendUvarint(dst, n)
	}
	dst = appendField(appendField(appendField(dst, c.Op.String()), c.Table.Setting), c.Table.Value)
	var identity [256]byte // keeps most of them off the heap
	dst = appendField(appendField(dst, c.Who.AppendIdentity(identity[:0])), c.Peer)
	if c.Trace != nil {
		dst = appendField(dst, c.Trace[:])
	} else {
		dst = appendField(dst, "")
	}
	switch o := c.operands(); {
	case o.write != nil:
		return o.write.AppendTo(dst)
	case o.query != nil:
		return append(dst, s.query...)
	default:
		return append(dst, o.key...)
	}
}

// requestHead is a forwarded request without its operand. It aliases the request.
type requestHead struct {
	table          int32
	timeout        time.Duration
	needs          auth.Rights
	countOnly      bool
	op             load.Op
	setting, value []byte // see TableRef
	identity, peer []byte
	trace          *[24]byte
}

func (h *requestHead) decode(request []byte) (operand []byte, err error) {
	c := cursor{rest: request}
	if format := c.number(math.MaxUint8); format != requestFormat {
		return nil, fmt.Errorf("%w: format %d", kv.ErrWire, format)
	}
	*h = requestHead{
		table: int32(c.number(math.MaxInt32)), timeout: time.Duration(c.number(math.MaxInt32)) * time.Millisecond,
		needs: auth.Rights(c.number(math.MaxUint16)), countOnly: c.number(1) == 1, op: opNamed(c.field()),
		setting: c.field(), value: c.field(), identity: c.field(), peer: c.field(),
	}
	if trace := c.field(); len(trace) == len(h.trace) {
		h.trace = (*[24]byte)(trace)
	}
	if c.bad || h.op == load.Ops {
		*h = requestHead{}
		return nil, fmt.Errorf("%w: request of %d bytes", kv.ErrWire, len(request))
	}
	return c.rest, nil
}

// opNamed returns load.Ops for an unknown name. Names are sent because the numbers may change.
func opNamed(name []byte) load.Op {
	for op := range load.Ops {
		if op.String() == string(name) {
			return op
		}
	}
	return load.Ops
}

func appendReplyHead(dst []byte, s kv.Status, nowSec uint32) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(append(dst, 0), uint64(s)), uint64(nowSec))
}

// appendError sends the class of err, or a more specific entry of wireErrors.
func appendError(dst []byte, err error) []byte {
	place, class := 0, kv.Class(err)
	for i, e := range wireErrors {
		if errors.Is(err, e) && errors.Is(e, class) {
			place = i
		}
	}
	return append(binary.AppendUvarint(dst, uint64(1+place)), err.Error()...)
}

// decode reads the reply to an operation into r, which then aliases it, or returns the error that it
// carries. wipedTo is the end slot of a wipe. An unreadable reply leaves the outcome unknown.
func (r *Result) decode(op load.Op, reply []byte) (wipedTo uint32, err error) {
	c := cursor{rest: reply}
	if place := c.number(uint64(len(wireErrors))); place > 0 {
		return 0, &leaderError{string(c.rest), wireErrors[place-1]}
	}
	r.Status, r.NowSec = kv.Status(c.number(math.MaxUint8)), uint32(c.number(math.MaxUint32))
	switch {
	case op.Write():
		wipedTo = uint32(c.number(key.SlotCount))
		err = kv.DecodeOutcome(&r.Outcome, c.rest)
		r.Outcome.Status = r.Status
	case op.Point():
		var one [1]Row
		_, err = kv.DecodeRows(one[:0], c.rest)
		r.Record = one[0].Record
	default:
		if r.Count, r.Next = int(c.number(math.MaxInt)), c.field(); len(r.Next) == 0 {
			r.Next = nil
		}
		r.Rows, err = kv.DecodeRows(r.Rows[:0], c.rest)
	}
	if err != nil || c.bad {
		return 0, fmt.Errorf("%w: the leader's reply of %d bytes cannot be read", kv.ErrTimeout, len(reply))
	}
	return wipedTo, nil
}
