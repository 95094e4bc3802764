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
	// Only its first read on a server can be refused; see recentAttempts.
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
