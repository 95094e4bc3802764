package auth

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"
)

// Quota limits each user of a role on each server. 0 is no limit.
type Quota struct {
	Reads       uint32 `json:"reads,omitempty"`  // requests a second
	Writes      uint32 `json:"writes,omitempty"` // requests a second
	Bytes       uint32 `json:"bytes,omitempty"`  // read and written, a second
	Connections uint32 `json:"connections,omitempty"`
}

// join takes the larger of two limits. A role that sets none does not lift that of another role.
func (q Quota) join(o Quota) Quota {
	return Quota{max(q.Reads, o.Reads), max(q.Writes, o.Writes), max(q.Bytes, o.Bytes), max(q.Connections, o.Connections)}
}

func (q Quota) String() string {
	var limits []string
	units := []string{"reads/s", "writes/s", "bytes/s", "connections"}
	for i, n := range []uint32{q.Reads, q.Writes, q.Bytes, q.Connections} {
		if n > 0 {
			limits = append(limits, fmt.Sprintf("%d %s", n, units[i]))
		}
	}
	return strings.Join(limits, ", ")
}

// QuotaChange sets the limits of a Quota that are not nil.
type QuotaChange struct {
	Reads       *uint32 `json:"reads,omitempty"`
	Writes      *uint32 `json:"writes,omitempty"`
	Bytes       *uint32 `json:"bytes,omitempty"`
	Connections *uint32 `json:"connections,omitempty"`
}

func (c QuotaChange) applyTo(q Quota) Quota {
	return Quota{*cmp.Or(c.Reads, &q.Reads), *cmp.Or(c.Writes, &q.Writes), *cmp.Or(c.Bytes, &q.Bytes), *cmp.Or(c.Connections, &q.Connections)}
}

// ErrQuota refuses a request that may succeed later.
var ErrQuota = errors.New("the user's quota is used up, see `role list`")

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
	quota                Quota
	refused              *atomic.Uint64
	reads, writes, bytes bucket
	// retired is set once the guard has forgotten the meter. Callers then look up their user's next
	// one, or old and new connections would have a quota each.
	retired atomic.Bool
}

// Meter returns the meter that all connections of the caller's user share on this server, or nil if
// no rate limit applies.
func (g *Guard) Meter(c *Caller) *Meter {
	if !g.On() || c == nil || c.mayAll() {
		return nil
	}
	return g.standingOf(c).meter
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
