package route

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/internal/overload"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
)

// A Call is one operation on a table. The router runs it on the leader of the relevant shard, which may be
// this server or another. Permissions, quotas, throttling and audit logging are applied once, at the leader,
// on behalf of the client. See docs/design/0038-forwarding.md.
//
// For a table of model records, a front fills in the Call itself. For the other models it uses CallFor.
//
// A finished Call can be started again, and then reuses its memory. It must not be copied, and neither the
// Call nor its operand may be modified while it is running. Concurrent Calls are not ordered, because any of
// them may have to be retried.
type Call struct {
	Who   *auth.Caller
	Peer  string // the client's address
	Table TableRef
	// Op is the kind of request, for statistics and permission checks. It also determines which operand is
	// used: Key, Write or Query.
	Op load.Op
	// Needs, if non-zero, overrides the rights that Op requires.
	Needs acl.Rights

	// Stage determines how throttles and quotas treat the call. A Call from CallFor uses the stage of its
	// request instead.
	Stage gate.Stage

	// Key is the stored key of a point read.
	Key []byte
	// Write must affect a single hash key. The exception is a *kv.Wipe, which is applied to the whole table,
	// one shard at a time.
	Write kv.Write
	// Query must either read a single hash key, or be a forward *kv.Range over any span. kv.AppendQuery must be
	// able to encode it. The router ignores its Want.As, and does not modify it.
	Query kv.Query
	// CountOnly requests the number of matching records instead of the records themselves.
	CountOnly bool
	// MaxAge, if non-zero, allows the nearest replica to serve a read if its data is at most this stale.
	MaxAge time.Duration
	// ID, if non-zero, is used instead of the write ID that the router would generate.
	ID kv.WriteID
	// FixedID prevents the router from adjusting the timestamp in ID, because the client may send the same ID
	// again.
	FixedID bool
	// Combined lists the requests that the write carries out; see kv.CombinedRequests.
	Combined kv.CombinedRequests

	// Deadline limits how long the call waits in queues, for a leader, and for another server's reply. If it is
	// zero, RetryTimeout and AnswerTimeout apply. A write that this server has already proposed is awaited even
	// past the deadline.
	Deadline time.Time
	// Trace, if set, is the client's trace ID and span ID.
	Trace *[24]byte
	// Afford, if set, reserves memory for a large result. It returns false if none is available.
	Afford func(bytes int) bool
	// Done is called exactly once for a call passed to Start, on any goroutine, and possibly before Start
	// returns. It must not block.
	Done func(*Call)

	// Until, if non-zero and earlier than Deadline, is the time after which no more retries start. At least one
	// attempt is always made.
	Until time.Time
	// Stopped, if set, is checked before each retry. Returning true stops the retries.
	Stopped func() bool
	// Once is set if the write is idempotent and can be resent unchanged when its outcome is unknown, so the
	// router does not give it an ID. With either Once or an ID, an unknown outcome extends the retry period to
	// InDoubtTimeout.
	Once bool
	// Busy makes the router also retry when the server is busy, not just when there is no leader. It is for
	// clients that never retry themselves.
	Busy bool
	// Rejection, if set, is the error from an attempt that the front has already made. If that error is not
	// retryable, the call fails with it.
	Rejection error
	// Known, if set, is the table's description, which saves a lookup.
	Known *Description

	// Caller is set only by CallFor. It supplies the operand and receives the result.
	Caller gate.Caller

	Result

	onlyTable int32 // if non-zero, the ID that Table is required to resolve to
	state     callState
}

// A Row is a record returned by a query.
type Row = kv.Row

// A Result is the response to a Call. Its memory is valid until the Call is started again.
type Result struct {
	// Err wraps kv.ErrTimeout if the outcome of a write is unknown, or if a wipe was only partly applied. Any
	// other error means that nothing was changed.
	Err    error
	Status kv.Status
	// NowSec is the shard's clock, in seconds since key.EpochUnix.
	NowSec uint32
	// Leader is the address of the server that answered, or "" for this server.
	Leader string

	Record  kv.Record  // the result of a point read
	Outcome kv.Outcome // the result of a write

	// Rows and Count are the result of a query. A range that stopped at a limit or at the end of a shard has
	// the status kv.Incomplete, and may have no rows. To continue it, use Next as the lower bound or, in
	// reverse, Next followed by a zero byte as the upper bound. Next is safe to reveal to the client.
	Rows  []Row
	Count int
	Next  []byte
	// Selected describes the page of a *kv.Select.
	Selected *kv.Selected

	last []byte // see kv.Rows.Last
}

// Unwritten applies to the result of a kv.Inspect. It returns a duration, in whole milliseconds, for which no write
// had changed the hash key when the leader replied. The actual duration may be longer.
func (r *Result) Unwritten() time.Duration {
	if len(r.Rows) != 1 {
		return 0
	}
	return time.Duration(r.Rows[0].WriteTimeMS) * time.Millisecond
}

// callState is the router's private state in a Call. Like a Pass, it is owned by one goroutine at a time.
type callState struct {
	router *Router
	local  execution
	link   Link // created when the call is first forwarded

	ends atomic.Uint32 // number of times the call has been returned to its owner; see goOn

	ctx      context.Context
	blocking bool
	done     chan struct{} // signals the end of a blocking call
	deadline time.Time
	retry    pacer
	// doubt is set once an attempt at a write has timed out. Later rejections do not clear it, because that
	// attempt may still take effect.
	doubt bool
	// triedNearest is set once a read with a MaxAge has been tried on the nearest replica.
	triedNearest bool

	retries retryPolicy

	request gate.Request // for the Pass at the leader
	// header and callerQuery are the request header and the query of a Caller. Call.Query is the part of
	// callerQuery that can be sent to another server.
	header      gate.Request
	callerQuery kv.Query

	table  *Description
	slot   uint16
	wipe   kv.Wipe // its Slots are those not yet wiped
	query  []byte  // the encoded query
	leader string  // the server that was asked, or "" for this server
	known  string  // the leader according to gossip when the request was sent
	buf    []byte  // the request to another server, and then its reply
}

// Start starts calls and returns without waiting for them. Gets that this server can serve itself are looked
// up together, and writes to the same shard share a log entry, so a front should pass all pipelined calls at
// once.
func (rt *Router) Start(calls ...*Call) {
	now := time.Now()
	var b *gate.Burst
	if len(calls) > 1 {
		b = gate.NewBurst(now)
		defer b.Answer()
	}
	for _, c := range calls {
		c.reset(context.Background(), rt, false)
	}
	rt.markFollowed(calls, now)
	for _, c := range calls {
		c.begin(now, b)
	}
}

// Do runs a call, waits for it, and returns c.Err. It does not call c.Done. Cancelling ctx stops further
// retries. The deadline of ctx normally applies in the same way as the call's own deadline. If c.Caller is set,
// the deadline of the Caller's request is used instead.
func (rt *Router) Do(ctx context.Context, c *Call) error {
	c.reset(ctx, rt, true)
	if err := ctx.Err(); err != nil && c.Caller == nil {
		c.Err = fmt.Errorf("%w: %w", kv.ErrBusy, err)
		return c.Err
	}
	c.begin(time.Now(), nil)
	<-c.state.done
	c.deliver()
	return c.Err
}

func (c *Call) bind(rt *Router) {
	if s := &c.state; s.router != rt {
		s.router, s.link = rt, nil
		s.local.bind(rt, localClient{c}, c.executed)
	}
}

func (c *Call) reset(ctx context.Context, rt *Router, blocking bool) {
	s := &c.state
	c.bind(rt)
	if blocking && s.done == nil {
		s.done = make(chan struct{}, 1)
	}
	s.ctx, s.blocking, s.deadline, s.table, s.slot = ctx, blocking, c.Deadline, nil, 0
	s.doubt, s.retries, s.callerQuery = false, c.policy(), nil
	s.request = gate.Request{Op: c.Op, Who: c.Who, Needs: c.Needs, Stage: c.Stage, Onward: true, Paged: true, Routed: true}
	s.request.Terms, s.triedNearest = kv.Terms{ID: c.ID, Combined: c.Combined, MaxAge: c.maxAge()}, false
	if d, ok := ctx.Deadline(); ok && c.Caller == nil && (s.deadline.IsZero() || d.Before(s.deadline)) {
		s.deadline = d
	}
	s.buf, s.query = reuse(s.buf), reuse(s.query)
	clear(c.Rows)
	clear(c.Outcome.Got)
	c.Result = Result{Rows: c.Rows[:0], Outcome: kv.Outcome{Got: c.Outcome.Got[:0]}}
}

// maxIdleBuf is the maximum capacity of a buffer that is kept for the next call.
const maxIdleBuf = 64 << 10

// reuse returns b emptied, or nil if b is too large to keep.
func reuse(b []byte) []byte {
	if cap(b) > maxIdleBuf {
		return nil
	}
	return b[:0]
}

func (c *Call) begin(now time.Time, b *gate.Burst) {
	s := &c.state
	if c.Rejection != nil && !s.retries.covers(c.Rejection) && !errors.Is(c.Rejection, kv.ErrUntimely) {
		c.end(c.Rejection)
		return
	}
	if c.Caller != nil {
		if ready, err := c.takeOperand(); !ready {
			c.end(err)
			return
		}
	}
	c.identify(now)
	c.renewRetry(now)
	if err := c.prepare(); err != nil {
		c.finish(err)
		return
	}
	c.setStage(gate.StageOf(&s.request, c.operands().write))
	if !s.deadline.IsZero() && !now.Before(s.deadline) {
		c.audit(overload.ErrLate)
		c.finish(overload.ErrLate)
		return
	}
	c.attempt(now, b)
}

func (c *Call) renewRetry(now time.Time) {
	s := &c.state
	switch s.retry = (pacer{Until: s.deadline, stop: s.router.closing}); {
	case !c.Until.IsZero() && (s.deadline.IsZero() || c.Until.Before(s.deadline)):
		s.retry.Until = c.Until
	case s.deadline.IsZero():
		s.retry.Until = now.Add(RetryTimeout)
	}
	c.noteDoubt(c.Rejection)
}

// prepare validates the operand and determines its slot.
func (c *Call) prepare() (err error) {
	s := &c.state
	if w, ok := c.Write.(*kv.Wipe); ok && c.Op.Write() {
		s.wipe = kv.Wipe{Slots: key.AllSlots, WipeRule: w.WipeRule}
	}
	o := c.operands()
	switch r := &s.request; {
	case r.Onward && (c.Caller == nil || o.write == nil):
		s.slot, err = o.slot(c.Op)
	case r.Slots.Valid():
		s.slot = r.SlotIn(r.Slots)
	default:
		s.slot = uint16(key.PartitionSlots(r.Partition, 1).From)
	}
	if q, ok := o.query.(*kv.Select); ok && err == nil {
		s.request.Stage = gate.StageOfSelect(q)
	}
	if err == nil && o.query != nil {
		s.query, err = kv.AppendQuery(s.query, o.query)
	}
	if err == nil && c.Caller == nil {
		if s.request.Bytes = len(o.key) + len(s.query); o.write != nil {
			s.request.Bytes = o.write.Size()
		}
	}
	return err
}

func (c *Call) operands() operands {
	switch {
	case c.wipes():
		return operands{write: &c.state.wipe}
	case c.Op.Write():
		return operands{write: c.Write}
	case c.Op.Point():
		return operands{key: c.Key}
	}
	return operands{query: c.Query}
}

func (c *Call) wipes() bool {
	_, wipe := c.Write.(*kv.Wipe)
	return wipe && c.Op.Write()
}

// attempt finds the table and dispatches the call. It does not block.
func (c *Call) attempt(now time.Time, b *gate.Burst) {
	s := &c.state
	t, err := s.router.knownTable(c.Who, c.Table, now)
	if t == nil {
		t = c.Known
	}
	switch {
	case err != nil:
		c.failed(err, false)
	case t != nil:
		c.dispatch(t, now, b)
	default:
		c.goOn(c.awaitTable)
	}
}

// lookupTime is the minimum time that a call waits while the meta servers look up its table. It matters if
// Call.Until is set: the call waits this long even if that deadline is too close to allow a retry.
const lookupTime = time.Second

func (c *Call) awaitTable() {
	s := &c.state
	until := s.retry.Until
	if !c.Until.IsZero() && time.Until(until) < lookupTime {
		until = time.Now().Add(lookupTime)
	}
	ctx, cancel := context.WithDeadline(s.ctx, until)
	t, err := s.router.fetchTable(ctx, c.Who, c.Table)
	if cancel(); err != nil {
		c.failed(err, false)
		return
	}
	c.dispatch(t, time.Now(), nil)
}

// errReplaced fails a wipe, query, transaction or timed-out write whose table was replaced by another while
// the operation was in progress.
var errReplaced = fmt.Errorf("%w: the table has been replaced by another table", kv.ErrOutdated)

// dispatch runs the call locally if this server leads its shard or is about to, and otherwise forwards it.
func (c *Call) dispatch(t *Description, now time.Time, b *gate.Burst) {
	s := &c.state
	if (c.wipes() && s.slot > 0 || s.doubt && s.table != nil) && t.ID != s.table.ID || c.onlyTable != 0 && t.ID != c.onlyTable {
		c.failed(errReplaced, false)
		return
	}
	r := &s.request
	if c.Caller != nil && (t.Settings.Model != r.Model || !r.Onward && !r.Slots.Valid() && uint32(r.Partition) >= uint32(t.PartitionCount)) {
		c.failed(ErrNoTable, false)
		return
	}
	if r.Table, r.Deadline = t.ID, s.deadline; r.Onward {
		r.Slots = key.Slots{From: uint32(s.slot), To: uint32(s.slot) + 1}
	}
	s.table, s.leader = t, ""
	if here, nearest := c.nearest(t); !here && !s.router.serves(t, c.Table, s.slot) {
		c.forward(now, nearest)
		return
	}
	x := &s.local
	x.operands, x.retries, x.countOnly, x.trace = c.operands(), s.retries, c.CountOnly, c.Trace
	if x.query != nil { // decode a copy, because the execution modifies the query
		var err error
		if x.query, err = x.queries.Decode(s.query); err != nil {
			c.failed(fmt.Errorf("%w: %w", kv.ErrInvalid, err), false)
			return
		}
	}
	x.enter(*r, now, b)
}

// serves reports whether a call for slot should run on this server. This includes calls that must wait here
// during a split.
func (rt *Router) serves(t *Description, ref TableRef, slot uint16) bool {
	route := rt.host.Route(t.ID)
	if route == nil || route.Table != t && !ref.selects(route.Table) {
		return false
	}
	r := route.At(slot)
	return r != nil && (r.Leading() && r.Slots().Has(slot) || r.TakesOver() || r.HandsOver(slot))
}

// executed handles the result of an attempt on this server.
func (c *Call) executed() {
	x := &c.state.local
	if x.err != nil {
		c.failed(x.err, true)
		return
	}
	c.answered(x.reply)
}

// answered decodes a reply, which must remain valid afterwards. It then finishes the call, unless the call is
// a wipe that must continue with the next shard.
func (c *Call) answered(reply []byte) {
	s := &c.state
	end, err := c.decode(c.Op, c.Query, reply)
	switch {
	case err != nil:
		c.failed(err, true)
	case c.wipes() && c.Status != kv.OK:
		c.failed(kv.ErrTooManyRules, true)
	case c.wipes() && end < key.SlotCount:
		s.slot, s.wipe.Slots = uint16(end), key.Slots{From: end, To: key.SlotCount}
		c.setStage(gate.Further)
		s.request.ID, s.doubt = kv.WriteID{}, false
		c.identify(time.Now())
		c.renewRetry(time.Now())
		c.goOn(func() { c.attempt(time.Now(), nil) })
	default:
		if d, ok := c.Write.(*kv.Drop); ok {
			d.Slots.To = end
		}
		c.finish(nil)
	}
}

// errLeaderBehind makes a call wait for its leader. Servers hear of a finalisation at different times, and a front
// uses the new formats as soon as its own server has heard of it.
var errLeaderBehind = &leaderError{"the leader has not heard of the cluster's new release level yet", kv.ErrNotLeader}

// failed handles the error from one attempt of the call, by either retrying or finishing the call. The byLeader
// argument is true if the error came from a gate.Pass on the leader. In that case the Pass has already written
// the audit log entry, unless the call will be retried.
func (c *Call) failed(err error, byLeader bool) {
	s := &c.state
	if errors.Is(err, gate.ErrLevel) && s.router.gate.CheckReleaseLevel(c.Write) == nil {
		err = errLeaderBehind
	}
	if !s.retries.covers(err) && !c.retime(err) && !c.retriesInDoubt(err) {
		if !byLeader {
			c.audit(err)
		}
		c.finish(err)
		return
	}
	c.noteDoubt(err)
	s.request.Followed = false // each call is retried separately
	c.goOn(func() {
		if gate.Elsewhere(err) {
			s.router.tables.refresh() // the table may have been dropped or renamed
		}
		if (c.Stopped == nil || !c.Stopped()) && c.awaitRetry(err) {
			c.attempt(time.Now(), nil)
			return
		}
		if gate.Elsewhere(err) {
			err = fmt.Errorf("%w (last attempt: %v)", errNoLeader, err) //nolint:errorlint // an error has one class
		}
		if c.audit(err); !c.Op.Write() && errors.Is(err, kv.ErrTimeout) {
			err = fmt.Errorf("%w (%v)", ErrNoReply, err) //nolint:errorlint // an error has one class
		}
		c.finish(err)
	})
}

// audit counts and logs a call that failed without a final answer from its leader.
func (c *Call) audit(err error) {
	s := &c.state
	r, name := s.request, ""
	if s.table != nil {
		r.Table = s.table.ID
	} else if t, _ := s.router.lookUp(c.Table, time.Now()); t != nil {
		r.Table = t.ID
	} else if c.Table.Setting == "" {
		name = c.Table.Value
	}
	o := c.operands()
	s.router.gate.RecordFailure(&r, name, c.Peer, o.write, o.key, o.query, err)
}

// finish ends a call after its last attempt.
func (c *Call) finish(err error) {
	s := &c.state
	if err != nil && c.wipes() && s.slot > 0 {
		err = fmt.Errorf("%w: only the slots below %04x are known to have been wiped; repeat the request (%v)", kv.ErrTimeout, s.slot, err) //nolint:errorlint // an error has one class
	}
	if err != nil && s.doubt {
		err = InDoubt(err)
	}
	if err == nil {
		s.router.retryBudget(s.table).Succeeded(s.retry.taken)
		c.Leader = s.leader
	}
	c.end(err)
}

// end returns the call to its owner.
func (c *Call) end(err error) {
	s := &c.state
	c.Err, s.ctx = err, nil
	s.ends.Add(1)
	if s.blocking {
		s.done <- struct{}{}
	} else {
		c.deliver()
		c.Done(c)
	}
}

// localClient adapts a Call to the gate.Connection interface, for execution on this server.
type localClient struct{ call *Call }

func (c localClient) Peer() string          { return c.call.Peer }
func (c localClient) Overdrawn() bool       { return false }
func (c localClient) Afford(bytes int) bool { return c.call.Afford == nil || c.call.Afford(bytes) }
func (c localClient) Queue(task func())     { go task() }
