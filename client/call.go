package client

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/arionkv/arion/client/internal/route"
	"github.com/arionkv/arion/client/internal/wire"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/mux"
	"github.com/arionkv/arion/internal/mux/wheel"
	"github.com/arionkv/arion/kv"
)

// This file and retry.go implement the life cycle of a request to a replica server. Every attempt
// starts in dispatchAndUnlock ("dispatch" below), which moves the call to stateRouting if no
// routing is cached, to stateWaiting if the leader is unknown or unreachable, and otherwise to
// stateSent.
//
//	state         event                                next
//	stateNew      admitted by the limiter              dispatch
//	stateRouting  OnRoute, success                     dispatch
//	              OnRoute, transient error             stateWaiting
//	stateSent     OnReply, success                     stateDone
//	              OnReply, retryable error; OnLost     stateWaiting
//	              Wake, hedging delay has passed       stateSent, with a second flight
//	stateWaiting  Wake; OnRoute with another leader    dispatch
//	any           deadline, cancel, permanent error    stateDone
//
// A call that may not be retried fails instead of entering stateWaiting. In the three middle states
// the call's timer is always armed. The client keeps no list of its calls, so Client.Close relies
// on the timers to reach them.

// opSpec describes how one kind of operation is timed out, retried and hedged. Its values are
// shared by all calls of that kind and are never modified.
type opSpec struct {
	name  string
	class timeoutClass
	// write: it may change something, so its outcome can be unknown.
	write bool
	// once: it must not run twice; without an id it is not repeated when a try may have run.
	once bool
	// ownID: the request itself says which write it is.
	ownID bool
	// hedge: a follower may answer it.
	hedge bool
	// single disables all retries, even of a request that was never sent. Scanners set it when they
	// continue a scan, because they recover by reopening the scan instead.
	single bool
	// longest, unless 0, bounds the time of a call whatever its context allows.
	longest time.Duration
	// idLife, unless 0, keeps the ID of a write valid for this long, so that a later call can repeat the write.
	idLife time.Duration
}

// timeoutClass selects the field of Timeouts that applies if the context has no deadline.
type timeoutClass uint8

const (
	classRead timeoutClass = iota
	classWrite
	classScan
)

func (t *Timeouts) of(c timeoutClass) time.Duration {
	switch c {
	case classWrite:
		return t.Write
	case classScan:
		return t.Scan
	}
	return t.Read
}

type callState uint8

const (
	stateNew     callState = iota
	stateRouting           // waits for OnRoute
	stateSent              // waits for OnReply or OnLost
	stateWaiting           // waits for its timer, to be sent again
	stateDone
)

// anyPartition: the call goes where its hash belongs.
const anyPartition = -1

// keep returns the reply body in memory that outlives the decoder. It copies the body unless the
// connection has handed over its buffer (c.own). The call must have ended.
func (c *pendingCall) keep(body []byte) []byte {
	r := mux.Reply{Reply: frame.Reply{Body: body}, Own: c.own}
	return r.Keep()
}

// finisher is told the outcome of a call, once, without locks held. body is
// valid during the call only.
type finisher interface{ finish(body []byte, err *Error) }

// pendingCall is one request on its way: routed, sent, sent again. Its parts are moved
// by five parties that know nothing of each other: the caller, the connection's
// reader, whoever found a connection broken, the routing refresh, and the timer
// wheel. Each takes mu, looks at state and attempt, and acts if it is still
// concerned. The one that sets stateDone calls fin: hence exactly once.
//
// A step that may end the call is named …AndUnlock: it is entered with mu held and
// releases it, since fin runs without locks.
//
// Lock order: pendingCall.mu, then those of mux, wheel and route, none of which calls
// back with its lock held.
type pendingCall struct {
	t   *Table
	op  *opSpec
	fin finisher
	// hash selects the partition, unless fixed does, and the connection to its leader.
	hash uint64
	// fixed is the partition of a call that has no key, or anyPartition.
	fixed int32
	// sameCount, if not 0, is the partition count for which the request was built. If the routing
	// shows another count, the call fails with errRecount instead of being misrouted.
	sameCount int32
	// transactionID is set for a Transaction that writes.
	transactionID string
	// level is the release level that the request needs, or 0 if every supported cluster has it.
	level int32
	// writesElse says that a Txn writes even if its condition fails.
	writesElse bool
	// updates holds the encoded updates of a Txn, so that its error can name a field.
	updates [][]byte
	// unchanged is set by the decoder of a write whose condition has failed, so that nothing was stored.
	unchanged bool

	start    wheel.Time
	deadline wheel.Time
	size     int64 // what the limiter was charged
	span     *Span // nil = not traced

	// mu guards the fields below. Once state is stateDone, the goroutine that set it reads them
	// without the lock to build the result.
	mu    sync.Mutex
	state callState
	// maybe is set once any attempt of a write may have taken effect. Only the outcome of its id clears it, since
	// the rejection of a later attempt says nothing about an earlier one.
	maybe  bool
	silent uint32      // the attempt whose server has fallen silent
	asking bool        // for routing, on account of that
	hedged bool        // the time to ask a follower has passed
	kind   backoffKind // of the present pause
	// charged counts the retries that were taken from the table's budget.
	charged uint8
	// suspected is set once the call has reported its leader to the routing.
	suspected  bool
	atFollower bool // the last attempt went to one; see WithMaxAge
	claimed    bool // it counts in the claims of the table's pin
	rerouted   bool // it has asked for routing because its pin names another table
	// terms stand in frame from termsAt on, or nowhere if that is 0. clock dates their id.
	terms   kv.Terms
	termsAt int
	clock   route.Clock
	// frame is the whole request; header and sequence number are set per try.
	frame  []byte
	buffer *[]byte // where frame's memory goes back to
	timer  wheel.Timer
	// attempts counts sends, including a hedged one. Its value also tags each send, so that late
	// events for an earlier attempt can be recognized and ignored.
	attempts uint32
	primary  flight
	hedge    flight
	snap     *route.Snapshot // by which the last try was placed
	placed   int32           // partition of the last try, -1 before
	node     *mux.Node
	rejected wheel.Time // when a replica server first rejected the login, or 0
	lastErr  error
	lastCode code.Code
	waits    [backoffKinds]uint8 // pauses so far, which double the next
	stop     func() bool         // ends watching the context
	own      []byte              // the memory of the reply if it may be kept
}

// flight identifies an attempt that awaits its reply. A nil conn means that there is none.
type flight struct {
	conn    *mux.Conn
	seq     int32
	attempt uint32
}

var (
	errNoLeader = errors.New("no leader known")
	errRecount  = errors.New("number of partitions changed")
	errUnsent   = errors.New(
		"the request was never sent: it was queued behind large requests that the server did not answer in time")
)

// begin sets the deadline, admits the call and dispatches it. It may block in admission. All
// failures are reported through c.fin, possibly before begin returns.
//
// If watch is set, the end of ctx cancels the call; otherwise the caller must see to that. If force
// is set, the call counts against the in-flight limits but never waits for them.
func (c *pendingCall) begin(ctx context.Context, watch, force bool) {
	cl := c.t.c
	c.timer.Wake = c
	c.placed = -1
	if h := cl.cfg.hooks.trace; h != nil {
		c.span = h.StartSpan(ctx, c.op.name, c.t.name)
	}
	c.start = cl.wheel.Now()
	c.deadline = c.start + min(wheel.Time(cl.cfg.timeouts.of(c.op.class)), wheel.Never-c.start)
	if at, ok := ctx.Deadline(); ok {
		c.deadline = cl.wheel.At(at)
	}
	if c.op.longest > 0 {
		c.deadline = min(c.deadline, c.start+wheel.Time(c.op.longest))
	}
	if c.op.hedge || c.op == &opGetRecord {
		c.terms.MaxAge = maxAgeOf(ctx)
		c.hedged = c.terms.MaxAge > 0 // a hedged read has no bound
	}
	c.size = int64(len(c.frame))
	err := ctx.Err()
	if err == nil && cl.isClosed() {
		err = ErrClosed
	}
	now := c.start
	if err == nil && !c.admitAtOnce(force) {
		err = c.awaitAdmission(ctx)
		now = cl.wheel.Now()
	}
	c.mu.Lock()
	if err != nil {
		c.size = 0
		c.failAndUnlock(err)
		return
	}
	if watch && ctx.Done() != nil {
		c.stop = context.AfterFunc(ctx, func() { c.contextEnded(ctx) })
	}
	c.dispatchAndUnlock(now)
}

// admitAtOnce charges the call to the in-flight limiter if that needs no waiting.
func (c *pendingCall) admitAtOnce(force bool) bool {
	cl := c.t.c
	if force {
		cl.limit.Force(c.size)
		return true
	}
	return cl.exec.waiting() <= int64(cl.cfg.maxCalls) && cl.limit.TryAcquire(c.size)
}

// awaitAdmission waits for capacity in the in-flight limiter if the overload policy is Block. A
// deadline that passes during the wait is reported as ErrOverloaded. After an error nothing is
// charged and nothing has been sent.
func (c *pendingCall) awaitAdmission(ctx context.Context) error {
	cl := c.t.c
	if cl.cfg.overload == FailFast {
		return ErrOverloaded
	}
	// Answers whose callbacks have not run yet take memory too. A caller that is
	// faster than its callbacks is slowed down, and never stopped: the caller may be
	// the callback they are waiting for.
	for i := 0; i < 5 && cl.exec.waiting() > int64(cl.cfg.maxCalls); i++ {
		time.Sleep(time.Millisecond)
	}
	ctx, cancel := context.WithTimeout(ctx, time.Duration(c.deadline-cl.wheel.Now()))
	defer cancel()
	if err := cl.limit.Acquire(ctx, c.size); err != nil {
		if errors.Is(err, context.DeadlineExceeded) {
			return ErrOverloaded
		}
		return err
	}
	return nil
}

// dispatchAndUnlock sends the call to whoever leads its partition, unless its deadline has passed.
func (c *pendingCall) dispatchAndUnlock(now wheel.Time) {
	if now >= c.deadline {
		c.failAndUnlock(context.DeadlineExceeded)
		return
	}
	snap := c.t.route.Current()
	if snap == nil {
		c.awaitRoutingAndUnlock(nil, now)
		return
	}
	if !c.t.pin.claim(c, snap.Number) {
		c.holdBackAndUnlock(snap, now)
		return
	}
	// Only the table that may have applied a write knows its id.
	replaced := c.maybe && c.snap != nil && c.snap.Number != snap.Number && (c.identifiedLocked() || c.transactionID != "")
	c.snap = snap
	if replaced {
		c.failAndUnlock(ErrTableReplaced)
		return
	}
	if (c.sameCount != 0 && c.sameCount != snap.Count) || c.fixed >= snap.Count {
		c.failAndUnlock(errRecount)
		return
	}
	if c.fixed != anyPartition {
		c.placed = c.fixed
	} else {
		c.placed = snap.Pick(c.hash)
	}
	c.chooseNodeLocked()
	if c.node == nil {
		c.retryAndUnlock(backoffRoute, errNoLeader, now)
		return
	}
	switch err := c.sendLocked(now); {
	case err == nil:
		c.mu.Unlock()
	case errors.Is(err, mux.ErrSlow): // the connection rejects it in the server's place
		c.lastCode = code.Busy
		c.retryAndUnlock(backoffBusy, err, now)
	default:
		c.retryAndUnlock(backoffConnect, err, now)
	}
}

// awaitRoutingAndUnlock dispatches the call again once there is routing newer than stale, which may be nil.
func (c *pendingCall) awaitRoutingAndUnlock(stale *route.Snapshot, now wheel.Time) {
	c.state, c.atFollower = stateRouting, false
	c.t.c.wheel.Arm(&c.timer, c.deadline)
	if !c.t.route.Refresh(stale, c) {
		c.dispatchAndUnlock(now) // known since a moment ago
		return
	}
	c.mu.Unlock()
}

// sendLocked queues one attempt on a connection to c.node. The request was encoded only once; each
// attempt overwrites the routing fields of its header.
func (c *pendingCall) sendLocked(now wheel.Time) error {
	cn, err := c.node.Conn(c.hash)
	if err != nil {
		return err
	}
	c.setTermsLocked(now)
	frame.SetRoute(c.frame, c.address(now))
	request := c.frame
	if c.span != nil {
		request = frame.AppendTraced(nil, c.frame, c.address(now), c.span.parent())
	}
	c.attempts++
	seq, err := cn.Send(request, c, c.attempts, now)
	if err != nil {
		return err
	}
	c.primary = flight{cn, seq, c.attempts}
	c.state = stateSent
	c.t.c.wheel.Arm(&c.timer, c.nextWake(now))
	return nil
}

// address returns the routing fields for the next attempt. The timeout that the server sees is the
// time left until the deadline, at least 1 ms. The stamp lets it subtract the time spent on the way.
func (c *pendingCall) address(now wheel.Time) frame.Route {
	left := max(1, time.Duration(c.deadline-now).Milliseconds())
	return frame.Route{TableID: c.snap.TableID, Partition: c.placed, Hash: c.hash, TimeoutMS: int32(min(left, 1<<30)), NameTag: c.snap.NameTag,
		SentMS: frame.Stamp(time.Duration(now))}
}

// nextWake is when a call that was sent needs attention.
func (c *pendingCall) nextWake(now wheel.Time) wheel.Time {
	if after := c.t.c.cfg.hedgeAfter; after > 0 && c.op.hedge && !c.hedged {
		return min(c.deadline, now+wheel.Time(after))
	}
	return c.deadline
}

// OnReply handles a reply on the connection's reader goroutine. The first successful reply, from
// the leader or from a hedged follower, ends the call. A follower's error is ignored, and so is a
// reply to an attempt that was already given up.
func (c *pendingCall) OnReply(attempt uint32, r mux.Reply) {
	c.mu.Lock()
	hedge := c.hedge.conn != nil && attempt == c.hedge.attempt
	if c.state == stateDone || (!hedge && (c.primary.conn == nil || attempt != c.primary.attempt)) {
		c.mu.Unlock()
		return
	}
	if hedge {
		c.hedge.conn = nil
	} else {
		c.primary.conn = nil
	}
	if r.OK() && !c.t.pin.settle(c.snap.Number) { // a cursor of another table was resumed meanwhile
		c.maybe = c.op.write
		c.failAndUnlock(ErrTableReplaced)
		return
	}
	if r.OK() {
		c.own, c.maybe = r.Own, c.maybe && !c.identifiedLocked()
		c.succeededLocked()
		c.finishAndUnlock(r.Body, nil)
		return
	}
	if hedge {
		c.mu.Unlock() // the leader's answer counts
		return
	}
	if e := codeError(r.Error); e.Code == code.InvalidVersion && c.identifiedLocked() && r.Body != nil {
		c.untimelyAndUnlock(r.Body)
	} else {
		if c.op == &opWipe && e.Code == code.Busy {
			e.Hint = wipeRefusal(r.Body)
		}
		c.refusedAndUnlock(e)
	}
}

// Deadline implements mux.DeadlineSink.
func (c *pendingCall) Deadline() wheel.Time { return c.deadline }

// Flow implements mux.FlowSink. Send calls it while c.mu is held.
func (c *pendingCall) Flow() mux.Flow { return mux.Flow{Table: c.snap.TableID, Call: c.op.name} }

// OnLost handles an attempt that will get no reply. sent reports whether the request may have
// reached the server; if it cannot have, even a non-idempotent write is safe to retry.
func (c *pendingCall) OnLost(attempt uint32, sent bool, err error) {
	c.mu.Lock()
	switch {
	case c.state == stateDone:
	case c.hedge.conn != nil && attempt == c.hedge.attempt:
		c.hedge.conn = nil
	case c.primary.conn != nil && attempt == c.primary.attempt:
		c.primary.conn = nil
		c.lastCode = code.OK
		if err == mux.ErrSlow {
			c.failAndUnlock(err)
			return
		}
		c.maybe = c.maybe || (sent && c.op.write)
		c.retryAndUnlock(backoffConnect, err, c.t.c.wheel.Now())
		return
	}
	c.mu.Unlock()
}

// OnRoute implements route.Waiter. A waiter cannot be unregistered, so the call may be in any state
// by now. A new leader cuts a backoff short, unless the server was busy, and lets the call leave a
// server that has stopped responding (see OnSilent).
func (c *pendingCall) OnRoute(err error) {
	c.mu.Lock()
	c.asking = false
	now := c.t.c.wheel.Now()
	switch c.state {
	case stateRouting:
		c.routedAndUnlock(err, now)
		return
	case stateWaiting:
		if isNoTable(err) {
			c.failAndUnlock(errNoTable)
			return
		}
		if code.Of(err) == code.Unauthenticated {
			c.failAndUnlock(err)
			return
		}
		if err == nil && c.kind != backoffBusy && c.movedLocked() {
			c.dispatchAndUnlock(now)
			return
		}
	case stateSent:
		if err == nil && c.primary.conn != nil && c.primary.attempt == c.silent && c.movedLocked() {
			c.abandonAndUnlock()
			return
		}
	}
	c.mu.Unlock()
}

// errNoTable is what the meta servers' ObjectNotFound means for a call.
var errNoTable = &code.Error{Code: code.AppNotExist}

// routedAndUnlock continues a call that had no routing at all. It fails at once if the table does
// not exist, access is denied or the addresses are not those of meta servers.
func (c *pendingCall) routedAndUnlock(err error, now wheel.Time) {
	switch {
	case err == nil:
		c.dispatchAndUnlock(now)
	case isNoTable(err):
		c.failAndUnlock(errNoTable)
	case kindOfLocal(err) == ErrDenied, code.Of(err) == code.HandlerNotFound:
		c.failAndUnlock(err)
	default:
		c.retryAndUnlock(backoffRoute, err, now)
	}
}

// Wake is called by the timer wheel. A single timer serves for the deadline, the backoff, the
// hedging delay and shutdown, so the reason is derived from the time and the state.
func (c *pendingCall) Wake(now wheel.Time) {
	c.mu.Lock()
	switch {
	case c.state == stateDone:
	case c.t.c.closed.Load():
		c.failAndUnlock(ErrClosed)
		return
	case now >= c.deadline:
		c.failAndUnlock(context.DeadlineExceeded)
		return
	case c.state == stateWaiting:
		c.dispatchAndUnlock(now)
		return
	case c.state == stateSent:
		if !c.hedged && c.op.hedge && c.t.c.cfg.hedgeAfter > 0 {
			c.hedgeLocked(now)
		}
		c.t.c.wheel.Arm(&c.timer, c.deadline)
	}
	c.mu.Unlock()
}

// contextEnded cancels the call, unless it is a write that outlives the function that has issued it.
func (c *pendingCall) contextEnded(ctx context.Context) {
	if !c.op.write || !hasReturned(ctx) {
		c.cancel(ctx.Err())
	}
}

// cancel gives the call up.
func (c *pendingCall) cancel(cause error) {
	c.mu.Lock()
	c.failAndUnlock(cmp.Or(cause, ErrCanceled))
}

// failAndUnlock ends the call with an error, unless it has ended. The attempts in flight are withdrawn
// first, because that determines whether the error must report an unknown outcome.
func (c *pendingCall) failAndUnlock(err error) {
	if c.state == stateDone {
		c.mu.Unlock()
		return
	}
	c.forgetLocked()
	c.finishAndUnlock(nil, c.errorLocked(err))
}

// forgetLocked gives up the tries under way, noting whether they may have run.
func (c *pendingCall) forgetLocked() {
	if c.primary.conn != nil {
		sent := c.primary.conn.Forget(c.primary.seq)
		c.maybe = c.maybe || sent && c.op.write
		if !sent && c.lastErr == nil {
			c.lastErr = errUnsent
		}
		c.primary.conn = nil
	}
	if c.hedge.conn != nil {
		c.hedge.conn.Forget(c.hedge.seq)
		c.hedge.conn = nil
	}
}

// finishAndUnlock moves the call to stateDone and delivers its result. The limiter is released
// before the result is delivered: a callback that starts another call could otherwise wait for the
// capacity that its own call still holds.
func (c *pendingCall) finishAndUnlock(body []byte, err *Error) {
	began := c.state != stateNew
	c.state = stateDone
	c.forgetLocked()
	c.t.pin.release(c)
	if began {
		c.t.c.wheel.Disarm(&c.timer)
	}
	stop := c.stop
	c.stop = nil
	putFrame(c.buffer, c.frame)
	c.frame, c.buffer = nil, nil
	c.mu.Unlock()
	if c.size > 0 {
		c.t.c.limit.Release(c.size)
	}
	if stop != nil {
		stop()
	}
	c.report(body, err)
	c.fin.finish(body, err)
}

// report notifies the call hooks and ends the span. It runs before the body is decoded, so errors
// carried inside the body, such as ErrNotFound, count as successes here.
func (c *pendingCall) report(body []byte, err *Error) {
	hooks := c.t.c.cfg.hooks.call
	if len(hooks) == 0 && c.span == nil {
		return
	}
	took := time.Duration(c.t.c.wheel.Now() - c.start)
	e := CallEvent{Op: c.op.name, Table: c.t.name, Partition: c.placed, Node: addrOf(c.node),
		Attempts: int(c.attempts), Start: time.Now().Add(-took), Duration: took}
	if err != nil {
		e.Err = err
	} else if c.op.write {
		e.Index = wire.DecodeDecree(body)
	}
	for _, h := range hooks {
		h.OnCall(e)
	}
	if c.span != nil {
		c.span.End(e)
	}
}

func addrOf(n *mux.Node) string {
	if n == nil {
		return ""
	}
	return n.Addr()
}

// keepFrame is the largest capacity of a request buffer that is returned to the pool. A connection
// may keep referring to a larger frame after Send, so those must not be reused.
const keepFrame = mux.BulkFrame - 1

var frames = sync.Pool{New: func() any { b := make([]byte, 0, 512); return &b }}

func getFrame() *[]byte { return frames.Get().(*[]byte) }

// putFrame recycles a request buffer. It stores frame in b because encoding may have outgrown the
// slice that b held.
func putFrame(b *[]byte, frame []byte) {
	if b == nil || cap(frame) > keepFrame {
		return
	}
	*b = frame[:0]
	frames.Put(b)
}
