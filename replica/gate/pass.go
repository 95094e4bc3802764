package gate

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/replica/diskread"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/hotkey"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/shard"
	"github.com/arionkv/arion/replica/table"
)

// A request moves through the methods of its Pass in this order:
//  1. admit finds the replica, checks rights, table settings and quota, and asks the throttle.
//  2. If the throttle delays the request, it resumes in accept or is refused by throttled.
//  3. submit hands a write to the shard. A read needs the lease or waits for a read barrier, unless
//     it accepts stale data, and then goes to dispatch.
//  4. written, found or runQuery counts the request and gives the result to the Caller. An error goes
//     to refuse instead, unless the request is parked for a split and submitted again.
//  5. end resets the Pass and calls Caller.End.
//
// The steps may run on different goroutines, but only one owns the Pass at a time, so there is no
// lock. Handing one of its callbacks to the throttle, the shard or a worker gives up ownership: the
// Pass may be serving another request by the time that call returns.

// Pass holds the gate's state for one request. Fronts embed it in their own pooled request structs,
// so that it needs no allocation. Call Bind once, and Enter for each request.
type Pass struct {
	Request
	gate     *Gate
	caller   Caller
	replica  *host.Replica
	slots    key.Slots // of the partition
	slot     uint16    // of the key if the client tells its hash, else the first of slots
	table    *table.Table
	cause    load.Cause    // of a rejection whose error does not tell it
	parts    acl.Parts     // the subsets of the table that the caller may access
	resolved *host.Replica // whose locks the read has waited for
	freshAt  *host.Replica // which is fresh enough for the read

	operands
	effect effect
	charges

	// Times of the stages, zero for those skipped.
	begin    time.Time
	admitted time.Time // released by the throttle
	barrier  time.Time // known to be linearizable
	started  time.Time // taken from a queue
	trace    shard.Trace

	disk diskread.Read
	splitState
	afforded bool // the memory for a large record is reserved

	readSec  uint32 // the time by which a query, or a get of a batch, has judged expiry
	lastRead readSummary
	status   kv.Status // of a get of a batch
	buf      []byte    // stored bytes of a get; before that, scratch space for observe
	record   kv.Record

	// Callbacks, bound once by Bind because creating a method value per request would allocate.
	onAccept, onRefuse, onTask func()
	onBarrier                  func(error)
	onWritten                  shard.Done
}

// maxIdleBuf bounds what a Pass keeps for the next get.
const maxIdleBuf = 64 << 10

// Bind makes a new Pass ready: once, before the first request.
func (p *Pass) Bind(g *Gate, c Caller) {
	p.gate, p.caller, p.disk = g, c, diskread.NewRead(g.reads, (*scheduled)(p))
	p.onAccept, p.onRefuse, p.onTask = p.accept, p.throttled, p.readQueued
	p.onBarrier, p.onWritten = p.afterBarrier, p.written
}

// Enter starts a request. The Caller receives one result or refusal and then End, possibly on
// another goroutine and possibly before Enter returns.
func (p *Pass) Enter(r Request, now time.Time) {
	switch {
	case !p.admit(r, now):
	case p.held.Free():
		p.proceed(true)
	default:
		p.hold()
	}
}

// NowSec returns the shard's clock, in seconds since key.EpochUnix. It may be called only from Caller.Written, or
// from Caller.Rows, where it is the time by which the query has judged expiry.
func (p *Pass) NowSec() uint32 {
	if p.Op.Write() {
		return p.replica.NowSec()
	}
	return p.readSec
}

// admit runs the checks that precede execution and asks the throttle. If it returns false, the
// request has been answered and p must not be used.
func (p *Pass) admit(r Request, now time.Time) bool {
	p.Request, p.begin = r, now
	if err := p.find(); err != nil {
		p.refuse(err)
		return false
	}
	if p.write != nil && !p.write.Valid() { // an invalid write never reaches the log
		p.written(kv.Outcome{Status: kv.Invalid}, nil)
		return false
	}
	if p.misplaced() {
		p.found(kv.NotFound, &kv.Record{}, 0, now)
		return false
	}
	if p.MaxAge > 0 && !p.Op.Write() && p.gate.Fresh(p.replica, p.MaxAge) {
		p.freshAt = p.replica
	}
	if p.observe(); p.rejectIfLate(now) {
		return false
	}
	p.askThrottle()
	p.held.Join(p.Line, p.replica.Throttle)
	return true
}

// find locates the replica and runs all checks that can refuse the request. Rights are checked
// before an error of locate is reported, so that callers learn nothing about tables on which they
// have no rights.
func (p *Pass) find() (err error) {
	located := p.locate()
	if p.table == nil || p.table.Dropped {
		return p.gate.Hidden(p.Who)
	}
	if p.Describes && p.gate.guard.May(p.Who, acl.List, p.table.Name) == nil {
		p.Needs = acl.List
	}
	if p.parts, err = p.gate.parts(p.Who, p.needs(), p.table.Name); err != nil {
		return err
	}
	if located != nil {
		return located
	}
	if err := p.forbidden(); err != nil {
		return err
	}
	if err := p.decode(); err != nil {
		return err
	}
	p.Stage = StageOf(&p.Request, p.write)
	p.effect = p.effectOf(p.write)
	if !p.gate.guard.On() {
		return nil
	}
	return p.charge()
}

// decode obtains the write, or the key of a get, from the front. It runs after the checks that need
// only the header, so that a refused request costs no parsing unless it is audited. Queries are
// decoded later by a worker, which keeps that work off the connection's goroutine.
func (p *Pass) decode() error {
	if err := p.takeOperands(); err != nil || p.write == nil {
		return err
	}
	if err := p.unfit(); err != nil {
		return err
	}
	if w, ok := p.write.(*kv.Wipe); ok { // which only now is known to be about this shard
		w.Slots = p.slots
		if slices.ContainsFunc(p.table.Settings.Duplicates, setting.Duplication.ToPegasus) {
			return errNoWipe
		}
	}
	if d, ok := p.write.(*kv.Drop); ok && p.Onward {
		d.Slots = p.slots
	}
	if w, ok := p.write.(interface{ LimitValues(maxBytes int) }); ok { // their size is known only to apply
		w.LimitValues(p.table.Settings.MaxValueSize)
	}
	if p.Model == setting.ModelBins {
		kv.LimitRecords(p.write, kv.RecordLimit(p.table.Settings.MaxValueSize))
	}
	kv.UseFeatures(p.write)
	p.ownID()
	return p.gate.CheckReleaseLevel(p.write)
}

// takeOperands asks the front for the write or the key. After an error neither is set, since a
// pooled decoder may return what is left of another request.
func (p *Pass) takeOperands() (err error) {
	switch {
	case p.Op.Write():
		p.write, err = p.caller.Write()
	case p.Op.Point():
		p.key, err = p.caller.Key()
	}
	if err != nil {
		p.operands = operands{}
	}
	p.flatten()
	return err
}

// charge checks that a decoded request stays within the caller's parts of the table, and charges it
// to the caller's quota.
func (p *Pass) charge() error {
	if s, ok := p.write.(*kv.KeyStep); ok {
		return p.chargeParts(s)
	}
	if !p.parts.Whole() && !p.fence().admits(&p.Request, p.write, p.key) {
		return p.gate.refusal(p.parts.Refusal())
	}
	return p.askQuota()
}

func (p *Pass) fence() fence { return p.gate.fence(p.Who, p.parts, p.Model) }

// ErrLevel refuses a write that needs a higher release level than the server has heard of.
var ErrLevel = fmt.Errorf("%w", kv.ErrInvalid)

// CheckReleaseLevel refuses a kind of write that some replica might not be able to read yet.
func (g *Gate) CheckReleaseLevel(w kv.Write) error {
	if err := version.Check(w, g.host.ReleaseLevel()); err != nil {
		return fmt.Errorf("%w: %w", ErrLevel, err)
	}
	return nil
}

// observe shows the keys of the request, as far as it is decoded, to the sketches of hot keys. What
// a follower will refuse or forward is left to the leader's.
func (p *Pass) observe() {
	if !p.anyReplica() && !p.replica.Leading() {
		return
	}
	p.visit((*keyObserver)(p))
}

func sketchOf(l *load.Load, writes bool) *hotkey.Sketch {
	if writes {
		return &l.Writes
	}
	return &l.Reads
}

// accept resumes a throttled request, on the goroutine of the throttle's queue.
func (p *Pass) accept() {
	if p.admitted = time.Now(); !p.rejectIfLate(p.admitted) {
		p.proceed(false)
	}
}

func (p *Pass) busy() { p.refuse(kv.ErrBusy) }

// refuse answers with err, refunds any quota that was charged, and ends the Pass.
func (p *Pass) refuse(err error) {
	busy := errors.Is(err, kv.ErrBusy)
	p.refund(busy || Elsewhere(err))
	if busy {
		p.countBusy(err)
	}
	if !Elsewhere(err) && !p.retried(err) {
		p.gate.failures.Add(1)
	}
	p.audit(err)
	if p.gate.tracer != nil {
		p.export(time.Now(), false, err)
	}
	p.caller.Refuse(err)
	p.end()
}

// retried reports whether the Caller is going to make another attempt after err.
func (p *Pass) retried(err error) bool {
	if err == nil {
		return false
	}
	if errors.Is(err, kv.ErrUntimely) && !p.ID.Retry {
		return true
	}
	c, ok := p.caller.(Retrying)
	return ok && c.Retries(err)
}

// proceed submits a request that has passed the throttle, unless it is a write that must wait for
// a split. inline is true on the connection's goroutine, which may run a point read
// itself. It is false on goroutines that other requests are waiting for.
func (p *Pass) proceed(inline bool) {
	if !p.Op.Write() || !p.mustFollow() {
		p.submit(inline)
	} else if !p.gate.parked.add(p, nil) {
		p.refuse(errParkedFull)
	}
}

// submit hands the request to its replica. A read may go ahead at once if it accepts stale data or
// the leader's lease is valid. Otherwise it waits for a read barrier, which fails unless this
// replica leads. submit is called again for a request that was parked during a split.
func (p *Pass) submit(inline bool) {
	switch {
	case p.Op.Write():
		if p.keepsOrder() {
			if p.handover = p.replica.Handover(p.slot); p.handover != nil {
				p.handover.Submitted.Add(1)
			}
		}
		ticket := p.ticket()
		ticket.Followed = p.Followed && inline // a write that was held up has lost the rest of its batch
		// A nil pointer would count as a line.
		if p.Line != nil {
			ticket.Line = p.Line
		}
		ticket.Window = p.gate.windows.of(p.gate.host, p.table.ID, p.begin)
		p.replica.Submit(p.write, &p.Terms, ticket, &p.trace, p.onWritten)
	case p.anyReplica() || p.replica.TryRead():
		p.dispatch(inline)
	default:
		p.replica.ReadBarrier(p.onBarrier)
	}
}

// afterBarrier runs on a goroutine that other reads of the shard wait for.
func (p *Pass) afterBarrier(err error) {
	if err != nil {
		p.failed(err)
		return
	}
	if p.barrier = time.Now(); !p.rejectIfLate(p.barrier) {
		p.dispatch(true)
	}
}

// dispatch chooses where a read runs. A get that is expected to be large waits in the connection's
// queue until earlier answers have been read. Other gets run on this goroutine if inline is set.
// Everything else goes to the workers, and is refused as busy if it would wait too long.
func (p *Pass) dispatch(inline bool) {
	_, large := p.replica.Reads.Large()
	switch point := p.Op.Point() || p.Brief; {
	case point && large:
		p.caller.Queue(p.onTask)
	case point && inline:
		p.read()
	default:
		p.disk.Enqueue()
	}
}

// written is the shard's callback for a write. A nil err means that out is the outcome, which may
// well be a failed condition. After kv.ErrTimeout the write may still be applied.
func (p *Pass) written(out kv.Outcome, err error) {
	defer panics.Contain("write", p.abort)
	if p.handover != nil {
		defer p.handover.Submitted.Add(-1) // after it has been parked, if it is to be
	}
	if err != nil {
		p.failed(err)
		return
	}
	if out.Repeated {
		p.repeated(&out)
	}
	if p.Model == setting.ModelOrdered {
		if err := p.updated(&out); err != nil {
			p.refuse(err)
			return
		}
	}
	now := time.Now()
	p.chargeOutcome(&out, now)
	slow := p.account(p.Bytes, now)
	p.caller.Written(out)
	p.conclude(slow)
}

// failed handles an error from the shard. The request is parked if it only has to wait for a split,
// and refused otherwise.
func (p *Pass) failed(err error) {
	if p.park(err) {
		return
	}
	switch class := kv.Class(err); {
	case class == kv.ErrNotLeader && p.replica.LedFromSplit():
		err = kv.ErrUnknown // both make Pegasus's Go client ask for routes; only with this it tries again, too
	case class == nil:
		p.log().WithError(err).Error("request failed with an internal error")
	}
	p.refuse(err)
}

func (p *Pass) log() *logrus.Entry {
	return p.gate.log.WithFields(logrus.Fields{"request": p.Op.String(), "table": p.Table, "partition": p.Partition})
}

// account records a completed request in the statistics, the audit log and the trace. The size of a
// read is only known now and is charged here. It returns a description if the request was slow, and
// nil otherwise.
//
// It must run before the Caller is answered, because the keys alias the front's request buffer.
func (p *Pass) account(bytes int, now time.Time) *ops.SlowRequest {
	l := p.replica.Load
	l.Count(p.Op, bytes)
	if n := p.requests(); n > 1 {
		l.CountMore(p.Op, n-1)
	}
	p.countWait()
	l.Heat.Count(p.slot, p.Op.Write())
	p.observeSlot(bytes)
	if l.Latency(p.Op).Observe(now.Sub(p.begin)) {
		l.ObserveClient(p.caller.Peer(), now.Unix())
	}
	if !p.Op.Write() {
		p.chargeRead(bytes, now)
		if p.Stale {
			l.Backup.Add(1)
			l.BackupBytes.Add(uint64(bytes))
		}
	}
	p.audit(nil)
	slow := p.describeIfSlow(now)
	if p.gate.tracer != nil {
		p.export(now, slow != nil, nil)
	}
	return slow
}

// conclude ends a request that was answered. A slow one is logged only now, so that its client does
// not wait for the log as well.
func (p *Pass) conclude(slow *ops.SlowRequest) {
	if slow != nil {
		p.logSlow(slow)
	}
	p.end()
}

// abort ends a request after a panic. It leaves out the accounting of refuse, which may be what has panicked.
func (p *Pass) abort() {
	defer p.end()
	defer panics.Contain("refusal", nil)
	p.gate.failures.Add(1)
	err := panics.ErrInternal
	if p.Op.Write() {
		err = fmt.Errorf("%w: %w", kv.ErrTimeout, err)
	}
	p.caller.Refuse(err)
}

// end resets the Pass for reuse and returns it to the front. p must not be touched afterwards.
func (p *Pass) end() {
	defer panics.Contain("end of a request", nil) // abort must not get a Pass that may serve another request
	c := p.caller
	p.disk.Release()
	*p = Pass{
		gate: p.gate, caller: c, buf: p.buf[:0], onAccept: p.onAccept, onRefuse: p.onRefuse, onTask: p.onTask,
		onBarrier: p.onBarrier, onWritten: p.onWritten, disk: diskread.NewRead(p.gate.reads, (*scheduled)(p)),
	}
	if cap(p.buf) > maxIdleBuf {
		p.buf = nil
	}
	c.End()
}
