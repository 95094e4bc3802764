package raft

import (
	"sync"
	"time"

	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"

	"github.com/arionkv/arion/internal/invariant"
)

// delayMemory is how long a slow save counts. A host that was slow for a moment is
// likely to be so again.
const delayMemory = 30 * time.Second

// delays measures how long raft waits for its log, whatever the reason: a slow disk,
// a full one, a log that is stuck.
type delays struct {
	now func() time.Time

	mu      sync.Mutex
	since   map[uint64]time.Time // begin of the saves under way, by worker
	longest time.Duration        // of those that ended since at
	at      time.Time
	last    time.Time // when a save ended last
	slow    slowRun
}

func newDelays(now func() time.Time) *delays {
	return &delays{now: now, since: map[uint64]time.Time{}}
}

func (d *delays) begin(worker uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.since[worker] = d.now()
}

// end records that a worker's save has returned. Only the longest duration is kept, so when that
// expires, the shorter ones that came after it are forgotten with it.
func (d *delays) end(worker uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := d.now()
	took := now.Sub(d.since[worker])
	delete(d.since, worker)
	d.last = now
	if took >= d.longest || now.Sub(d.at) > delayMemory {
		d.longest, d.at = took, now
	}
}

// pending returns the age of the oldest save in progress, or 0 if there is none.
func (d *delays) pending() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.pendingLocked()
}

func (d *delays) pendingLocked() (longest time.Duration) {
	now := d.now()
	for _, since := range d.since {
		longest = max(longest, now.Sub(since))
	}
	return longest
}

// pause is the time since a save last finished. A step worker calls SaveRaftState on every pass,
// even with no updates, so a long pause means that the workers are stuck.
func (d *delays) pause() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.now().Sub(d.last)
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

// timedLog is a log whose saves are measured.
type timedLog struct {
	raftio.ILogDB
	delays *delays
	// stepped is told of each pass of a step worker: all of them save, if only nothing.
	stepped func(worker uint64)
}

func (l timedLog) SaveRaftState(updates []raftpb.Update, worker uint64) error {
	if invariant.On {
		l.checkUpdates(updates)
	}
	l.stepped(worker)
	l.delays.begin(worker)
	defer l.delays.end(worker)
	if isOrdinary(updates) {
		defer l.delays.noteOrdinary(l.delays.now())
	}
	return l.ILogDB.SaveRaftState(updates, worker)
}
