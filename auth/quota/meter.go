// Package quota holds a user to the rates of an acl.Quota. Its Bucket also serves the throttles of tables.
package quota

import (
	"math"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/auth/acl"
)

// burst is how much of a rate may be spent at once.
const burst = time.Second

// allowance is one rate of a quota, and is unlimited if that is 0. At 10 requests a second, an idle user can
// send ten at once and then one every 100 ms.
type allowance struct {
	Bucket
	perSecond uint32
}

// take charges n units, unless the debt has reached a limit.
func (a *allowance) take(n int, now time.Time, limit time.Duration) (ok bool) {
	if a.perSecond == 0 {
		return true
	}
	_, ok = a.Take(Cost(float64(n), float64(a.perSecond)), now, limit-1)
	return ok
}

// noLimit makes take charge whatever the debt is.
const noLimit = math.MaxInt64

// Meter holds all connections of a user to the rates of a Quota. A nil Meter limits nothing.
type Meter struct {
	refused              *atomic.Uint64
	reads, writes, bytes allowance
	// retired is set once the guard has forgotten the meter. Callers then look up their user's next
	// one, or old and new connections would have a quota each.
	retired atomic.Bool
}

// NewMeter returns a Meter with full buckets, which counts the requests that it rejects in refused.
func NewMeter(q acl.Quota, refused *atomic.Uint64) *Meter {
	return &Meter{refused: refused, reads: allowance{perSecond: q.Reads}, writes: allowance{perSecond: q.Writes}, bytes: allowance{perSecond: q.Bytes}}
}

func (m *Meter) requests(write bool) *allowance {
	if write {
		return &m.writes
	}
	return &m.reads
}

// Take counts a request of so many bytes, or reports false and counts nothing.
func (m *Meter) Take(write bool, bytes int, now time.Time) bool {
	return m == nil || m.take(write, bytes, now)
}

func (m *Meter) take(write bool, bytes int, now time.Time) bool {
	if m.requests(write).take(1, now, burst) {
		if m.bytes.take(bytes, now, burst) {
			return true
		}
		m.Refund(write, 0)
	}
	m.refused.Add(1)
	return false
}

// Refund undoes a Take, for a request that was not carried out.
func (m *Meter) Refund(write bool, bytes int) {
	if m != nil {
		m.requests(write).take(-1, time.Time{}, noLimit)
		m.bytes.take(-bytes, time.Time{}, noLimit)
	}
}

// Answered counts the bytes of an answer. Later requests pay for an excess.
func (m *Meter) Answered(bytes int, now time.Time) {
	if m != nil {
		m.bytes.take(bytes, now, noLimit)
	}
}

// RetireIfIdle retires a meter that has had no debt since a time, and reports whether it did. A new
// meter allows exactly as much as such a one.
func (m *Meter) RetireIfIdle(since time.Time) bool {
	idle := m.reads.IdleSince(since) && m.writes.IdleSince(since) && m.bytes.IdleSince(since)
	m.retired.Store(idle)
	return idle
}

// Retired reports whether the meter must be replaced.
func (m *Meter) Retired() bool { return m != nil && m.retired.Load() }
