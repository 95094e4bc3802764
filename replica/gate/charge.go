package gate

import (
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/auth/quota"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/throttle"
)

// This file charges the effect of a request to its user's quota and its table's throttles.

// charges are what a request has been charged, for refunds and for the costs that only its answer shows.
type charges struct {
	meter *quota.Meter
	// quotaRead and quotaWrite are the demands that the meter has admitted.
	quotaRead, quotaWrite quota.Demand
	quotaWait             time.Duration // until its turn
	// held says whether the request has to wait. It has the throttles' charge for a read, or for the changes of a write.
	held throttle.Pass
	// fetched has the throttles' charge for the reads within a write.
	fetched throttle.Pass
}

// readDemand returns what the reads of the request ask of a limit.
func (p *Pass) readDemand() quota.Demand {
	if p.Stage == Locking && p.gate.reading.lacks(p.write) {
		return Fresh.Demand(false, p.effect.reads, 0)
	}
	return p.Stage.Demand(false, p.effect.reads, 0)
}

// askQuota charges the request to its user's quota, and notes how long it has to wait.
func (p *Pass) askQuota() error {
	p.meter = p.gate.meter(&p.Request)
	if p.meter == nil {
		return nil
	}
	e := p.effect
	if e.changes && e.gets && !p.Stage.Begun() { // the first step of a transaction decides for its later writes
		e.writes = max(e.writes, 1)
	}
	read, write := p.Stage.Demand(false, e.reads+e.guards, p.Bytes), p.Stage.Demand(true, e.writes, p.Bytes)
	switch {
	case p.StageClaimed && p.Stage == Further: // a quota also restrains users who would lie
		read = Resumed.Demand(false, e.reads, p.Bytes)
		read.Further = true
	case p.Stage == Locking && e.reads > 0:
		read.Credit = p.readDemand().Credit
		read.BytesPass = !p.gate.present.lacks(p.write) // the debt may come from the transaction's own writes
	}
	if e.writes > 0 {
		read.Bytes = 0
	}
	if e.reads+e.guards > 0 && !p.admitToQuota(read, &p.quotaRead) {
		return ErrQuota
	}
	if e.writes > 0 && !p.admitToQuota(write, &p.quotaWrite) {
		return ErrQuota
	}
	return nil
}

func (p *Pass) admitToQuota(d quota.Demand, admitted *quota.Demand) bool {
	wait, ok := p.meter.Admit(d, p.begin)
	if ok {
		*admitted, p.quotaWait = d, max(p.quotaWait, wait)
	}
	return ok
}

// askThrottle leaves the verdict of the limits in p.held. What a follower will refuse or forward is left to the leader.
func (p *Pass) askThrottle() {
	t, e := p.replica.Throttle, p.effect
	unlimited := !t.Active() && p.quotaWait == 0
	if unlimited || p.Stage == Free || (!p.anyReplica() && !p.replica.Leading()) {
		return
	}
	wait := p.quotaWait
	switch {
	case !p.Op.Write():
		p.held = p.admitToThrottle(p.readDemand(), wait)
		return
	case e.reads > 0:
		p.fetched = p.admitToThrottle(p.readDemand(), wait)
		wait = p.fetched.Delay()
	case e.mayReturn: // readers must not hold it up, but it is no way around their limit either
		p.fetched = p.admitToThrottle(Resumed.Demand(false, 0, 0), 0)
	}
	switch {
	case p.fetched.Refused():
		p.held = p.fetched
	case e.changes || e.guards > 0: // the first step of a transaction decides for its later writes
		p.held = p.admitToThrottle(p.Stage.Demand(true, max(e.writes+e.guards, 1), p.Bytes), wait)
	case p.Stage != Locking:
		p.held = p.fetched.WaitOnly()
	}
}

func (p *Pass) admitToThrottle(d quota.Demand, shortest time.Duration) throttle.Pass {
	longest := throttle.MaxHold
	switch {
	case p.Stage == Locking: // without a bound, transactions that begin on other servers would run up a debt of hours
		d.Credit, longest = min(d.Credit, maxResumedDebt), 0
	case p.Stage.Begun() && !p.Deadline.IsZero():
		longest = min(longest, p.Deadline.Sub(p.begin)/2)
	}
	return p.replica.Throttle.Admit(d, p.Stale, shortest, longest)
}

// refund takes back the charges for a request that was refused. The throttles keep theirs unless it is tried again.
func (c *charges) refund(throttles bool) {
	c.meter.Cancel(c.quotaRead)
	c.meter.Cancel(c.quotaWrite)
	if throttles {
		c.held.Refund()
		c.fetched.Refund()
	}
}

// chargeRead charges the limits on bytes for a read that returns so many. If the table charges work, a select pays for
// all that it has read, since its filter or its aggregates may return next to nothing.
func (p *Pass) chargeRead(bytes int, now time.Time) {
	if _, ok := p.query.(*kv.Select); ok && p.table.Settings.ChargeWork {
		bytes = max(bytes, p.lastRead.work.Bytes)
	}
	p.held.Size(bytes)
	p.meter.Answered(bytes, now)
}

// chargeOutcome charges the limits on bytes for the values that a write returns, and for what an update of fields has
// stored beyond its own size. If the table charges work, other writes pay for such a surplus too.
func (p *Pass) chargeOutcome(out *kv.Outcome, now time.Time) {
	p.gate.present.note(p.write)
	if p.effect.returns() {
		bytes := returnedBytes(out)
		p.replica.Throttle.Returned(&p.fetched, bytes)
		p.meter.Answered(bytes, now)
		p.gate.reading.note(p.write)
	}
	if out.Surplus > 0 && p.Stage != Free && (p.table.Settings.ChargeWork || kv.HasPatch(p.write)) {
		p.held.AddBytes(out.Surplus)
		p.meter.Answered(out.Surplus, now)
	}
}

// recentAttempts remembers attempts at transactions by their random ids. Each server keeps its own accounts, so a step
// that was admitted elsewhere, or as a write, says nothing about this server's limits on reads. The first read of an
// attempt here is therefore new work. If an id is overwritten early, a further read counts as new work too.
type recentAttempts [4096]atomic.Uint64

func (r *recentAttempts) note(w kv.Write) {
	if s, ok := w.(*kv.KeyStep); ok && s.Do == kv.KeyLock {
		r[s.ID%uint64(len(r))].Store(s.ID)
	}
}

// lacks reports whether w is a step of an attempt that has not been noted.
func (r *recentAttempts) lacks(w kv.Write) bool {
	s, ok := w.(*kv.KeyStep)
	return ok && r[s.ID%uint64(len(r))].Load() != s.ID
}
