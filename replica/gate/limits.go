package gate

import (
	"cmp"
	"math"
	"time"

	"github.com/arionkv/arion/auth/quota"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/throttle"
)

// This file has the rule for the throttles of tables and the quotas of users: a limit may refuse new work, and only
// slows work that has begun. See docs/design/0045-admission.md.

// Stage says how far the work has come to which a request belongs. The numbers are sent between servers, in four bits.
type Stage uint8

// The stages, from the one that limits treat most strictly.
const (
	// Fresh work is refused beyond a limit.
	Fresh Stage = iota
	// Patient is fresh work of a client that never tries again. It waits for its turn, unless that is too far off.
	Patient
	// Resumed is a call by which a client goes on with its work, as for the next page of a scan. It is slowed.
	Resumed
	// Further is a later step of a call that has been counted. Only its bytes count, and it is slowed.
	Further
	// Locking is a step of a transaction that holds locks. It counts, but passes at once, since others wait for it.
	Locking
	// Free requests pass at once and do not count. They end a transaction or a session, or wait for changes.
	Free
)

// maxResumedDebt is how far Resumed calls may run ahead of a limit. Any client can claim to resume, and none waits
// for long, so without a bound enough calls at once would escape the limit.
const maxResumedDebt = 30 * time.Second

// Begun reports whether a refusal would leave work half done.
func (s Stage) Begun() bool { return s >= Resumed }

// Demand returns what a request asks of a limit at this stage, if as fresh work it counts as so many requests and bytes.
func (s Stage) Demand(write bool, requests, bytes int) quota.Demand {
	d := quota.Demand{Write: write, Requests: requests, Bytes: bytes, Credit: math.MaxInt64 / 2}
	switch s {
	case Fresh:
		d.Credit = 0
	case Patient:
		d.Credit = throttle.MaxHold - time.Second // a limit adds its burst
	case Resumed:
		d.Credit = maxResumedDebt
	case Further:
		d.Requests = 0
	case Free:
		d.Requests, d.Bytes = 0, 0
	}
	return d
}

// StageOf returns the stage of a request with its write, which may be nil. Whatever the operation itself shows is
// found here, so that it holds for every front, and for servers that forward no stage.
func StageOf(r *Request, w kv.Write) Stage {
	shown := Fresh
	switch w := w.(type) {
	case nil:
		if r.Op == load.Scan && r.Model == setting.ModelBins { // a scan goes to all servers, and none knows that it is first
			shown = Resumed
		}
	case *kv.Drop:
		shown = Resumed
	case *kv.Wipe:
		if w.Slots.From > 0 {
			shown = Resumed
		}
	case *kv.Update:
		if consistsOf(w, kv.ActRemoveRange) { // which goes to all partitions
			shown = Resumed
		}
	case *kv.KeyStep:
		if w.Holds || w.Do == kv.KeySettle || w.Do == kv.KeyCommit && !w.Alone {
			shown = Locking
		}
	}
	if r.Heartbeat || ends(w) {
		return Free
	}
	return max(r.Stage, shown)
}

// ends reports whether a write only ends a transaction, a job or sessions.
func ends(w kv.Write) bool {
	switch w := w.(type) {
	case *kv.TxnStep:
		return EndsTransaction(w)
	case *kv.KeyStep:
		return w.Do.Ends()
	case *kv.Operate:
		return w.Job != nil && w.Job.End != 0
	case *kv.Update:
		return consistsOf(w, kv.ActCloseSession)
	}
	return false
}

// consistsOf reports whether an update has steps of one act, and otherwise only boundaries.
func consistsOf(u *kv.Update, act kv.Act) (found bool) {
	for i := range u.Steps {
		if u.Steps[i].Act == act {
			found = true
		} else if u.Steps[i].Act != kv.ActBoundary {
			return false
		}
	}
	return found
}

func (p *Pass) demand() quota.Demand { return p.Stage.Demand(p.Op.Write(), p.requests(), p.Bytes) }

// quotaDemand is demand for the caller's quota. A quota also restrains users who would lie, so it bounds the requests
// that only their client says are further ones.
func (p *Pass) quotaDemand() quota.Demand {
	if !p.StageClaimed || p.Stage != Further {
		return p.demand()
	}
	d := Resumed.Demand(p.Op.Write(), p.requests(), p.Bytes)
	d.Further = true
	return d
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

// chargeSurplus charges the limits on bytes for what an update of fields has stored beyond its own size. If the table
// charges work, other writes pay for that too.
func (p *Pass) chargeSurplus(bytes int, now time.Time) {
	if bytes > 0 && p.Stage != Free && (p.table.Settings.ChargeWork || kv.HasPatch(p.write)) {
		p.held.AddBytes(bytes)
		cmp.Or(p.meter, p.partsMeter).Answered(bytes, now)
	}
}

// askQuota charges a demand to a quota, and notes how long the request has to wait for it.
func (p *Pass) askQuota(m *quota.Meter, d quota.Demand) error {
	wait, ok := m.Admit(d, p.begin)
	if !ok {
		return ErrQuota
	}
	p.quotaWait = max(p.quotaWait, wait)
	return nil
}

// askThrottle leaves the verdict of the limits in p.held. What a follower will refuse or forward is left to the leader.
func (p *Pass) askThrottle() {
	t := p.replica.Throttle
	if !t.Active() && p.quotaWait == 0 || p.Stage == Free || !p.anyReplica() && !p.replica.Leading() {
		return
	}
	d, longest := p.demand(), throttle.MaxHold
	switch {
	case p.Stage == Locking: // without a bound, transactions that begin on other servers would run up a debt of hours
		d.Credit, longest = maxResumedDebt, 0
	case p.Stage.Begun() && !p.Deadline.IsZero():
		longest = min(longest, p.Deadline.Sub(p.begin)/2)
	}
	p.held = t.Admit(d, p.Stale, p.quotaWait, longest)
}

const (
	// pagesPerSecond is into how many pages a second's bytes of a limit are divided.
	pagesPerSecond = 10
	minPageBytes   = 4 << 10
)

// PageBytes lowers the size of a page of a scan to suit the limits on bytes. After a larger page the scan would have
// to wait for longer than its client does, and all fresh reads would be refused meanwhile.
func PageBytes(wanted int, held *throttle.Pass, m *quota.Meter) int {
	perSecond := min(held.BytesPerSecond(), m.BytesPerSecond())
	return int(min(float64(wanted), max(perSecond/pagesPerSecond, minPageBytes)))
}

// shortenPage applies PageBytes to a query whose caller goes on where it stops.
func (p *Pass) shortenPage() {
	if want := kv.WantOf(p.query); want != nil && (p.Op == load.Scan || p.Op == load.GetScanner) {
		want.MaxBytes = PageBytes(want.MaxBytes, &p.held, p.meter)
	}
}
