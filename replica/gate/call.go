package gate

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/internal/overload"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/load"
)

// Call is one operation on a table of records, which the gate runs at the leader of its shard, on
// this server or another. Rights, quota, throttling and the audit log apply once, at the leader and
// in the client's name. See docs/design/0038-forwarding.md.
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

	// Key is the stored key of a point read.
	Key []byte
	// Write concerns one hash key. A *kv.Wipe is applied to the whole table, one shard after the other.
	Write kv.Write
	// Query concerns one hash key, or is a forward *kv.Range over any span. It must be one that
	// kv.AppendQuery accepts. The gate ignores its Want.As and does not modify it.
	Query kv.Query
	// CountOnly asks for the number of a query's records instead of the records.
	CountOnly bool

	// Deadline bounds the wait in queues, for a leader and for another server's reply; zero means Patience and
	// AnswerTimeout. A write that this server has proposed itself is awaited regardless.
	Deadline time.Time
	// Trace, if set, is the client's trace and span id.
	Trace *[24]byte
	// Afford, if set, reserves memory for a large result, or reports that there is none.
	Afford func(bytes int) bool
	// Done is called once by Start, on any goroutine and perhaps before Start returns. It must not block.
	Done func(*Call)

	Result

	state callState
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

	Record  kv.Record  // of a point read
	Outcome kv.Outcome // of a write

	// Rows and Count are those of a query. A range that has stopped at a limit or at the end of a shard
	// is kv.Incomplete, perhaps without any rows. It continues with Next as its lower bound, or in
	// reverse with Next and a zero byte as its upper bound. Next may be shown to the client.
	Rows  []Row
	Count int
	Next  []byte
}

// callState is the gate's part of a Call. Like a Pass, it belongs to one goroutine at a time.
type callState struct {
	gate  *Gate
	local execution
	link  Link // made when the call is first forwarded

	ctx      context.Context
	blocking bool
	done     chan struct{} // of a blocking call
	deadline time.Time
	retry    Retry
	// doubt is set once an attempt at a write went unanswered. Later rejections do not clear it, because
	// that attempt may still take effect.
	doubt bool

	hop     *Hop    // that the call was made of, or nil
	request Request // for the Pass at the leader

	table  *Description
	slot   uint16
	wipe   kv.Wipe // with the slots that are left
	query  []byte  // encoded
	leader string  // that was asked, "" for this server
	known  string  // that gossip named at the time
	buf    []byte  // the request to another server, and then its reply
}

// Start begins calls and returns without waiting. Gets that this server can answer itself are looked
// up together, so a front should pass those of a pipeline at once.
func (g *Gate) Start(calls ...*Call) {
	now := time.Now()
	var b *Burst
	if len(calls) > 1 {
		b = NewBurst(now)
		defer b.Answer()
	}
	for _, c := range calls {
		c.reset(context.Background(), g, false)
		c.begin(now, b)
	}
}

// Do runs a call and returns its Err. It ignores Done. The deadline of ctx applies like the call's own,
// and the end of ctx stops further attempts.
func (g *Gate) Do(ctx context.Context, c *Call) error {
	c.reset(ctx, g, true)
	if err := ctx.Err(); err != nil {
		c.Err = fmt.Errorf("%w: %w", kv.ErrBusy, err)
		return c.Err
	}
	c.begin(time.Now(), nil)
	<-c.state.done
	return c.Err
}

func (c *Call) reset(ctx context.Context, g *Gate, blocking bool) {
	s := &c.state
	if s.gate != g {
		s.gate, s.link = g, nil
		s.local.bind(g, localClient{c}, c.executed)
	}
	if blocking && s.done == nil {
		s.done = make(chan struct{}, 1)
	}
	s.ctx, s.blocking, s.deadline, s.table, s.slot = ctx, blocking, c.Deadline, nil, 0
	s.hop, s.doubt = nil, false
	s.request = Request{Op: c.Op, Who: c.Who, Needs: c.Needs, Onward: true, Paged: true, Routed: true, retries: policyOf(c.Op)}
	if d, ok := ctx.Deadline(); ok && (s.deadline.IsZero() || d.Before(s.deadline)) {
		s.deadline = d
	}
	s.buf, s.query = reuse(s.buf), reuse(s.query)
	clear(c.Rows)
	clear(c.Outcome.Got)
	c.Result = Result{Rows: c.Rows[:0], Outcome: kv.Outcome{Got: c.Outcome.Got[:0]}}
}

// reuse empties a buffer, and drops one that is too large to be kept.
func reuse(b []byte) []byte {
	if cap(b) > maxIdleBuf {
		return nil
	}
	return b[:0]
}

func (c *Call) begin(now time.Time, b *Burst) {
	s := &c.state
	c.renewRetry(now)
	if err := c.prepare(); err != nil {
		c.finish(err)
		return
	}
	if !s.deadline.IsZero() && !now.Before(s.deadline) {
		c.audit(overload.ErrLate)
		c.finish(overload.ErrLate)
		return
	}
	c.attempt(now, b)
}

func (c *Call) renewRetry(now time.Time) {
	s := &c.state
	switch s.retry = (Retry{Until: s.deadline, stop: s.gate.closing}); {
	case s.hop != nil:
		if s.deadline.IsZero() || s.hop.Until.Before(s.deadline) {
			s.retry.Until = s.hop.Until
		}
		c.noteDoubt(s.hop.Rejection)
	case s.deadline.IsZero():
		s.retry.Until = now.Add(Patience)
	}
}

// noteDoubt extends the attempts at a write, once, when one of them has gone unanswered.
func (c *Call) noteDoubt(err error) {
	if s := &c.state; c.Op.Write() && !s.doubt && errors.Is(err, kv.ErrTimeout) {
		s.doubt, s.retry.Until = true, s.retry.Until.Add(DoubtPatience-Patience)
	}
}

// prepare checks the operand and finds its slot.
func (c *Call) prepare() (err error) {
	s := &c.state
	if w, ok := c.Write.(*kv.Wipe); ok && c.Op.Write() {
		s.wipe = kv.Wipe{Slots: key.AllSlots, WipeRule: w.WipeRule}
	}
	o := c.operands()
	switch r := &s.request; {
	case r.Onward && (s.hop == nil || o.write == nil):
		s.slot, err = o.slot(c.Op)
	case r.Slots.Valid():
		s.slot = r.slotIn(r.Slots)
	default:
		s.slot = uint16(key.PartitionSlots(r.Partition, 1).From)
	}
	if err == nil && o.query != nil {
		s.query, err = kv.AppendQuery(s.query, o.query)
	}
	if err == nil && s.hop == nil {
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
func (c *Call) attempt(now time.Time, b *Burst) {
	s := &c.state
	t, err := s.gate.knownTable(c.Who, c.Table, now)
	if t == nil && s.hop != nil {
		t = s.hop.Known
	}
	switch {
	case err != nil:
		c.failed(err, false)
	case t != nil:
		c.dispatch(t, now, b)
	default:
		go c.awaitTable()
	}
}

// lookupTime is how long a hop waits for the meta servers even if it has no time for a second attempt.
const lookupTime = time.Second

func (c *Call) awaitTable() {
	s := &c.state
	until := s.retry.Until
	if s.hop != nil && time.Until(until) < lookupTime {
		until = time.Now().Add(lookupTime)
	}
	ctx, cancel := context.WithDeadline(s.ctx, until)
	t, err := s.gate.fetchTable(ctx, c.Who, c.Table)
	if cancel(); err != nil {
		c.failed(err, false)
		return
	}
	c.dispatch(t, time.Now(), nil)
}

// errReplaced ends a wipe whose table has been replaced by another one half way.
var errReplaced = fmt.Errorf("%w: another table has taken its place", kv.ErrOutdated)

// dispatch runs the call here if this server leads its shard or is about to, and else forwards it.
func (c *Call) dispatch(t *Description, now time.Time, b *Burst) {
	s := &c.state
	if c.wipes() && s.slot > 0 && t.ID != s.table.ID {
		c.failed(errReplaced, false)
		return
	}
	r := &s.request
	if s.hop != nil && (t.Settings.Model != r.Model || !r.Onward && !r.Slots.Valid() && uint32(r.Partition) >= uint32(t.PartitionCount)) {
		c.failed(ErrNoTable, false)
		return
	}
	if r.Table, r.Deadline = t.ID, s.deadline; r.Onward {
		r.Slots = key.Slots{From: uint32(s.slot), To: uint32(s.slot) + 1}
	}
	if s.table, s.leader = t, ""; !s.gate.serves(t, c.Table, s.slot) {
		c.forward(now)
		return
	}
	x := &s.local
	x.operands, x.countOnly, x.trace = c.operands(), c.CountOnly, c.Trace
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
func (g *Gate) serves(t *Description, ref TableRef, slot uint16) bool {
	route := g.host.Route(t.ID)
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
	end, err := c.decode(c.Op, reply)
	switch {
	case err != nil:
		c.failed(err, true)
	case c.wipes() && c.Status != kv.OK:
		c.failed(errManyWipes, true)
	case c.wipes() && end < key.SlotCount:
		s.slot, s.wipe.Slots = uint16(end), key.Slots{From: end, To: key.SlotCount}
		c.renewRetry(time.Now())
		go c.attempt(time.Now(), nil)
	default:
		if d, ok := c.Write.(*kv.Drop); ok {
			d.Slots.To = end
		}
		c.finish(nil)
	}
}

var errManyWipes = fmt.Errorf("%w: the shard holds too many wipes whose records are not deleted yet", kv.ErrBusy)

// failed handles the error of an attempt. byLeader says that it comes from a Pass, which has written the
// audit log unless the call is to be retried.
func (c *Call) failed(err error, byLeader bool) {
	s := &c.state
	if !s.request.retries.covers(err) {
		if !byLeader {
			c.audit(err)
		}
		c.finish(err)
		return
	}
	c.noteDoubt(err)
	go func() {
		if Elsewhere(err) {
			s.gate.tables.refresh() // the table may have been dropped or renamed
		}
		if (s.hop == nil || s.hop.Stopped == nil || !s.hop.Stopped()) && c.awaitRetry(err) {
			c.attempt(time.Now(), nil)
			return
		}
		if Elsewhere(err) {
			err = fmt.Errorf("%w (last attempt: %v)", errNoLeader, err) //nolint:errorlint // an error has one class
		}
		if c.audit(err); !c.Op.Write() && errors.Is(err, kv.ErrTimeout) {
			err = fmt.Errorf("%w (%v)", ErrNoReply, err) //nolint:errorlint // an error has one class
		}
		c.finish(err)
	}()
}

// audit counts and logs a call that has ended without a verdict of its leader.
func (c *Call) audit(err error) {
	s := &c.state
	s.gate.metrics.failures.Add(1)
	r, name := s.request, ""
	if s.table != nil {
		r.Table = s.table.ID
	} else if t, _ := s.gate.lookUp(c.Table, time.Now()); t != nil {
		r.Table = t.ID
	} else if c.Table.Setting == "" {
		name = c.Table.Value
	}
	s.gate.auditRejection(&r, name, c.Peer, c.operands(), err)
}

// finish hands the call back to its owner.
func (c *Call) finish(err error) {
	s := &c.state
	if err != nil && c.wipes() && s.slot > 0 {
		err = fmt.Errorf("%w: only a part of the table is known to be wiped, the slots below %04x; repeat the request (%v)", kv.ErrTimeout, s.slot, err) //nolint:errorlint // an error has one class
	}
	if err != nil && s.doubt {
		err = InDoubt(err)
	}
	if err == nil {
		s.gate.retryBudget(s.table).Succeeded(s.retry.taken)
	}
	c.Err, s.ctx = err, nil
	if s.blocking {
		s.done <- struct{}{}
	} else {
		c.Done(c)
	}
}

// localClient is a Call as the Connection of its execution on this server.
type localClient struct{ call *Call }

func (c localClient) Peer() string          { return c.call.Peer }
func (c localClient) Overdrawn() bool       { return false }
func (c localClient) Afford(bytes int) bool { return c.call.Afford == nil || c.call.Afford(bytes) }
func (c localClient) Queue(task func())     { go task() }
