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
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
)

// Call is one operation on a table, which the router runs at the leader of its shard, on
// this server or another. Rights, quota, throttling and the audit log apply once, at the leader and
// in the client's name. See docs/design/0038-forwarding.md.
//
// A front fills in a Call for a table of records itself. For the other models it uses CallFor.
//
// A Call can be started again once it is done, and then reuses its memory. It must not be copied,
// and neither it nor its operand may be modified in between. Calls that are in flight together have no
// order, since any of them may have to be retried.
type Call struct {
	Who   *auth.Caller
	Peer  string // the client's address
	Table TableRef
	// Op is the kind of request, for statistics and rights. It also selects the operand.
	Op load.Op
	// Needs, unless 0, replaces the rights that Op requires.
	Needs acl.Rights

	// Stage decides how throttles and quotas treat the call. A call of CallFor has the stage of its request.
	Stage gate.Stage

	// Key is the stored key of a point read.
	Key []byte
	// Write concerns one hash key. A *kv.Wipe is applied to the whole table, one shard after the other.
	Write kv.Write
	// Query concerns one hash key, or is a forward *kv.Range over any span. It must be one that
	// kv.AppendQuery accepts. The router ignores its Want.As and does not modify it.
	Query kv.Query
	// CountOnly asks for the number of a query's records instead of the records.
	CountOnly bool
	// MaxAge, unless 0, lets the nearest replica answer a read if it is so fresh.
	MaxAge time.Duration
	// ID, unless zero, replaces the id that the router gives a write.
	ID kv.WriteID
	// FixedID forbids correcting the time of ID, since a client may send that id again.
	FixedID bool
	// Riders go along with the write.
	Riders kv.Riders

	// Deadline bounds the wait in queues, for a leader and for another server's reply; zero means Patience and
	// AnswerTimeout. A write that this server has proposed itself is awaited regardless.
	Deadline time.Time
	// Trace, if set, is the client's trace and span id.
	Trace *[24]byte
	// Afford, if set, reserves memory for a large result, or reports that there is none.
	Afford func(bytes int) bool
	// Done is called once by Start, on any goroutine and perhaps before Start returns. It must not block.
	Done func(*Call)

	// Until, unless zero, is the time of the last attempt if that is before the Deadline. At least one is made.
	Until time.Time
	// Stopped, if set, ends the attempts early by returning true.
	Stopped func() bool
	// Once says that the write can be repeated as it is when its outcome is unknown, so the router gives it no id.
	// In either case the attempts are then extended to DoubtPatience.
	Once bool
	// Busy says to wait for room as well as for a leader, for clients that never try again.
	Busy bool
	// Rejection, if set, is the error of an attempt that the front has made itself. If it allows no
	// retry, the call ends with it.
	Rejection error
	// Known, if set, is the table, which then need not be looked up.
	Known *Description

	// Caller is set by CallFor only. It supplies the operand, and is given the result.
	Caller gate.Caller

	Result

	onlyTable int32 // unless 0, the id that Table must stand for
	state     callState
}

// Row is a record that a query has found.
type Row = kv.Row

// Result is the answer to a Call. Its memory is valid until the Call is started again.
type Result struct {
	// Err wraps kv.ErrTimeout if the outcome of a write is unknown, or if only a part of a wipe is done.
	// After any other error nothing has been changed.
	Err    error
	Status kv.Status
	// NowSec is the shard's clock, in seconds since key.EpochUnix.
	NowSec uint32
	// Leader is the address of the server that has answered, or "" for this one.
	Leader string

	Record  kv.Record  // of a point read
	Outcome kv.Outcome // of a write

	// Rows and Count are those of a query. A range that has stopped at a limit or at the end of a shard
	// is kv.Incomplete, perhaps without any rows. It continues with Next as its lower bound, or in
	// reverse with Next and a zero byte as its upper bound. Next may be shown to the client.
	Rows  []Row
	Count int
	Next  []byte
	// Selected describes the page of a *kv.Select.
	Selected *kv.Selected

	last []byte // see kv.Rows.Last
}

// Quiet returns a time for which no transaction had changed the hash key of a kv.Inspect when that was answered.
// It is 0 if the leader is of a release without transactions.
func (r *Result) Quiet() time.Duration {
	if len(r.Rows) != 1 {
		return 0
	}
	return time.Duration(r.Rows[0].Version) * time.Microsecond
}

// Unwritten is Quiet for writes of any kind. It is 0 if the leader is of a release without release.FewerTrips.
func (r *Result) Unwritten() time.Duration {
	if len(r.Rows) != 1 {
		return 0
	}
	return time.Duration(r.Rows[0].WriteTimeMS) * time.Millisecond
}

// callState is the router's part of a Call. Like a Pass, it belongs to one goroutine at a time.
type callState struct {
	router *Router
	local  execution
	link   Link // made when the call is first forwarded

	ends atomic.Uint32 // counts the times that the call was handed back; see goOn

	ctx      context.Context
	blocking bool
	done     chan struct{} // of a blocking call
	deadline time.Time
	retry    pacer
	// doubt is set once an attempt at a write went unanswered. Later rejections do not clear it, because
	// that attempt may still take effect.
	doubt bool
	// triedNearest is set once a read with a greatest age has had its attempt at the nearest replica.
	triedNearest bool

	retries retryPolicy

	request gate.Request // for the Pass at the leader
	// header and callerQuery are those of a Caller. Call.Query is the part of callerQuery that can be sent.
	header      gate.Request
	callerQuery kv.Query

	table  *Description
	slot   uint16
	wipe   kv.Wipe // with the slots that are left
	query  []byte  // encoded
	leader string  // that was asked, "" for this server
	known  string  // that gossip named at the time
	buf    []byte  // the request to another server, and then its reply
}

// Start begins calls and returns without waiting. Gets that this server can answer itself are looked
// up together, and the writes for one shard share a log entry, so a front should pass those of a pipeline at once.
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

// Do runs a call and returns its Err. It ignores Done. The end of ctx stops further attempts. The deadline of ctx
// applies like the call's own, except to a call with a Caller, whose request has the deadline.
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
	s.request.Terms, s.triedNearest = kv.Terms{ID: c.ID, Riders: c.Riders, MaxAge: c.maxAge(rt)}, false
	if d, ok := ctx.Deadline(); ok && c.Caller == nil && (s.deadline.IsZero() || d.Before(s.deadline)) {
		s.deadline = d
	}
	s.buf, s.query = reuse(s.buf), reuse(s.query)
	clear(c.Rows)
	clear(c.Outcome.Got)
	c.Result = Result{Rows: c.Rows[:0], Outcome: kv.Outcome{Got: c.Outcome.Got[:0]}}
}

// maxIdleBuf bounds the buffers that are kept for the next call.
const maxIdleBuf = 64 << 10

// reuse empties a buffer, and drops one that is too large to be kept.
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
		s.retry.Until = now.Add(Patience)
	}
	c.noteDoubt(c.Rejection)
}

// prepare checks the operand and finds its slot.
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
		o.query, err = s.router.selectForAll(q)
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

var errScans = fmt.Errorf("%w: ordering, aggregates and query plans are not available until the upgrade is finalized",
	kv.ErrInvalid)

// selectForAll returns q in a form that every server of the cluster reads.
func (rt *Router) selectForAll(q *kv.Select) (*kv.Select, error) {
	if release.Scans.In(rt.gate.ReleaseLevel()) {
		return q, nil
	}
	if q.NeedsScans() {
		return q, errScans
	}
	plain := *q
	plain.Hints = kv.Hints{}
	return &plain, nil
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

// lookupTime is how long a call with an Until waits for the meta servers even if it has no time for a second attempt.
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

// errReplaced ends a wipe, a query, a transaction or an unanswered write whose table has been replaced by another one half way.
var errReplaced = fmt.Errorf("%w: another table has taken its place", kv.ErrOutdated)

// dispatch runs the call here if this server leads its shard or is about to, and else forwards it.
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
	if x.query != nil { // the execution modifies it
		var err error
		if x.query, err = x.queries.Decode(s.query); err != nil {
			c.failed(fmt.Errorf("%w: %w", kv.ErrInvalid, err), false)
			return
		}
	}
	x.enter(*r, now, b)
}

// serves reports whether a call for a slot is to be run on this server. During a split it waits here.
func (rt *Router) serves(t *Description, ref TableRef, slot uint16) bool {
	route := rt.host.Route(t.ID)
	if route == nil || route.Table != t && !ref.selects(route.Table) {
		return false
	}
	r := route.At(slot)
	return r != nil && (r.Leading() && r.Slots().Has(slot) || r.TakesOver() || r.HandsOver(slot))
}

// executed takes the result of an attempt on this server.
func (c *Call) executed() {
	x := &c.state.local
	if x.err != nil {
		c.failed(x.err, true)
		return
	}
	c.answered(x.reply)
}

// answered decodes a reply, which must stay valid, and ends the call unless a wipe has to go on.
func (c *Call) answered(reply []byte) {
	s := &c.state
	end, err := c.decode(c.Op, c.Query, reply)
	switch {
	case err != nil:
		c.failed(err, true)
	case c.wipes() && c.Status != kv.OK:
		c.failed(errManyWipes, true)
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

var errManyWipes = fmt.Errorf("%w: the shard has too many wipes whose records have not been deleted yet", kv.ErrBusy)

// failed handles the error of an attempt. byLeader says that it comes from a Pass, which has written the
// audit log unless the call is to be retried.
func (c *Call) failed(err error, byLeader bool) {
	s := &c.state
	if !s.retries.covers(err) && !c.retime(err) && !c.outwaits(err) {
		if !byLeader {
			c.audit(err)
		}
		c.finish(err)
		return
	}
	c.noteDoubt(err)
	s.request.Followed = false // each call is retried on its own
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

// audit counts and logs a call that has ended without a verdict of its leader.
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
		err = fmt.Errorf("%w: the table may be only partly wiped; the slots below %04x are done; repeat the request (%v)", kv.ErrTimeout, s.slot, err) //nolint:errorlint // an error has one class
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

// end hands the call back to its owner.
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

// localClient is a Call as the Connection of its execution on this server.
type localClient struct{ call *Call }

func (c localClient) Peer() string          { return c.call.Peer }
func (c localClient) Overdrawn() bool       { return false }
func (c localClient) Afford(bytes int) bool { return c.call.Afford == nil || c.call.Afford(bytes) }
func (c localClient) Queue(task func())     { go task() }
