package core

import (
	"slices"
	"sort"
	"time"

	"github.com/arionkv/arion/internal/raft/proto"
)

// A follower that takes a snapshot needs all entries after it, or it would need the next snapshot as soon as
// it had this one. So a leader puts off truncations for a follower that is catching up. What the log keeps
// for it is its backlog.

const (
	// A backlog may grow to minBacklogBytes plus backlogPerSnapshotByte times the follower's snapshot. If the
	// snapshot travels faster than the writes arrive, the backlog stays below the snapshot's size. The factor
	// allows for transfers that share the rate limit, and for the time that installing takes.
	minBacklogBytes        = 1 << 30
	backlogPerSnapshotByte = 4
	// backlogSilence is how long a backlog is kept for a follower that does not reply.
	backlogSilence = 10 * time.Second
	// maxSnapshotFailures in a row are reported as an obstacle.
	maxSnapshotFailures = 3
)

type backlogs struct {
	// deferred is the last truncation while followers hold a part of it back, or nil.
	deferred *Truncation
	// appliedBytes is the weight of all entries that have been applied since the start, and marks has
	// its value at each truncation.
	appliedBytes uint64
	marks        []mark
}

type mark struct{ index, appliedBytes uint64 }

// backlog is what a leader keeps for one follower.
type backlog struct {
	// needs is the index after which it needs the log, or 0 if it is not catching up.
	needs uint64
	// sending is set from the offer of a snapshot until its transfer ends.
	sending       bool
	snapshotBytes uint64
	failures      int
	// obstacle is why it cannot catch up, or empty.
	obstacle string
}

// BacklogBytes returns about how much the log holds because followers are catching up.
func (c *Core) BacklogBytes() uint64 {
	if c.deferred == nil {
		return 0
	}
	return c.bytesAfter(c.log.base.index)
}

// bytesAfter returns the weight of the applied entries after index, counted from the truncation before it.
func (c *Core) bytesAfter(index uint64) uint64 {
	if i := c.marksUpTo(index); i > 0 {
		return c.appliedBytes - c.marks[i-1].appliedBytes
	}
	return c.appliedBytes
}

func (c *Core) marksUpTo(index uint64) int {
	return sort.Search(len(c.marks), func(i int) bool { return c.marks[i].index > index })
}

// truncate carries out t as far as the log up to limit, and defers the rest.
func (c *Core) truncate(t *Truncation, limit uint64) {
	if c.deferred = nil; limit < t.UpTo {
		c.deferred = t
	}
	c.snapshotIndex = t.Snapshot.Index
	c.log.compact(limit)
	c.marks = slices.Delete(c.marks, 0, max(c.marksUpTo(limit)-1, 0))
	c.save(Save{Truncation: &Truncation{Snapshot: t.Snapshot, UpTo: limit}})
}

// truncateDeferred completes the last truncation once no follower holds it back.
func (c *Core) truncateDeferred() {
	if t := c.deferred; t != nil && c.truncationLimit(t.UpTo) == t.UpTo {
		c.truncate(t, t.UpTo)
	}
}

// truncationLimit lowers upTo for followers that are catching up, and gives up the backlogs that cost too much.
func (c *Core) truncationLimit(upTo uint64) uint64 {
	limit := upTo
	for i := range c.peers {
		switch p := &c.peers[i]; {
		case p.needs == 0 || p.needs >= upTo:
		case p.needs < c.log.base.index || !p.sending && c.now.Time.Sub(p.heard) > backlogSilence:
			p.needs = 0
		case c.now.Cramped:
			p.needs, p.obstacle = 0, obstacleDisk
		case c.bytesAfter(p.needs) > minBacklogBytes+backlogPerSnapshotByte*p.snapshotBytes:
			p.needs, p.obstacle = 0, obstacleOutgrown
		default:
			limit = min(limit, p.needs)
		}
	}
	return limit
}

// noteAcknowledged moves a follower's backlog on. It has one as long as it is behind the last truncation.
func (c *Core) noteAcknowledged(m *proto.Message) {
	p := c.peer(m.From)
	switch {
	case p == nil || !c.leads():
	case m.Index >= c.snapshotIndex:
		p.needs = 0
	default:
		p.needs = max(p.needs, m.Index)
	}
}

// SnapshotBegun tells the index and the size of the snapshot that is being sent as m has asked.
func (c *Core) SnapshotBegun(m *proto.Message, index, bytes uint64) {
	if p := c.peer(m.To); p != nil && c.leads() && m.Term == c.state.Term {
		p.needs, p.snapshotBytes = index, bytes
	}
}

// SnapshotLacksRoom tells why the receiver has refused the snapshot that m announces. SnapshotSent follows.
func (c *Core) SnapshotLacksRoom(m *proto.Message) {
	if p := c.peer(m.To); p != nil && c.leads() && m.Term == c.state.Term {
		p.snapshotEnded(false) // the log need not keep entries for it meanwhile
		p.failures, p.obstacle = 0, obstacleNoRoom
	}
}

// snapshotEnded notes the outcome of a transfer.
func (b *backlog) snapshotEnded(installed bool) {
	if b.sending = false; installed {
		b.failures = 0
		return
	}
	b.needs = 0
	if b.failures++; b.failures >= maxSnapshotFailures {
		b.obstacle = obstacleSnapshots
	}
}
