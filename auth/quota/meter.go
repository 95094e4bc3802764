// Package quota holds a user to the rates of an acl.Quota.
package quota

import (
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/auth/acl"
)

// burst is how much of a rate may be spent at once.
const burst = time.Second

// epoch is the zero of the buckets' monotonic clock.
var epoch = time.Now()

// bucket is a token bucket in one word (the generic cell rate algorithm): the time since epoch, in
// nanoseconds, at which all that was taken is paid for.
//
// At 10 requests a second, each request moves that time forward by 100 ms, starting from now if it
// lies in the past. Requests are refused while it is a whole burst ahead. An idle user can thus
// send ten at once and then one every 100 ms, with no lock and no timer to refill the bucket.
type bucket struct{ paidAt atomic.Int64 }

// price returns the nanoseconds that n units take at the given rate, which must not be 0.
func price(n int, perSecond uint32) int64 { return int64(n) * int64(time.Second) / int64(perSecond) }

// take fails if the bucket is empty, unless forced. It may leave a debt, so that a request larger
// than a second's worth still passes.
func (b *bucket) take(n int, perSecond uint32, now int64, force bool) bool {
	for perSecond > 0 {
		paidAt := b.paidAt.Load()
		if !force && paidAt-now >= int64(burst) {
			return false
		}
		if b.paidAt.CompareAndSwap(paidAt, max(paidAt, now)+price(n, perSecond)) {
			break
		}
	}
	return true
}

func (b *bucket) refund(n int, perSecond uint32) {
	if perSecond > 0 {
		b.paidAt.Add(-price(n, perSecond))
	}
}

// Meter holds all connections of a user to the rates of a Quota. A nil Meter limits nothing.
type Meter struct {
	quota                acl.Quota
	refused              *atomic.Uint64
	reads, writes, bytes bucket
	// retired is set once the guard has forgotten the meter. Callers then look up their user's next
	// one, or old and new connections would have a quota each.
	retired atomic.Bool
}

// NewMeter returns a Meter with full buckets, which counts the requests that it rejects in refused.
func NewMeter(q acl.Quota, refused *atomic.Uint64) *Meter {
	return &Meter{quota: q, refused: refused}
}

func (m *Meter) requests(write bool) (*bucket, uint32) {
	if write {
		return &m.writes, m.quota.Writes
	}
	return &m.reads, m.quota.Reads
}

// Take counts a request of so many bytes, or reports false and counts nothing.
func (m *Meter) Take(write bool, bytes int, now time.Time) bool {
	return m == nil || m.take(write, bytes, int64(now.Sub(epoch)))
}

func (m *Meter) take(write bool, bytes int, now int64) bool {
	requests, perSecond := m.requests(write)
	if requests.take(1, perSecond, now, false) {
		if m.bytes.take(bytes, m.quota.Bytes, now, false) {
			return true
		}
		requests.refund(1, perSecond)
	}
	m.refused.Add(1)
	return false
}

// Refund undoes a Take, for a request that was not carried out.
func (m *Meter) Refund(write bool, bytes int) {
	if m != nil {
		requests, perSecond := m.requests(write)
		requests.refund(1, perSecond)
		m.bytes.refund(bytes, m.quota.Bytes)
	}
}

// Answered counts the bytes of an answer. Later requests pay for an excess.
func (m *Meter) Answered(bytes int, now time.Time) {
	if m != nil {
		m.bytes.take(bytes, m.quota.Bytes, int64(now.Sub(epoch)), true)
	}
}

// RetireIfIdle retires a meter that has had no debt since a time, and reports whether it did. A new
// meter allows exactly as much as such a one.
func (m *Meter) RetireIfIdle(since time.Time) bool {
	idle := max(m.reads.paidAt.Load(), m.writes.paidAt.Load(), m.bytes.paidAt.Load()) <= int64(since.Sub(epoch))
	m.retired.Store(idle)
	return idle
}

// Retired reports whether the meter must be replaced.
func (m *Meter) Retired() bool { return m != nil && m.retired.Load() }
