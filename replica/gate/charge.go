package gate

import (
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/auth/quota"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/throttle"
)

// This file charges each request against its user's quota and its table's throttles.

// charges records what a request has been charged. It is used for refunds, and to add the costs that are
// known only from the response.
type charges struct {
	meter *quota.Meter
	// quotaRead and quotaWrite are the demands that the quota meter has admitted.
	quotaRead, quotaWrite quota.Demand
	quotaWait             time.Duration // how long the quota delays the request
	// held determines whether the request must wait. It holds the throttle charge for a read, or for the
	// changes that a write makes.
	held throttle.Pass
	// fetched holds the throttle charge for the reads that are part of a write.
	fetched throttle.Pass
}

// readDemand returns the demand that the request's reads place on a quota or throttle.
func (p *Pass) readDemand() quota.Demand {
	if p.Stage == Locking && p.gate.reading.lacks(p.write) {
		return Fresh.Demand(false, p.effect.reads, 0)
	}
	return p.Stage.Demand(false, p.effect.reads, 0)
}

// askQuota charges the request to its user's quota, and records how long the request must wait.
func (p *Pass) askQuota() error {
	p.meter = p.gate.meter(&p.Request)
	if p.meter == nil {
		return nil
	}
	e := p.effect
	if e.changes && e.gets && !p.Stage.Begun() { // a transaction's first step is admitted on behalf of its later writes
		e.writes = max(e.writes, 1)
	}
	read, write := p.Stage.Demand(false, e.reads+e.guards, p.Bytes), p.Stage.Demand(true, e.writes, p.Bytes)
	switch {
	case p.StageClaimed && p.Stage == Further: // clients can lie about the stage, and a quota must still limit them
		read = Resumed.Demand(false, e.reads, p.Bytes)
		read.Further = true
	case p.Stage == Locking && e.reads > 0:
		read.Credit = p.readDemand().Credit
		read.BytesPass = !p.gate.present.lacks(p.write) // the quota debt may come from the transaction's own writes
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

// askThrottle charges the table's throttles, and stores their decision in p.held. A follower does not charge
// requests that it will reject or forward; the leader charges those.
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
	case e.mayReturn: // the read limit must not delay this write, but the write must not bypass that limit either
		p.fetched = p.admitToThrottle(Resumed.Demand(false, 0, 0), 0)
	}
	switch {
	case p.fetched.Refused():
		p.held = p.fetched
	case e.changes || e.guards > 0: // a transaction's first step is admitted on behalf of its later writes
		p.held = p.admitToThrottle(p.Stage.Demand(true, max(e.writes+e.guards, 1), p.Bytes), wait)
	case p.Stage != Locking:
		p.held = p.fetched.WaitOnly()
	}
}

func (p *Pass) admitToThrottle(d quota.Demand, shortest time.Duration) throttle.Pass {
	longest := throttle.MaxHold
	switch {
	case p.Stage == Locking: // without a bound, transactions that start on other servers could build up hours of debt
		d.Credit, longest = min(d.Credit, maxResumedDebt), 0
	case p.Stage.Begun() && !p.Deadline.IsZero():
		longest = min(longest, p.Deadline.Sub(p.begin)/2)
	}
	return p.replica.Throttle.Admit(d, p.Stale, shortest, longest)
}

// refund reverses the quota charges for a rejected request. If the argument is true, it also reverses the
// throttle charges. Callers pass true for requests that will be retried.
func (c *charges) refund(throttles bool) {
	c.meter.Cancel(c.quotaRead)
	c.meter.Cancel(c.quotaWrite)
	if throttles {
		c.held.Refund()
		c.fetched.Refund()
	}
}

// chargeRead charges a read against the byte rate limits. The charge is normally the number of bytes that the
// read returns. If the table has ChargeWork set, a kv.Select is charged for all the bytes that it read, because
// a query with a filter or aggregates may return almost nothing.
func (p *Pass) chargeRead(bytes int, now time.Time) {
	if _, ok := p.query.(*kv.Select); ok && p.table.Settings.ChargeWork {
		bytes = max(bytes, p.lastRead.work.Bytes)
	}
	p.held.Size(bytes)
	p.meter.Answered(bytes, now)
}

// chargeOutcome charges the byte limits for the values that a write returns, and for the bytes that a field
// update stored beyond the size of its request. If the table has ChargeWork set, all other writes are charged
// for such extra bytes too.
func (p *Pass) chargeOutcome(out *kv.Outcome, now time.Time) {
	p.gate.present.note(p.write)
	if p.effect.returns() {
		bytes := returnedBytes(out)
		p.replica.Throttle.Returned(&p.fetched, bytes)
		p.meter.Answered(bytes, now)
		p.gate.reading.note(p.write)
	}
	_, batched := p.write.(*kv.Batch) // only its updates have a surplus
	if out.Surplus > 0 && p.Stage != Free && (p.table.Settings.ChargeWork || batched || kv.HasPatch(p.write)) {
		p.held.AddBytes(out.Surplus)
		p.meter.Answered(out.Surplus, now)
	}
}

// recentAttempts is a fixed-size set of the transaction attempts that have recently passed this server's read
// limits, hashed by their random IDs.
//
// Each server enforces its limits independently. An attempt whose earlier steps were admitted on another server,
// or only as writes, has not passed this server's read limits. Its first read on this server is therefore
// treated as new work. If the attempt's ID is evicted from the set early, a later read is treated as new work
// too.
type recentAttempts [4096]atomic.Uint64

func (r *recentAttempts) note(w kv.Write) {
	if s, ok := w.(*kv.KeyStep); ok && s.Do == kv.KeyLock {
		r[s.ID%uint64(len(r))].Store(s.ID)
	}
}

// lacks reports whether w is a step of an attempt that is not in the set.
func (r *recentAttempts) lacks(w kv.Write) bool {
	s, ok := w.(*kv.KeyStep)
	return ok && r[s.ID%uint64(len(r))].Load() != s.ID
}
