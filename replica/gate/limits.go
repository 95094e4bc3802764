package gate

import (
	"math"
	"time"

	"github.com/arionkv/arion/auth/quota"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/throttle"
)

// This file implements the policy for table throttles and user quotas: a limit may reject new work, but only
// slows down work that has already started. See docs/design/0045-admission.md.

// A Stage indicates whether a request starts new work or continues existing work. The values are sent between
// servers in four bits.
type Stage uint8

// The stages, starting with the one that limits treat most strictly.
const (
	// Fresh is new work. It is rejected if it exceeds a limit.
	Fresh Stage = iota
	// NeverRetried is new work from a client that never retries. It is delayed instead of rejected, unless the delay
	// would be too long.
	NeverRetried
	// Resumed is a call with which a client continues earlier work, such as fetching the next page of a scan.
	// It is delayed instead of rejected.
	Resumed
	// Further is a later step of a call that has already been counted. Only its bytes are charged, and it is
	// delayed instead of rejected.
	Further
	// Locking is a step of a transaction that holds locks. It is charged, but never delayed, because other
	// requests are waiting for the locks. Only the transaction's first read on each server can be rejected; see
	// recentAttempts.
	Locking
	// Free requests are never delayed or charged. They end a transaction or a session, or wait for changes.
	Free
)

// maxResumedDebt is how far calls in the Resumed stage may exceed a rate limit, measured as the time needed to
// pay off the excess. Any client can claim to be resuming, and such calls are delayed only briefly. Without this
// bound, enough concurrent calls could bypass the rate limit.
const maxResumedDebt = 30 * time.Second

// Begun reports whether rejecting a request at this stage would leave work half done.
func (s Stage) Begun() bool { return s >= Resumed }

// Demand returns the amount to charge against a quota or throttle for a request at this stage. The requests and
// bytes arguments give the full cost of the request. Some stages are charged only part of that cost, or nothing.
func (s Stage) Demand(write bool, requests, bytes int) quota.Demand {
	d := quota.Demand{Write: write, Requests: requests, Bytes: bytes, Credit: math.MaxInt64 / 2}
	switch s {
	case Fresh:
		d.Credit = 0
	case NeverRetried:
		d.Credit = throttle.MaxHold - time.Second // the limit adds its burst allowance to this
	case Resumed:
		d.Credit = maxResumedDebt
	case Further:
		d.Requests = 0
	case Free:
		d.Requests, d.Bytes = 0, 0
	}
	return d
}

// StageOf returns the stage of a request. w is its decoded write, and may be nil. StageOf infers as much as
// it can from the operation itself, so that the result is the same for every front, and for servers that
// forward requests without a stage.
func StageOf(r *Request, w kv.Write) Stage {
	shown := Fresh
	switch w := w.(type) {
	case nil:
		// a scan goes to all servers, and none of them can tell whether it is the first
		if r.Op == load.Scan && r.Model == setting.ModelBins {
			shown = Resumed
		}
	case *kv.Drop:
		shown = Resumed
	case *kv.Wipe:
		if w.Slots.From > 0 {
			shown = Resumed
		}
	case *kv.Update:
		if consistsOf(w, kv.ActRemoveRange) { // a range delete goes to all partitions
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

// ends reports whether w does nothing but end a transaction, a job or sessions.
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

// consistsOf reports whether the update u performs the given action and nothing else. At least one step must
// have that action. Steps with the action kv.ActBoundary are ignored.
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

const (
	// pagesPerSecond is the number of scan pages into which one second's worth of a byte limit is divided.
	pagesPerSecond = 10
	minPageBytes   = 4 << 10
)

// PageBytes returns the page size for a scan: the requested size, reduced if necessary to fit the byte rate
// limits. A larger page would exceed those limits by so much that the scan's next request would be delayed
// beyond the client's timeout, and all new reads would be rejected in the meantime.
func PageBytes(wanted int, held *throttle.Pass, m *quota.Meter) int {
	perSecond := min(held.BytesPerSecond(), m.BytesPerSecond())
	return int(min(float64(wanted), max(perSecond/pagesPerSecond, minPageBytes)))
}

// shortenPage applies PageBytes to a scan, whose caller can continue from wherever the page ends.
func (p *Pass) shortenPage() {
	if want := kv.WantOf(p.query); want != nil && (p.Op == load.Scan || p.Op == load.GetScanner) {
		want.MaxBytes = PageBytes(want.MaxBytes, &p.held, p.meter)
	}
}
