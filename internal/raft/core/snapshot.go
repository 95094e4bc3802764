package core

import (
	"errors"

	"go.etcd.io/raft/v3"

	"github.com/arionkv/arion/internal/raft/proto"
)

const (
	// maxLogBytes is about what a log grows to before it is truncated, however few entries it has.
	// maxKeptBytes of it stay.
	maxLogBytes  = 64 << 20
	maxKeptBytes = maxLogBytes / 4
)

// ErrNotNeeded means that a replica has no use for a snapshot.
var ErrNotNeeded = errors.New("the replica does not need this snapshot")

type snapshots struct {
	// snapshotIndex is that of the latest snapshot in the log.
	snapshotIndex uint64
	// newEntries and newBytes have been applied since the last truncation began.
	newEntries, newBytes uint64
	// syncing is the truncation that waits for Synced, or nil.
	syncing *Truncation
	// dropAll is set by Truncate, and droppingAll while syncing serves that call.
	dropAll, droppingAll bool

	// arriving is the snapshot that Restore has offered to the library, and restoring its token.
	arriving  *proto.Snapshot
	restoring any
}

// FirstIndex returns the index of the oldest entry that a follower can be sent.
func (c *Core) FirstIndex() uint64 { return c.log.base.index + 1 }

func (c *Core) count(entries, bytes uint64) {
	c.newEntries += entries
	c.newBytes += bytes
	c.appliedBytes += entries*entryOverhead + bytes
}

// Truncate drops all entries that are applied, once the state machine is durable.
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
	c.syncing = &Truncation{Snapshot: c.applied, UpTo: c.applied.Index - min(keep, c.applied.Index)}
	c.marks = append(c.marks, mark{c.applied.Index, c.appliedBytes})
	c.droppingAll, c.dropAll = c.dropAll, false
	c.newEntries, c.newBytes, c.out.Sync = 0, 0, true
}

// Synced tells whether the state machine has become durable. If not, the log is truncated next time.
func (c *Core) Synced(durable bool) {
	t := c.syncing
	c.syncing = nil
	if durable && t.Snapshot.Index >= max(c.snapshotIndex, 1) {
		limit := t.UpTo
		if !c.droppingAll {
			limit = c.truncationLimit(limit)
		}
		c.truncate(t, limit)
	}
	c.truncateIfDue()
}

// offerSnapshot asks for a snapshot of index or later to be sent.
func (c *Core) offerSnapshot(m proto.Message, index uint64) {
	if p := c.peer(m.To); p != nil {
		p.needs, p.sending = index, true
		e, _ := c.envelope(m)
		c.out.Snapshots = append(c.out.Snapshots, e)
	}
}

// SnapshotSent tells whether the snapshot that m asked for has been installed by its receiver.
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

// WantsSnapshot returns nil if the data of the snapshot that m announces is worth receiving.
// A replica that has the entries already replies so: the leader may have missed its earlier reply, and would
// offer one snapshot after the other.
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

// offer shows a snapshot to the library.
func (c *Core) offer(from proto.Target, m *proto.Message, s proto.Snapshot) {
	c.noteSender(from, m)
	c.wake()
	offer := toLibrary(m)
	offer.Snapshot = toLibrarySnapshot(s)
	_ = c.node.Step(offer) // it never refuses this type
	c.followed(m)
	c.advance()
}

// Restore tells that the data of a snapshot is staged in the state machine. token is answered with nil
// once it is installed, or with an error if it never will be. The snapshot is first recorded in the
// log, so the staged data must outlast a crash.
func (c *Core) Restore(now Conditions, from proto.Target, m *proto.Message, s proto.Snapshot, token any) {
	if err := c.WantsSnapshot(now, from, m, s); err != nil {
		c.answer(token, 0, err)
		return
	}
	s.Received = true
	c.arriving, c.restoring = &s, token
	c.offer(from, m, s)
	if c.arriving != nil { // the log has turned out to contain the snapshot's last entry
		c.arriving, c.restoring = nil, nil
		c.answer(token, 0, ErrNotNeeded)
	}
}

// accept replaces the log by the arriving snapshot, and returns it for the Save that follows.
func (c *Core) accept() proto.Snapshot {
	s := *c.arriving
	c.arriving, c.snapshotIndex, c.deferred = nil, s.Index, nil
	c.abandonProposals()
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
