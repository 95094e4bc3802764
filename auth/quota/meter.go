// Package quota enforces the rate limits of an acl.Quota for a user. Its Bucket type is also used for table
// throttling.
package quota

import (
	"math"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/auth/acl"
)

// burst is the burst size of a rate limit, expressed as a duration. An idle user may immediately send as much as
// the limit allows during this period.
const burst = time.Second

// allowance enforces one rate limit of a quota. It is unlimited if perSecond is 0. At 10 requests per second,
// an idle user can send ten requests at once and then one every 100 ms.
type allowance struct {
	Bucket
	perSecond uint32
}

// take charges n units unless the debt has reached limit. It returns the debt before the charge.
func (a *allowance) take(n int, now time.Time, limit time.Duration) (debt time.Duration, ok bool) {
	if a.perSecond == 0 {
		return 0, true
	}
	return a.Take(Cost(float64(n), float64(a.perSecond)), now, limit-1)
}

// noLimit is a limit that makes take charge regardless of the debt.
const noLimit = math.MaxInt64

// Meter enforces the rate limits of a Quota across all connections of a user. A nil Meter imposes no limits.
type Meter struct {
	refused              *atomic.Uint64
	reads, writes, bytes allowance
	further              allowance // see Demand.Further
	// retired is set when the guard has discarded this meter. Callers must then look up the user's new meter,
	// because old and new connections would otherwise each get a full quota.
	retired atomic.Bool
}

// NewMeter returns a Meter whose buckets are full. The Meter increments refused for each request that it
// rejects.
func NewMeter(q acl.Quota, refused *atomic.Uint64) *Meter {
	m := &Meter{refused: refused}
	m.reads.perSecond = q.Reads
	m.writes.perSecond = q.Writes
	m.bytes.perSecond = q.Bytes
	m.further.perSecond = uint32(min(uint64(q.Reads)*furtherPerRead, math.MaxUint32))
	return m
}

// furtherPerRead is the ratio of the rate limit for a query's follow-up reads (see Demand.Further) to the rate
// limit for ordinary reads. It equals the default number of shards in a table, so every permitted read can be a
// query that accesses all of those shards.
const furtherPerRead = 256

func (m *Meter) requests(d Demand) *allowance {
	switch {
	case d.Write:
		return &m.writes
	case d.Further:
		return &m.further
	}
	return &m.reads
}

// Demand describes how much of a rate limit a request needs.
type Demand struct {
	Write bool
	// Further marks a read that the client has flagged as a follow-up step of a query. A Meter counts such
	// reads separately from ordinary reads.
	Further bool
	// Requests and Bytes are the amounts to charge. If Requests is 0, the limit on the request rate does not
	// apply.
	Requests, Bytes int
	// Credit is how far the debt may exceed the limit's burst before the request is rejected. Within that
	// margin, the request waits instead.
	Credit time.Duration
	// BytesPass makes a Meter charge the bytes without ever rejecting the request because of the byte limit.
	BytesPass bool
}

// Wait returns how long an admitted request must wait, given the bucket's debt when the request was admitted. If
// d.Credit is 0, the request never waits. Otherwise it waits until the debt has fallen to half of the burst
// size. The other half is thus reserved for requests that cannot wait, which would otherwise all be rejected
// while a scan is running.
func (d Demand) Wait(debt, burst time.Duration) time.Duration {
	if d.Credit == 0 {
		return 0
	}
	return max(0, debt-burst/2)
}

// Take charges one request of the given size. If the quota is exceeded, it charges nothing and returns false.
func (m *Meter) Take(write bool, bytes int, now time.Time) bool {
	_, ok := m.Admit(Demand{Write: write, Requests: 1, Bytes: bytes}, now)
	return ok
}

// Admit charges d and returns how long the request must wait. If the quota is exceeded, it charges nothing
// and returns false.
func (m *Meter) Admit(d Demand, now time.Time) (wait time.Duration, ok bool) {
	if m == nil {
		return 0, true
	}
	debt, ok := time.Duration(0), true
	if d.Requests > 0 {
		debt, ok = m.requests(d).take(d.Requests, now, burst+d.Credit)
	}
	if ok && d.BytesPass {
		m.Answered(d.Bytes, now)
		return d.Wait(debt, burst), true
	}
	if ok {
		if ofBytes, ok := m.bytes.take(d.Bytes, now, burst+d.Credit); ok {
			return d.Wait(max(debt, ofBytes), burst), true
		}
		m.Cancel(Demand{Write: d.Write, Further: d.Further, Requests: d.Requests})
	}
	m.refused.Add(1)
	return 0, false
}

// Refund undoes a Take for a request that was not executed.
func (m *Meter) Refund(write bool, bytes int) {
	m.Cancel(Demand{Write: write, Requests: 1, Bytes: bytes})
}

// Cancel undoes an Admit.
func (m *Meter) Cancel(d Demand) {
	if m != nil {
		m.requests(d).take(-d.Requests, time.Time{}, noLimit)
		m.bytes.take(-d.Bytes, time.Time{}, noLimit)
	}
}

// BytesPerSecond returns the limit on bytes per second, or +Inf if there is no limit.
func (m *Meter) BytesPerSecond() float64 {
	if m == nil || m.bytes.perSecond == 0 {
		return math.Inf(1)
	}
	return float64(m.bytes.perSecond)
}

// Answered charges the bytes of a response. If they exceed the limit, later requests are delayed or rejected.
func (m *Meter) Answered(bytes int, now time.Time) {
	if m != nil {
		m.bytes.take(bytes, now, noLimit)
	}
}

// RetireIfIdle retires the meter if it has been unused and free of debt since the given time, and reports
// whether it did so. Replacing such a meter with a new one does not change what the user is allowed to send.
func (m *Meter) RetireIfIdle(since time.Time) bool {
	idle := m.reads.IdleSince(since) && m.writes.IdleSince(since) &&
		m.bytes.IdleSince(since) && m.further.IdleSince(since)
	m.retired.Store(idle)
	return idle
}

// Retired reports whether the meter has been retired and must be replaced.
func (m *Meter) Retired() bool { return m != nil && m.retired.Load() }
