package route

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/internal/cursor"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
)

// The wire format of a forwarded Call and its reply. Numbers are unsigned varints, and a field is a length
// followed by that many bytes. The last part extends to the end of the message.
//
//	request: format │ table id │ partition │ first slot │ end slot │ hash │ bytes │ model │ rights │ stage and retries │
//	         timeout in ms │ flags │ name of the op, field │ set, field │ setting, field │ value or name, field │
//	         identity, field │ peer, field │ trace, field │ kv.Terms, field, if hasTerms │ key, write or query
//	reply:   0 │ status │ the shard's clock │ and then one of
//	           get:   the row, if it was found
//	           write: end slot of a wipe or drop │ outcome
//	           query: count │ where the page ends, field; see pageEnd │ rows
//	error:   1 + its index in wireErrors │ text, or the time of a kv.UntimelyError
//
// Package kv encodes the operations and their results, and package auth encodes the identity.
const (
	requestFormat  = 2
	questionFormat = 3 // see ask.go
)

// Request flags in the bits above those listed by flagsOf.
const (
	hasTerms   = 1 << 8
	isFollowed = 1 << 9
)

// stageShift is the position of the stage within the encoded retry policy. The stage uses the high bits, because
// older releases that have no stages ignore those bits.
const stageShift = 4

// wireErrors lists the errors that keep their identity when sent between servers. Their indexes are part of
// the wire format, so only append to the list.
var wireErrors = [...]error{
	errors.New("the leader has failed"), // represents any error without a class
	kv.ErrNotLeader, kv.ErrBusy, kv.ErrTimeout, kv.ErrForeign, kv.ErrDenied, kv.ErrForbidden, kv.ErrNoSpace, kv.ErrTooLarge,
	kv.ErrInvalid, kv.ErrUnknown, kv.ErrOutdated, gate.ErrStandby, gate.ErrQuota, kv.ErrContended, kv.ErrUntimely, kv.ErrIDTaken, kv.ErrResultsLost,
	gate.ErrLevel,
}

// A leaderError wraps an error, but has its own message.
type leaderError struct {
	text string
	is   error
}

func (e *leaderError) Error() string { return e.text }

func (e *leaderError) Unwrap() error { return e.is }

func appendField[T string | []byte](dst []byte, field T) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(field))), field...)
}

// flagsOf returns pointers to a request's flags, in bit order. The order is part of the wire format, so only
// append to the list.
func flagsOf(r *gate.Request, countOnly *bool) [8]*bool {
	return [...]*bool{countOnly, &r.Onward, &r.Keyed, &r.AnySet, &r.Heartbeat, &r.Wait, &r.Paged, &r.Routed}
}

func (c *Call) appendRequest(dst []byte, timeout time.Duration) []byte {
	s := &c.state
	r, flags := &s.request, uint64(0)
	for i, set := range flagsOf(r, &c.CountOnly) {
		if *set {
			flags |= 1 << i
		}
	}
	if !r.NoTerms() {
		flags |= hasTerms
	}
	if r.Followed {
		flags |= isFollowed
	}
	for _, n := range [...]uint64{
		requestFormat, uint64(r.Table), uint64(r.Partition), uint64(r.Slots.From), uint64(r.Slots.To), r.Hash, uint64(r.Bytes), uint64(r.Model),
		uint64(r.Needs), uint64(r.Stage)<<stageShift | uint64(s.retries), uint64(min(max(timeout.Milliseconds(), 1), math.MaxInt32)), flags,
	} {
		dst = binary.AppendUvarint(dst, n)
	}
	dst = appendField(appendField(appendField(appendField(dst, c.Op.String()), r.Set), c.Table.Setting), c.Table.Value)
	var identity [256]byte // large enough to keep most identities off the heap
	dst = appendField(appendField(dst, c.Who.AppendIdentity(identity[:0])), c.Peer)
	if c.Trace != nil {
		dst = appendField(dst, c.Trace[:])
	} else {
		dst = appendField(dst, "")
	}
	if flags&hasTerms != 0 {
		dst = appendField(dst, kv.AppendTerms(identity[:0], &r.Terms))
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

// A requestHead is a decoded forwarded request without its operand. It aliases the request's bytes.
type requestHead struct {
	gate.Request
	retries        retryPolicy
	countOnly      bool
	setting, value []byte // see TableRef
	identity, peer []byte
	trace          *[24]byte
}

func (h *requestHead) decode(request []byte, now time.Time) (operand []byte, err error) {
	c := cursor.New(request, kv.ErrWire)
	format := c.UpTo(math.MaxUint8)
	if format != requestFormat {
		return nil, fmt.Errorf("%w: format %d", kv.ErrWire, format)
	}
	*h = requestHead{Request: gate.Request{
		Table: int32(c.UpTo(math.MaxInt32)), Partition: int32(c.UpTo(math.MaxInt32)),
		Slots: key.Slots{From: uint32(c.UpTo(key.SlotCount)), To: uint32(c.UpTo(key.SlotCount))},
		Hash:  c.Uint(), Bytes: int(c.UpTo(math.MaxInt32)), Model: setting.Model(c.UpTo(math.MaxUint8)),
		Needs: acl.Rights(c.UpTo(math.MaxUint16)),
	}}
	terms := c.UpTo(math.MaxUint8)
	h.Stage, h.retries = gate.Stage(terms>>stageShift), retryPolicy(terms&(1<<stageShift-1))
	h.Deadline = now.Add(time.Duration(c.UpTo(math.MaxInt32)) * time.Millisecond)
	flags := c.UpTo(2*isFollowed - 1)
	h.Followed = flags&isFollowed != 0
	for i, set := range flagsOf(&h.Request, &h.countOnly) {
		*set = flags&(1<<i) != 0
	}
	switch { // infer the stage, in case the sender's release has no stages
	case h.Wait:
		h.Stage = gate.Free
	case h.retries&retryBusy != 0:
		h.Stage = max(h.Stage, gate.NeverRetried)
	}
	h.Op, h.Set = opNamed(c.Field()), c.Field()
	h.setting, h.value = c.Field(), c.Field()
	h.identity, h.peer = c.Field(), c.Field()
	trace := c.Field()
	if len(trace) == len(h.trace) {
		h.trace = (*[24]byte)(trace)
	}
	if flags&hasTerms != 0 {
		h.Terms, err = kv.DecodeTerms(c.Field())
	}
	if err != nil || !c.OK() || h.Op == load.Ops {
		*h = requestHead{}
		return nil, fmt.Errorf("%w: request of %d bytes", kv.ErrWire, len(request))
	}
	return c.Unread(), nil
}

// opNamed returns the Op with the given name, or load.Ops if there is none. Names are sent instead of numbers
// because the numbers may change between releases.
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

// appendError encodes err as its class, or as a more specific entry of wireErrors.
func appendError(dst []byte, err error) []byte {
	place, class := 0, kv.Class(err)
	for i, e := range wireErrors {
		if errors.Is(err, e) && errors.Is(e, class) {
			place = i
		}
	}
	dst = binary.AppendUvarint(dst, uint64(1+place))
	if untimely, ok := errors.AsType[*kv.UntimelyError](err); ok {
		return binary.AppendUvarint(dst, untimely.NowMS)
	}
	return append(dst, err.Error()...)
}

// readFailure decodes the start of a reply, and returns the error that the reply contains, if any.
func readFailure(c *cursor.Cursor) error {
	place := c.UpTo(uint64(len(wireErrors)))
	switch {
	case !c.OK():
		return fmt.Errorf("%w: cannot decode the other server's reply", kv.ErrTimeout)
	case place > 0 && errors.Is(wireErrors[place-1], kv.ErrUntimely):
		return &kv.UntimelyError{NowMS: c.Uint()}
	case place > 0:
		return &leaderError{string(c.Unread()), wireErrors[place-1]}
	}
	return nil
}

// decode decodes the reply to an operation into r, which then aliases reply. If the reply contains an error,
// decode returns it. wipedTo is the end slot of a wipe. A reply that cannot be decoded is reported as an
// unknown outcome.
func (r *Result) decode(op load.Op, q kv.Query, reply []byte) (wipedTo uint32, err error) {
	c := cursor.New(reply, kv.ErrWire)
	if err := readFailure(&c); err != nil {
		return 0, err
	}
	r.Status, r.NowSec = kv.Status(c.UpTo(math.MaxUint8)), uint32(c.UpTo(math.MaxUint32))
	switch {
	case op.Write():
		wipedTo = uint32(c.UpTo(key.SlotCount))
		err = kv.DecodeOutcome(&r.Outcome, c.Unread())
		r.Outcome.Status = r.Status
	case op.Point():
		var one [1]Row
		_, err = kv.DecodeRows(one[:0], c.Unread())
		r.Record = one[0].Record
	default:
		r.Count = int(c.UpTo(math.MaxInt))
		if err = r.decodePageEnd(q, c.Field()); err == nil {
			r.Rows, err = kv.DecodeRows(r.Rows[:0], c.Unread())
		}
	}
	if err != nil || !c.OK() {
		return 0, fmt.Errorf("%w: cannot decode the leader's reply of %d bytes", kv.ErrTimeout, len(reply))
	}
	return wipedTo, nil
}

// pageEnd returns the reply field that specifies where a page ends. Its format depends on the kind of query,
// and is fixed by earlier releases.
func pageEnd(q kv.Query, rows *kv.Rows) []byte {
	if _, ok := q.(*kv.Find); ok {
		return rows.Last
	}
	if rows.Selected != nil {
		return rows.Selected.AppendTo(nil)
	}
	return rows.Next
}

func (r *Result) decodePageEnd(q kv.Query, field []byte) (err error) {
	if len(field) == 0 {
		field = nil
	}
	switch q.(type) {
	case *kv.Find:
		r.last = field
	case *kv.Select:
		r.Selected = new(kv.Selected)
		if r.Status == kv.OK || field != nil {
			*r.Selected, _, err = kv.CutSelected(field)
		}
	default:
		r.Next = field
	}
	return err
}
