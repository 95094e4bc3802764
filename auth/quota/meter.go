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

// take charges n units unless the debt has reached a limit, and returns the debt before.
func (a *allowance) take(n int, now time.Time, limit time.Duration) (debt time.Duration, ok bool) {
	if a.perSecond == 0 {
		return 0, true
	}
	return a.Take(Cost(float64(n), float64(a.perSecond)), now, limit-1)
}

// noLimit makes take charge whatever the debt is.
const noLimit = math.MaxInt64

// Meter holds all connections of a user to the rates of a Quota. A nil Meter limits nothing.
type Meter struct {
	refused              *atomic.Uint64
	reads, writes, bytes allowance
	further              allowance // see Demand.Further
	// retired is set once the guard has forgotten the meter. Callers then look up their user's next
	// one, or old and new connections would have a quota each.
	retired atomic.Bool
}

// NewMeter returns a Meter with full buckets, which counts the requests that it rejects in refused.
func NewMeter(q acl.Quota, refused *atomic.Uint64) *Meter {
	m := &Meter{refused: refused}
	m.reads.perSecond = q.Reads
	m.writes.perSecond = q.Writes
	m.bytes.perSecond = q.Bytes
	m.further.perSecond = uint32(min(uint64(q.Reads)*furtherPerRead, math.MaxUint32))
	return m
}

// furtherPerRead lets each read of a quota be a query that asks as many shards as a table has partitions by default.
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

// Demand is what a request asks of a limit.
type Demand struct {
	Write bool
	// Further marks a read that its client calls a later step of a query. A Meter counts those apart from the reads.
	Further bool
	// Requests and Bytes are what it counts as. With no Requests, a limit on their number does not concern it.
	Requests, Bytes int
	// Credit is the debt beyond the limit's burst up to which the request waits instead of being refused.
	Credit time.Duration
	// BytesPass has a Meter count the bytes whatever their debt is.
	BytesPass bool
}

// Wait returns how long a request that was admitted at some debt has to wait. It leaves half of the burst to
// requests without credit, which would otherwise all be refused for as long as a scan runs.
func (d Demand) Wait(debt, burst time.Duration) time.Duration {
	if d.Credit == 0 {
		return 0
	}
	return max(0, debt-burst/2)
}

// Take counts a request of so many bytes, or reports false and counts nothing.
func (m *Meter) Take(write bool, bytes int, now time.Time) bool {
	_, ok := m.Admit(Demand{Write: write, Requests: 1, Bytes: bytes}, now)
	return ok
}

// Admit counts a demand and returns the time until its turn, or reports false and counts nothing.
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

// Refund undoes a Take, for a request that was not carried out.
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

// BytesPerSecond returns the limit on bytes, which may be infinite.
func (m *Meter) BytesPerSecond() float64 {
	if m == nil || m.bytes.perSecond == 0 {
		return math.Inf(1)
	}
	return float64(m.bytes.perSecond)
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
	idle := m.reads.IdleSince(since) && m.writes.IdleSince(since) &&
		m.bytes.IdleSince(since) && m.further.IdleSince(since)
	m.retired.Store(idle)
	return idle
}

// Retired reports whether the meter must be replaced.
func (m *Meter) Retired() bool { return m != nil && m.retired.Load() }
