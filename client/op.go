package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/arionkv/arion/client/internal/wire"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/key"
)

// op is a call together with the Deferred of its result: one allocation.
type op[T any] struct {
	d Deferred[T]
	c pendingCall
	// decode reads the reply's body, of which it must copy what it keeps, see pendingCall.keep.
	decode func(c *pendingCall, body []byte) (T, error)
	// then, if set, gets the result in place of the Deferred, on the goroutine that
	// found it. It is for calls made of several, and must not block.
	then func(T, error)
	// task is the innermost one on whose behalf the call is made, or nil.
	task *task
}

// begin starts the call; see pendingCall.begin.
func (o *op[T]) begin(ctx context.Context, watch, force bool) {
	o.c.t.c.work.begin()
	o.task = taskOf(ctx)
	o.task.join(o.c.t.c)
	o.d.chain.ctx, o.d.chain.hasEffects = ctx, o.c.op.write
	o.countWrite(1)
	holdsSlot := !force && o.task.resumeSlot(ctx, o.c.t.c)
	if holdsSlot {
		defer o.c.t.c.starting.Release(0)
	}
	o.c.begin(ctx, watch, force)
	o.task.releaseSlots()
}

func (o *op[T]) countWrite(n int64) {
	if o.c.op.write {
		o.d.chain.writes.Add(n)
		o.task.countWrites(n)
	}
}

// finish implements finisher. It decodes on the calling goroutine, while body is still valid.
func (o *op[T]) finish(body []byte, failed *Error) {
	defer o.c.t.c.work.end()
	var v T
	var err error
	if failed != nil {
		err = failed
	} else {
		v, err = o.decode(&o.c, body)
	}
	if err != nil {
		o.c.blameLevel(err)
	}
	if (err != nil && !IsUnknownOutcome(err)) || (o.c.unchanged && !o.c.maybe) {
		o.countWrite(-1)
	}
	if o.then != nil {
		o.then(v, err)
		return
	}
	o.d.fire(v, err)
}

// newOp prepares a call; the caller fills in o.c.frame.
func newOp[T any](t *Table, spec *opSpec, hash uint64, decode func(*pendingCall, []byte) (T, error)) *op[T] {
	o := &op[T]{decode: decode}
	o.d.chain.exec, o.d.chain.source = t.c.exec, &o.c
	o.d.chain.owner = t.c
	o.c.t, o.c.op, o.c.fin, o.c.hash, o.c.fixed = t, spec, o, hash, anyPartition
	o.c.buffer = getFrame()
	return o
}

// into gives the memory to encode the request in.
func (o *op[T]) into() []byte { return (*o.c.buffer)[:0] }

// prepared is a call that is encoded and ready to start, or what is wrong with its arguments.
// Exactly one of its methods is called, once.
type prepared[T any] struct {
	op  *op[T]
	err error
}

// prepare encodes a call whose argument is a generated structure.
func prepare[T any](t *Table, spec *opSpec, hash uint64, rpc string, arg frame.Message, decode func(*pendingCall, []byte) (T, error)) prepared[T] {
	o := newOp(t, spec, hash, decode)
	o.c.frame = wire.AppendRequest(o.into(), rpc, arg)
	return prepared[T]{op: o}
}

// prepareByKey encodes a call whose argument is the key of one record.
func prepareByKey[T any](t *Table, spec *opSpec, rpc string, hashKey, sortKey []byte, decode func(*pendingCall, []byte) (T, error)) prepared[T] {
	if err := checkKey(spec.name, t.name, hashKey, false); err != nil {
		return prepared[T]{err: err}
	}
	o := newOp(t, spec, key.Hash(hashKey, sortKey), decode)
	o.c.frame = wire.AppendKeyRequest(o.into(), rpc, hashKey, sortKey)
	return prepared[T]{op: o}
}

// wait runs the call. The waiting goroutine watches ctx, which saves registering with it.
func (p prepared[T]) wait(ctx context.Context) (v T, err error) {
	if p.err != nil {
		return v, p.err
	}
	p.op.d.chain.handled = true
	p.op.begin(ctx, false, false)
	settled := p.op.d.chain.lockWhenSettled(ctx)
	if !settled {
		p.op.c.contextEnded(ctx)
		return p.op.d.Wait(context.Background())
	}
	v = p.op.d.value
	return v, p.op.d.chain.unlock()
}

// async starts the call; the end of ctx cancels it.
func (p prepared[T]) async(ctx context.Context, c *Client) *Deferred[T] {
	if p.err != nil {
		return rejected[T](c, p.err)
	}
	p.op.begin(ctx, true, false)
	return &p.op.d
}

// startedBy says which goroutine starts a part of a compound operation. The application's goroutine
// may block in admission. One of the client's own must not: it may be the connection reader, which
// frees capacity by delivering replies.
type startedBy bool

const (
	byCaller startedBy = false // who may wait for room
	byClient startedBy = true  // which must not: it may be the one that makes room
)

// startPart starts one call of a compound operation and passes its result to then, exactly once.
// then may run before startPart returns and must not block.
func (p prepared[T]) startPart(ctx context.Context, by startedBy, then func(T, error)) {
	if p.err != nil {
		var zero T
		then(zero, p.err)
		return
	}
	p.op.then = then
	p.op.begin(ctx, true, by == byClient)
}

// errNoField: generated decoders leave a missing structure nil.
var errNoField = errors.New("a field of the reply is missing")

// checkShardEnd refuses an end slot with which a walk over the shards would never end.
func (c *pendingCall) checkShardEnd(end int32) error {
	if slot := int32(key.SlotOf(c.hash)); end <= slot {
		return c.badDecode(fmt.Errorf("the server reported that the shard containing slot %d ends at slot %d", slot, end))
	}
	return nil
}

// badDecode returns the error for a reply whose header reports success but whose body is malformed.
// The status is in the body, so the outcome of a write is unknown.
func (c *pendingCall) badDecode(err error) error {
	e := c.describe()
	e.Kind, e.Cause, e.Unknown, e.Class = ErrProtocol, err, c.op.write, code.ClassPermanent
	return e
}

// badStatus reports a storage status other than success.
func (c *pendingCall) badStatus(status int32) error {
	e := c.describe()
	e.Status, e.Kind, e.Class = code.Status(status), kindOfStatus(code.Status(status)), code.ClassPermanent
	if e.Status == code.StatusInvalidArgument {
		e.Cause = invalidCauses[c.op]
	}
	if c.maybe || e.Kind == ErrTimeout && c.op.write {
		e.Unknown, e.Class = true, code.ClassUnknownOutcome
	}
	return e
}

const textInNumericCheck = "a numeric check requires both the value and the operand to be 64-bit integers"

// invalidCauses explain the status InvalidArgument, which comes without a text. The client has checked
// the arguments, so what remains are the causes that lie in the stored records.
var invalidCauses = map[*opSpec]error{
	&opIncr:           errors.New("the value is not a 64-bit integer, or the sum would overflow"),
	&opCheckAndSet:    errors.New(textInNumericCheck),
	&opCheckAndMutate: errors.New(textInNumericCheck),
	&opUpdateFields: errors.New(
		"the update cannot be applied to the stored value, or it exceeds the read limit for one operation"),
	&opTxn: errors.New(textInNumericCheck + "; or an increment found a non-numeric value or overflowed; " +
		"or the transaction exceeds the limit on data read or deleted by one operation"),
}

// check returns the error for a body that could not be decoded or has a status other than success.
func (c *pendingCall) check(status int32, undecodable error) error {
	switch {
	case undecodable != nil:
		return c.badDecode(undecodable)
	case status != 0:
		return c.badStatus(status)
	}
	return nil
}

// nothing is the value of calls that have none.
type nothing = struct{}

func decodeNothing(c *pendingCall, body []byte) (nothing, error) {
	_, err := decodeNumber(c, body)
	return nothing{}, err
}

func decodeNumber(c *pendingCall, body []byte) (int64, error) {
	status, n, err := wire.DecodeNumber(body)
	if err := c.check(status, err); err != nil {
		return 0, err
	}
	return n, nil
}

// NoTTL is what TTL returns for a record that never expires. In a write it means that the record has no TTL of its own,
// so the table's default_ttl applies if there is one.
const NoTTL = time.Duration(-1)

// Permanent is the TTL of a write whose record never expires, even in a table with a default_ttl. Such a write is sent
// as a Txn, and so also needs the right to read. It fails with ErrNotSupported on Apache Pegasus.
const Permanent = time.Duration(-2)

// wholeSeconds rounds a positive duration up, without overflow.
func wholeSeconds(d time.Duration) int64 { return int64((d-1)/time.Second) + 1 }

// checkKey tests what would be refused or, worse, misunderstood by servers.
// whole: the call is about a hash key as a whole, which must not be empty then.
func checkKey(op, table string, hashKey []byte, whole bool) error {
	if len(hashKey) > key.MaxHashKeyLen {
		return invalid(op, table, "the hash key is too long (%d bytes); the limit is %d", len(hashKey), key.MaxHashKeyLen)
	}
	if whole && len(hashKey) == 0 {
		return invalid(op, table, "empty hash key")
	}
	return nil
}

const (
	statusNotFound   = int32(code.StatusNotFound)
	statusIncomplete = int32(code.StatusIncomplete)
	statusTryAgain   = int32(code.StatusTryAgain)
)

func isNoTable(err error) bool { return code.Of(err) == code.ObjectNotFound }
