package core

import (
	"errors"

	"go.etcd.io/raft/v3"

	"github.com/arionkv/arion/internal/raft/proto"
)

const (
	// maxLogBytes is the approximate size at which a log is truncated, regardless of the number of entries. The
	// truncation retains at most maxKeptBytes.
	maxLogBytes  = 64 << 20
	maxKeptBytes = maxLogBytes / 4
)

// ErrNotNeeded means that a replica does not need the offered snapshot.
var ErrNotNeeded = errors.New("the replica does not need this snapshot")

type snapshots struct {
	// snapshotIndex is the index of the latest snapshot recorded in the log.
	snapshotIndex uint64
	// newEntries and newBytes count the entries and bytes applied since the last truncation started.
	newEntries, newBytes uint64
	// syncing is the truncation that is waiting for Synced, or nil.
	syncing *Truncation
	// dropAll is set by Truncate. droppingAll is set while the truncation in syncing is the one that Truncate
	// requested.
	dropAll, droppingAll bool

	// arriving is the snapshot that Restore has offered to the library, and restoring is the token of that
	// Restore call.
	arriving  *proto.Snapshot
	restoring any
}

// FirstIndex returns the index of the oldest entry that can still be sent to a follower.
func (c *Core) FirstIndex() uint64 { return c.log.base.index + 1 }

func (c *Core) count(entries, bytes uint64) {
	c.newEntries += entries
	c.newBytes += bytes
	c.appliedBytes += entries*entryOverhead + bytes
}

// Truncate requests the removal of all applied entries from the log. They are removed once the state machine
// is durable.
func (c *Core) Truncate() {
	c.dropAll = true
	c.truncateIfDue()
}

func (c *Core) truncateIfDue() {
	long := c.newBytes >= maxLogBytes || c.cfg.SnapshotEntries > 0 && c.newEntries >= c.cfg.SnapshotEntries
	if c.syncing != nil || !long && !c.dropAll {
		return
	}
	keep := min(c.cfg.KeepEntries, c.newEntries*maxKeptBytes/max(c.newBytes, 1))
	if c.dropAll {
		keep = 0
	}
	c.beginTruncation(max(c.applied.Index-min(keep, c.applied.Index), c.aged))
	c.droppingAll, c.dropAll = c.dropAll, false
	c.newEntries, c.newBytes = 0, 0
}

// beginTruncation asks for a sync of the state machine, after which the entries up to the given index are removed.
func (c *Core) beginTruncation(upTo uint64) {
	c.syncing = &Truncation{Snapshot: c.applied, UpTo: upTo}
	c.marks = append(c.marks, mark{c.applied.Index, c.appliedBytes})
	c.droppingAll, c.out.Sync = false, true
}

// Synced notifies the core whether the state machine was made durable. If it was not, the log is left for the
// next truncation.
func (c *Core) Synced(durable bool) {
	t := c.syncing
	c.syncing = nil
	if durable && t.Snapshot.Index >= max(c.snapshotIndex, 1) {
		limit := t.UpTo
		if !c.droppingAll {
			limit = c.truncationLimit(limit)
		}
		c.truncate(t, limit)
		c.forgetSpans(t.UpTo)
	}
	c.truncateIfDue()
}

// offerSnapshot asks the caller to send a snapshot at index or later.
func (c *Core) offerSnapshot(m proto.Message, index uint64) {
	if p := c.peer(m.To); p != nil {
		p.needs, p.sending = index, true
		e, _ := c.envelope(m)
		c.out.Snapshots = append(c.out.Snapshots, e)
	}
}

// SnapshotSent notifies the core that a snapshot transfer has ended, and whether the follower has installed the
// snapshot. The argument m is the message with which the core requested the transfer.
func (c *Core) SnapshotSent(m *proto.Message, installed bool) {
	p := c.peer(m.To)
	if p == nil || !c.leads() || m.Term != c.state.Term {
		return
	}
	status := raft.SnapshotFinish
	if p.snapshotEnded(installed); !installed {
		status = raft.SnapshotFailure
	}
	c.node.ReportSnapshot(m.To, status)
	c.advance()
}

// WantsSnapshot returns nil if the replica should receive the snapshot that m announces. If the replica
// already has the entries, it acknowledges them instead: the leader may have missed the earlier
// acknowledgement, and would otherwise keep offering snapshots.
func (c *Core) WantsSnapshot(now Conditions, from proto.Target, m *proto.Message, s proto.Snapshot) error {
	c.now = now
	if err := c.validateSnapshot(m, s); err != nil {
		return err
	}
	switch {
	case m.Term < c.state.Term:
	case s.Index <= c.state.Commit:
		c.offer(from, m, s)
	case c.restoring == nil:
		return nil
	}
	return ErrNotNeeded
}

// offer passes a snapshot message to the raft library.
func (c *Core) offer(from proto.Target, m *proto.Message, s proto.Snapshot) {
	c.noteSender(from, m)
	c.wake()
	offer := toLibrary(m)
	offer.Snapshot = toLibrarySnapshot(s)
	_ = c.node.Step(offer) // never fails for this message type
	c.followed(m)
	c.advance()
}

// Restore notifies the core that a snapshot's data has been staged in the state machine. The core emits an
// Answer with the given token once the snapshot is installed, or an Answer with an error if it never will be.
// The snapshot is recorded in the log before it is installed, so the staged data must survive a crash.
func (c *Core) Restore(now Conditions, from proto.Target, m *proto.Message, s proto.Snapshot, token any) {
	if err := c.WantsSnapshot(now, from, m, s); err != nil {
		c.answer(token, 0, err)
		return
	}
	s.Received = true
	c.arriving, c.restoring = &s, token
	c.offer(from, m, s)
	if c.arriving != nil { // the log already contains the snapshot's last entry
		c.arriving, c.restoring = nil, nil
		c.answer(token, 0, ErrNotNeeded)
	}
}

// accept replaces the log with the arriving snapshot, and returns the snapshot for the next Save.
func (c *Core) accept() proto.Snapshot {
	s := *c.arriving
	c.arriving, c.snapshotIndex, c.deferred = nil, s.Index, nil
	c.abandonProposals()
	c.spans, c.dated = nil, s.Index
	c.log.reset(position{s.Index, s.Term})
	c.setMembers(s.Members)
	c.steps = append(c.steps, step{
		Apply: Apply{Install: s.Index}, last: position{s.Index, s.Term}, members: s.Members, dataIndex: s.DataIndex,
		saves: c.saveCount + uint64(len(c.saves)) + 1,
	})
	return s
}

func (c *Core) installed() {
	c.answer(c.restoring, 0, nil)
	c.restoring, c.newEntries, c.newBytes = nil, 0, 0
}
