package raft

import (
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/internal/raft/core"
)

// A leader that is awake renews its lease at every tick, so that reads do not have to wait for a quorum.
// Groups without recent reads skip these heartbeats.

const (
	// renewFor is how long a group keeps renewing its lease after its last read.
	renewFor = time.Minute
	// farRenewals is the number of renewals per tick if the round-trip time is a large part of the lease
	// duration.
	farRenewals = 3
)

type renewal struct {
	read  atomic.Bool // a read has occurred since the last tick
	until time.Time   // accessed only by the host's tick loop
}

// NoteRead records a read, which keeps the group awake and its lease renewed.
func (g *Group) NoteRead() {
	if !g.renewal.read.Load() { // avoid writing to shared memory on most reads
		g.renewal.read.Store(true)
	}
}

// renewLease is called after each tick. It reports whether the lease needs another renewal before the next
// tick to avoid expiring.
func (g *Group) renewLease(c *core.Core, now time.Time) (again bool) {
	read := g.renewal.read.Swap(false)
	if read {
		g.renewal.until = now.Add(renewFor)
	}
	return now.Before(g.renewal.until) && c.RenewLease(g.conditionsAt(now), read)
}

// renewBetweenTicks schedules additional lease renewals before the next tick, for groups with distant
// followers.
func (h *Host) renewBetweenTicks(groups []*Group, tick time.Duration) {
	for i := time.Duration(1); i < farRenewals && len(groups) > 0; i++ {
		time.AfterFunc(tick*i/farRenewals, func() {
			var b batch
			for _, g := range groups {
				g.run(&b, func(c *core.Core) { c.RenewLease(g.conditions(), false) })
			}
			h.finish(&b, true, nil)
		})
	}
}

// Now reads the monotonic clock that the host uses to measure leases.
func (h *Host) Now() time.Time { return h.o.Env.Now() }
