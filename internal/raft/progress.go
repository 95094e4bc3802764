package raft

import (
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/raft/core"
)

// The types of package core that describe a replica's progress.
type (
	// Progress tells how a replica gets on with its log, and how its followers do.
	Progress = core.Progress
	// Follower is what a leader knows of another member.
	Follower = core.Follower
	// SnapshotProgress describes the transfer of a snapshot.
	SnapshotProgress = core.SnapshotProgress
)

// sending is a snapshot on its way to a follower.
type sending struct {
	began      time.Time
	totalBytes uint64
	sentBytes  atomic.Uint64
}

// Progress describes the replica and, if it leads, its followers. It does no I/O. A replica that has
// stopped has the zero Progress.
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

// beginSending publishes the transfer of a snapshot until end is called.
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

// roomInterval is the time between two looks at the free space, while there are backlogs.
const roomInterval = 500 * time.Millisecond

// backlogRoom bounds what all logs of a host keep for followers that are catching up: no more than remains
// free on the disk beyond its reserve. They thus take at most half of the space that was left.
type backlogRoom struct {
	cramped  atomic.Bool
	looking  atomic.Bool
	lookedAt time.Time
}

// noteBacklogs is called at each tick. It asks the disk on another goroutine, since the disk may hang.
func (h *Host) noteBacklogs(bytes uint64, now time.Time) {
	r := &h.room
	if bytes == 0 {
		r.cramped.Store(false)
		return
	}
	if now.Sub(r.lookedAt) < roomInterval || r.looking.Swap(true) {
		return
	}
	r.lookedAt = now
	h.workers.Go(func() {
		defer r.looking.Store(false)
		_, available, err := fsys.Space(h.o.Dir)
		r.cramped.Store(err == nil && bytes+h.o.ReserveBytes > uint64(available))
	})
}
