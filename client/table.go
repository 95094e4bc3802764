package client

import (
	"context"
	"time"

	"github.com/arionkv/arion/client/internal/route"
	"github.com/arionkv/arion/client/internal/wire"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/kv/release"
)

// Table is a handle on a table: its routing, and the operations on its records.
// It is safe for concurrent use.
//
// Every operation exists twice. The plain form waits, and ends when its context
// does. The Async form returns at once with a Deferred; its context may cancel
// the call later. Only when the client is full does it wait for room, or fail,
// see WithMaxInFlight. Keys and values are copied before a method returns.
//
// Calls without a deadline in their context get the time-out of their class, see
// WithTimeouts. Within it they are sent again after refusals and lost
// connections, and each write is applied at most once: see RetryPolicy.
type Table struct {
	tableExtension

	c      *Client
	name   string
	route  *route.Table
	layout *query.Layout
	pin    *pin         // nil if the handle follows its name; see Pinned
	extent *firstExtent // nil unless the handle serves one read; see forNewRead
}

// Name is the table's name.
func (t *Table) Name() string { return t.name }

// Partitions gives the number of partitions, asking a meta server if it is not
// known yet.
func (t *Table) Partitions(ctx context.Context) (int, error) {
	s, err := t.routing(ctx)
	if err != nil {
		return 0, err
	}
	return int(s.Count), nil
}

// routing gives the cached routing, and waits for it if there is none.
func (t *Table) routing(ctx context.Context) (*route.Snapshot, error) {
	if s := t.route.Current(); s != nil {
		return s, nil
	}
	defer t.c.work.begin().end()
	taskOf(ctx).join(t.c)
	if t.c.isClosed() {
		return nil, t.routingError("routing", ErrClosed)
	}
	ctx, cancel := t.c.metaContext(ctx)
	defer cancel()
	for {
		var err error
		if w := make(routeWaiter, 1); t.route.Refresh(nil, w) {
			select {
			case err = <-w:
			case <-ctx.Done():
				err = ctx.Err()
			}
		}
		if err != nil {
			return nil, t.routingError("routing", err)
		}
		if s := t.route.Current(); s != nil {
			return s, nil
		}
	}
}

// routingForRead is routing that tries for as long as a single read would.
func (t *Table) routingForRead(ctx context.Context) (*route.Snapshot, error) {
	s := t.route.Current()
	if s != nil {
		return s, nil
	}
	ctx, cancel := withDefaultTimeout(ctx, t.c.cfg.timeouts.Read)
	defer cancel()
	s, err := t.routing(ctx)
	for IsRetryable(err) && ctx.Err() == nil { // routeGap paces the queries
		s, err = t.routing(ctx)
	}
	return s, err
}

// routingError is the error of an operation that could not learn the routing.
func (t *Table) routingError(op string, err error) error {
	switch {
	case t.c.closed.Load():
		err = ErrClosed
	case isNoTable(err):
		err = errNoTable
	}
	c := pendingCall{t: t, op: &opSpec{name: op}, placed: -1}
	return c.errorLocked(err)
}

// routeWaiter adapts a channel to route.Waiter. It needs a buffer of one, because the receiver may
// have given up and OnRoute must not block.
type routeWaiter chan error

func (w routeWaiter) OnRoute(err error) { w <- err }

var (
	opGet   = opSpec{name: "get", class: classRead, hedge: true}
	opTTL   = opSpec{name: "ttl", class: classRead, hedge: true}
	opExist = opSpec{name: "exist", class: classRead, hedge: true}
	opCount = opSpec{name: "sort-key-count", class: classRead, hedge: true}
	opSet   = opSpec{name: "set", class: classWrite, write: true}
	opDel   = opSpec{name: "del", class: classWrite, write: true}
	opIncr  = opSpec{name: "incr", class: classWrite, write: true, once: true}
)

// Get reads a value. A record that does not exist is ErrNotFound; an empty value
// is an empty, non-nil slice.
func (t *Table) Get(ctx context.Context, hashKey, sortKey []byte) ([]byte, error) {
	return t.get(hashKey, sortKey).wait(ctx)
}

// GetAsync is Get without waiting.
func (t *Table) GetAsync(ctx context.Context, hashKey, sortKey []byte) *Deferred[[]byte] {
	return t.get(hashKey, sortKey).async(ctx, t.c)
}

func (t *Table) get(hashKey, sortKey []byte) prepared[[]byte] {
	return prepareByKey(t, &opGet, frame.RPCGet, hashKey, sortKey, decodeValue)
}

func decodeValue(c *pendingCall, body []byte) ([]byte, error) {
	status, value, err := wire.DecodeValue(body)
	if err := c.check(status, err); err != nil {
		return nil, err
	}
	if c.own != nil {
		return value, nil
	}
	out := make([]byte, len(value))
	copy(out, value)
	return out, nil
}

// Exist reports whether a record exists.
func (t *Table) Exist(ctx context.Context, hashKey, sortKey []byte) (bool, error) {
	return t.exist(hashKey, sortKey).wait(ctx)
}

// ExistAsync is Exist without waiting.
func (t *Table) ExistAsync(ctx context.Context, hashKey, sortKey []byte) *Deferred[bool] {
	return t.exist(hashKey, sortKey).async(ctx, t.c)
}

// exist uses the TTL RPC, which reports whether the record exists without transferring its value.
func (t *Table) exist(hashKey, sortKey []byte) prepared[bool] {
	return prepareByKey(t, &opExist, frame.RPCTTL, hashKey, sortKey, decodeExist)
}

func decodeExist(c *pendingCall, body []byte) (bool, error) {
	status, _, err := wire.DecodeNumber(body)
	if err == nil && status == statusNotFound {
		return false, nil
	}
	err = c.check(status, err)
	return err == nil, err
}

// TTL gives the time a record has left, in whole seconds but at least one, or NoTTL if it never
// expires. A record that does not exist is ErrNotFound.
func (t *Table) TTL(ctx context.Context, hashKey, sortKey []byte) (time.Duration, error) {
	return t.ttl(hashKey, sortKey).wait(ctx)
}

// TTLAsync is TTL without waiting.
func (t *Table) TTLAsync(ctx context.Context, hashKey, sortKey []byte) *Deferred[time.Duration] {
	return t.ttl(hashKey, sortKey).async(ctx, t.c)
}

func (t *Table) ttl(hashKey, sortKey []byte) prepared[time.Duration] {
	return prepareByKey(t, &opTTL, frame.RPCTTL, hashKey, sortKey, decodeTTL)
}

func decodeTTL(c *pendingCall, body []byte) (time.Duration, error) {
	n, err := decodeNumber(c, body)
	if err != nil {
		return 0, err
	}
	if n == -1 {
		return NoTTL, nil
	}
	n = int64(uint32(n))                   // beyond 68 years, the protocol's 32 bits wrap around
	if release.WriteIDs.In(c.snap.Level) { // such servers round the end of a TTL up, and count the present second as whole
		n = max(n-1, 1)
	}
	return time.Duration(n) * time.Second, nil
}

// Set writes a value that never expires, unless the table has a default TTL.
func (t *Table) Set(ctx context.Context, hashKey, sortKey, value []byte) error {
	return t.SetTTL(ctx, hashKey, sortKey, value, 0)
}

// SetTTL writes a value that lives for at least ttl by the cluster's clock. The ttl and its end are rounded up to whole
// seconds. With a ttl of 0 or NoTTL it is the same as Set, so the table's default TTL applies; see Permanent.
func (t *Table) SetTTL(ctx context.Context, hashKey, sortKey, value []byte, ttl time.Duration) error {
	_, err := t.set(hashKey, sortKey, value, ttl).wait(ctx)
	return err
}

// SetAsync is Set without waiting.
func (t *Table) SetAsync(ctx context.Context, hashKey, sortKey, value []byte) *Deferred[struct{}] {
	return t.set(hashKey, sortKey, value, 0).async(ctx, t.c)
}

// SetTTLAsync is SetTTL without waiting.
func (t *Table) SetTTLAsync(ctx context.Context, hashKey, sortKey, value []byte, ttl time.Duration) *Deferred[struct{}] {
	return t.set(hashKey, sortKey, value, ttl).async(ctx, t.c)
}

func (t *Table) set(hashKey, sortKey, value []byte, ttl time.Duration) prepared[nothing] {
	at, err := checkTTL(opSet.name, t.name, ttl)
	if err != nil {
		return prepared[nothing]{err: err}
	}
	return t.setAt(hashKey, sortKey, value, at)
}

// setAt is set with the protocol's moment of expiry.
func (t *Table) setAt(hashKey, sortKey, value []byte, e expiry) prepared[nothing] {
	if err := checkKey(opSet.name, t.name, hashKey, false); err != nil {
		return prepared[nothing]{err: err}
	}
	if e.permanent {
		return t.setPermanent(&opSet, hashKey, Record{sortKey, value})
	}
	o := newOp(t, &opSet, key.Hash(hashKey, sortKey), decodeNothing)
	o.c.frame = wire.AppendPut(o.into(), hashKey, sortKey, value, e.at)
	return prepared[nothing]{op: o}.living(e.addTo(nil))
}

// Del deletes a record; one that does not exist is fine.
func (t *Table) Del(ctx context.Context, hashKey, sortKey []byte) error {
	_, err := t.del(hashKey, sortKey).wait(ctx)
	return err
}

// DelAsync is Del without waiting.
func (t *Table) DelAsync(ctx context.Context, hashKey, sortKey []byte) *Deferred[struct{}] {
	return t.del(hashKey, sortKey).async(ctx, t.c)
}

func (t *Table) del(hashKey, sortKey []byte) prepared[nothing] {
	return prepareByKey(t, &opDel, frame.RPCRemove, hashKey, sortKey, decodeNothing)
}

// Incr adds by to a record that holds a decimal number, which counts as 0 if it
// does not exist, and gives the sum. Its expiry stays. A value that is no number,
// or a sum beyond 64 bits, is ErrInvalidArgument. Leading zeros are ignored, but
// Apache Pegasus reads 010 as octal and 0x10 as hexadecimal. The same holds for
// the checks that compare integers.
func (t *Table) Incr(ctx context.Context, hashKey, sortKey []byte, by int64) (int64, error) {
	return t.IncrTTL(ctx, hashKey, sortKey, by, 0)
}

// IncrTTL is Incr that also sets the time to live: 0 keeps what the record has,
// NoTTL replaces it by the table's default TTL, or else clears it. Use Permanent for a sequence counter. To give a TTL
// only to a new counter, see Mutation.WithCreateTTL.
func (t *Table) IncrTTL(ctx context.Context, hashKey, sortKey []byte, by int64, ttl time.Duration) (int64, error) {
	return t.incr(hashKey, sortKey, by, ttl).wait(ctx)
}

// IncrAsync is Incr without waiting.
func (t *Table) IncrAsync(ctx context.Context, hashKey, sortKey []byte, by int64) *Deferred[int64] {
	return t.incr(hashKey, sortKey, by, 0).async(ctx, t.c)
}

// IncrTTLAsync is IncrTTL without waiting.
func (t *Table) IncrTTLAsync(ctx context.Context, hashKey, sortKey []byte, by int64, ttl time.Duration) *Deferred[int64] {
	return t.incr(hashKey, sortKey, by, ttl).async(ctx, t.c)
}

func (t *Table) incr(hashKey, sortKey []byte, by int64, ttl time.Duration) prepared[int64] {
	if err := checkKey(opIncr.name, t.name, hashKey, true); err != nil {
		return prepared[int64]{err: err}
	}
	e, err := checkTTL(opIncr.name, t.name, ttl)
	if err != nil {
		return prepared[int64]{err: err}
	}
	if e.permanent {
		return t.incrPermanent(hashKey, sortKey, by)
	}
	at := e.at
	if at < 0 { // servers would take the TTL away
		return prepared[int64]{err: invalid(opIncr.name, t.name,
			"time to live %v is too long: an increment must set an expiry time before 2084", ttl)}
	}
	if ttl == NoTTL {
		at = -1
	}
	o := newOp(t, &opIncr, key.Hash(hashKey, sortKey), decodeNumber)
	o.c.frame = wire.AppendIncr(o.into(), hashKey, sortKey, by, at)
	return prepared[int64]{op: o}.living(e.addTo(nil))
}

// SortKeyCount counts the records of a hash key. If the server ran out of time
// it is ErrIncomplete.
func (t *Table) SortKeyCount(ctx context.Context, hashKey []byte) (int64, error) {
	return t.sortKeyCount(hashKey).wait(ctx)
}

// SortKeyCountAsync is SortKeyCount without waiting.
func (t *Table) SortKeyCountAsync(ctx context.Context, hashKey []byte) *Deferred[int64] {
	return t.sortKeyCount(hashKey).async(ctx, t.c)
}

func (t *Table) sortKeyCount(hashKey []byte) prepared[int64] {
	if err := checkKey(opCount.name, t.name, hashKey, true); err != nil {
		return prepared[int64]{err: err}
	}
	o := newOp(t, &opCount, key.Hash(hashKey, nil), decodeCount)
	o.c.frame = wire.AppendBlobRequest(o.into(), frame.RPCSortkeyCount, hashKey)
	return prepared[int64]{op: o}
}

func decodeCount(c *pendingCall, body []byte) (int64, error) {
	n, err := decodeNumber(c, body)
	if err == nil && n < 0 {
		return 0, c.badStatus(statusIncomplete)
	}
	return n, err
}

// Client gives the client the table belongs to.
func (t *Table) Client() *Client { return t.c }
