package route

import (
	"slices"
	"time"

	"github.com/arionkv/arion/internal/mux"
	"github.com/arionkv/arion/internal/retry"
)

const (
	// A failover takes up to a second. During the first electionTime of an outage, the interval between
	// refreshes therefore stays at or below electionGap, so that a new leader is found soon after its election.
	electionTime = 1200 * time.Millisecond
	electionGap  = 50 * time.Millisecond
	// maxGap is the maximum interval between refreshes. With jitter, it results in about two refreshes per
	// second.
	maxGap = 600 * time.Millisecond
	// outageResetTime is the time without a refresh after which an outage is considered over.
	outageResetTime = 2 * time.Second
)

// pacer limits how often a table's routing is refreshed. During an outage, every failed call of every client
// requests a refresh. The interval therefore doubles for as long as the routing stays the same.
type pacer struct {
	minGap time.Duration

	last     time.Time     // when the last refresh finished
	since    time.Time     // when the first refresh of the outage finished; zero if there is no outage
	gap      time.Duration // the current interval, before jitter
	wait     time.Duration // the time from last until the next refresh
	suspects []*mux.Node   // the leaders that have failed during the outage
}

// next returns the earliest time at which the next refresh may start.
func (p *pacer) next() time.Time { return p.last.Add(max(p.wait, p.minGap)) }

// refreshed records that a refresh has finished. same reports whether the routing was unchanged.
func (p *pacer) refreshed(now time.Time, same bool) {
	p.last = now
	if !same {
		p.endOutage()
		return
	}
	if p.since.IsZero() {
		p.since = now
	}
	limit := maxGap
	if now.Sub(p.since) < electionTime {
		limit = electionGap
	}
	p.gap = retry.Double(p.gap, p.minGap, limit)
	p.wait = retry.Jitter(p.gap)
}

// suspect records that a leader has failed. If this is the leader's first failure during the current outage,
// suspect resets the backoff and returns true. A long outage of one server therefore does not delay the failover
// when a second server fails.
func (p *pacer) suspect(now time.Time, leader *mux.Node) (restarted bool) {
	if now.Sub(p.last) > outageResetTime {
		p.endOutage()
	}
	if slices.Contains(p.suspects, leader) {
		return false
	}
	*p = pacer{minGap: p.minGap, last: p.last, suspects: append(p.suspects, leader)}
	return true
}

func (p *pacer) endOutage() { *p = pacer{minGap: p.minGap, last: p.last} }

// stalled reports whether the outage has lasted longer than a normal failover.
func (p *pacer) stalled() bool { return p.gap > electionGap }
