package core

import (
	"slices"
	"sort"
	"time"

	"github.com/arionkv/arion/internal/raft/proto"
)

// A follower that receives a snapshot needs all log entries after it; otherwise it would need another
// snapshot as soon as it had installed the first. A leader therefore postpones log truncation while a
// follower is catching up. The entries retained for that follower are called its backlog.

const (
	// A backlog may grow to minBacklogBytes plus backlogPerSnapshotByte times the size of the follower's
	// snapshot. If the snapshot is transferred faster than new writes arrive, the backlog stays smaller than
	// the snapshot. The factor allows for concurrent transfers that share the rate limit, and for the
	// installation time.
	minBacklogBytes        = 1 << 30
	backlogPerSnapshotByte = 4
	// backlogSilence is how long a backlog is retained for an unresponsive follower.
	backlogSilence = 10 * time.Second
	// maxSnapshotFailures is the number of consecutive failed transfers after which the problem is reported in
	// Follower.Obstacle.
	maxSnapshotFailures = 3
)

type backlogs struct {
	// deferred is the last truncation if followers' backlogs prevent its completion, and nil otherwise.
	deferred *Truncation
	// appliedBytes is the total size of all entries applied since startup. marks records its value at each
	// truncation.
	appliedBytes uint64
	marks        []mark
}

type mark struct{ index, appliedBytes uint64 }

// backlog tracks the log entries that a leader retains for one follower.
type backlog struct {
	// needs is the index after which the follower needs all entries, or 0 if it is not catching up.
	needs uint64
	// sending is set from the time that a snapshot is offered until the transfer ends.
	sending       bool
	snapshotBytes uint64
	failures      int
	// obstacle is the reason why the follower cannot catch up, or empty.
	obstacle string
}

// BacklogBytes returns the approximate size of the log entries that are retained for followers that are
// catching up.
func (c *Core) BacklogBytes() uint64 {
	if c.deferred == nil {
		return 0
	}
	return c.bytesAfter(c.log.base.index)
}

// bytesAfter estimates the size of the applied entries after index. It counts from the last truncation point
// at or before index.
func (c *Core) bytesAfter(index uint64) uint64 {
	if i := c.marksUpTo(index); i > 0 {
		return c.appliedBytes - c.marks[i-1].appliedBytes
	}
	return c.appliedBytes
}

func (c *Core) marksUpTo(index uint64) int {
	return sort.Search(len(c.marks), func(i int) bool { return c.marks[i].index > index })
}

// truncate performs the truncation t, but only up to the index limit. The removal of later entries is deferred.
func (c *Core) truncate(t *Truncation, limit uint64) {
	if c.deferred = nil; limit < t.UpTo {
		c.deferred = t
	}
	c.snapshotIndex = t.Snapshot.Index
	c.log.compact(limit)
	c.marks = slices.Delete(c.marks, 0, max(c.marksUpTo(limit)-1, 0))
	c.save(Save{Truncation: &Truncation{Snapshot: t.Snapshot, UpTo: limit}})
}

// truncateDeferred completes a deferred truncation once no follower needs the entries any more.
func (c *Core) truncateDeferred() {
	if t := c.deferred; t != nil && c.truncationLimit(t.UpTo) == t.UpTo {
		c.truncate(t, t.UpTo)
	}
}

// truncationLimit returns the index up to which the log may be truncated. This is upTo, or a lower index if
// followers that are catching up still need the entries. It stops retaining entries for a follower when that has
// become too expensive.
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

// noteAcknowledged stops retaining the log entries that a follower has acknowledged. Once the follower reaches
// the last truncation point, no entries are retained for it any more.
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

// SnapshotBegun notifies the core that the caller has started to send a snapshot with the given log index and
// size. The argument m is the message with which the core requested the transfer.
func (c *Core) SnapshotBegun(m *proto.Message, index, bytes uint64) {
	if p := c.peer(m.To); p != nil && c.leads() && m.Term == c.state.Term {
		p.needs, p.snapshotBytes = index, bytes
	}
}

// SnapshotLacksRoom notifies the core that a follower has rejected a snapshot because the follower's disk is
// full. The argument m is the message with which the core requested the transfer. The caller must still call
// SnapshotSent.
func (c *Core) SnapshotLacksRoom(m *proto.Message) {
	if p := c.peer(m.To); p != nil && c.leads() && m.Term == c.state.Term {
		p.snapshotEnded(false) // no need to retain entries for the follower in the meantime
		p.failures, p.obstacle = 0, obstacleNoRoom
	}
}

// snapshotEnded records the outcome of a snapshot transfer.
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
