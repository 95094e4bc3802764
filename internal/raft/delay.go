package raft

import (
	"sync"
	"time"
)

// delayMemory is how long a slow save counts. A host that was slow for a moment is
// likely to be so again.
const delayMemory = 30 * time.Second

// delays measures how long raft waits for its log, whatever the reason: a slow disk,
// a full one, a log that is stuck.
type delays struct {
	now func() time.Time

	mu      sync.Mutex
	since   time.Time     // begin of the save under way, or zero
	longest time.Duration // of those that ended since at
	at      time.Time
	slow    slowRun
}

func newDelays(now func() time.Time) *delays {
	return &delays{now: now}
}

func (d *delays) begin() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.since = d.now()
}

// end records that the save has returned. Only the longest duration is kept, so when that
// expires, the shorter ones that came after it are forgotten with it.
func (d *delays) end() {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := d.now()
	took := now.Sub(d.since)
	d.since = time.Time{}
	if took >= d.longest || now.Sub(d.at) > delayMemory {
		d.longest, d.at = took, now
	}
}

// pending returns the age of the save in progress, or 0 if there is none.
func (d *delays) pending() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.pendingLocked()
}

func (d *delays) pendingLocked() time.Duration {
	if d.since.IsZero() {
		return 0
	}
	return d.now().Sub(d.since)
}

// worst is the longest that a save took lately, or takes.
func (d *delays) worst() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.now().Sub(d.at) > delayMemory {
		return d.pendingLocked()
	}
	return max(d.longest, d.pendingLocked())
}
