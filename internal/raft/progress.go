package raft

import (
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/raft/core"
)

// Aliases of the types from package core that describe a replica's progress.
type (
	// Progress describes the log positions of a replica and of its followers.
	Progress = core.Progress
	// Follower is a leader's view of another member.
	Follower = core.Follower
	// SnapshotProgress describes the transfer of a snapshot.
	SnapshotProgress = core.SnapshotProgress
)

// sending tracks a snapshot that is being sent to a follower.
type sending struct {
	began      time.Time
	totalBytes uint64
	sentBytes  atomic.Uint64
}

// Progress returns the replication progress of the replica and, if it is the leader, of its followers. It
// does no I/O. It returns the zero value if the replica has stopped.
func (g *Group) Progress() Progress {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.stopped {
		return Progress{}
	}
	now := g.host.o.Env.Now()
	p := g.core.Progress(now)
	for _, f := range p.Followers {
		if s := g.sending[f.ReplicaID]; s != nil && f.Snapshot != nil {
			*f.Snapshot = SnapshotProgress{SentBytes: min(s.sentBytes.Load(), s.totalBytes), TotalBytes: s.totalBytes, Elapsed: now.Sub(s.began)}
		}
	}
	return p
}

// beginSending makes a snapshot transfer visible in Progress until end is called.
func (g *Group) beginSending(e *core.Envelope, state checkpoint) (_ *sending, end func()) {
	s := &sending{began: g.host.o.Env.Now(), totalBytes: state.Size()}
	g.do(func(c *core.Core) {
		if g.sending == nil {
			g.sending = map[uint64]*sending{}
		}
		g.sending[e.To] = s
		c.SnapshotBegun(&e.Message, state.snapshot.Index, s.totalBytes)
	})
	return s, func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		if g.sending[e.To] == s {
			delete(g.sending, e.To)
		}
	}
}

// roomInterval is the interval between checks of free disk space while logs are retained for lagging
// followers.
const roomInterval = 500 * time.Millisecond

// backlogRoom limits the disk space that a host uses to retain log entries for followers that are catching up.
// The retained entries must not be larger than the remaining free space, excluding the disk's reserve. They
// therefore use at most half of the space that would be free without them.
type backlogRoom struct {
	cramped   atomic.Bool
	looking   atomic.Bool
	checkedAt time.Time
}

// noteBacklogs is called at each tick with the total size of the retained entries, and updates room.cramped.
// It checks the free space on another goroutine, because the disk may hang.
func (h *Host) noteBacklogs(bytes uint64, now time.Time) {
	r := &h.room
	if bytes == 0 {
		r.cramped.Store(false)
		return
	}
	if now.Sub(r.checkedAt) < roomInterval || r.looking.Swap(true) {
		return
	}
	r.checkedAt = now
	h.workers.Go(func() {
		defer r.looking.Store(false)
		_, available, err := fsys.Space(h.o.Dir)
		r.cramped.Store(err == nil && bytes+h.o.ReserveBytes > uint64(available))
	})
}
