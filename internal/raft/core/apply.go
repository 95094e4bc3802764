package core

import (
	"fmt"
	"maps"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/arionkv/arion/internal/raft/proto"
)

type applying struct {
	// applied describes the state machine as of the last call of Applied.
	applied proto.Snapshot
	// steps are committed but not yet applied. The first released of them have been passed to the caller in
	// Effects.Applies.
	steps    []step
	released int
}

// step is an Apply, together with the state changes to make when it completes.
type step struct {
	Apply
	last    position
	members proto.Members
	// dataIndex is the DataIndex of the snapshot to install, if any.
	dataIndex uint64
	// rejected lists the indexes of membership changes that had no effect.
	rejected []uint64
	// saves is the total number of Saves that must have completed before the step is released.
	saves uint64
	// replies are delivered to the raft library once the step has been applied.
	replies []*raftpb.Message
}

// Position describes the state machine as of the last call of Applied.
func (c *Core) Position() proto.Snapshot { return c.applied }

// Committed returns the commit index.
func (c *Core) Committed() uint64 { return c.state.Commit }

// replay scans the log at startup. It records where each term starts, and computes the membership at the
// state machine's position, which may be anywhere between the snapshot and the commit index.
func (c *Core) replay(stored Stored) error {
	c.applied, c.snapshotIndex = stored.Snapshot, stored.Snapshot.Index
	c.applied.DataIndex, c.applied.Received = stored.DataIndex, false
	c.log = &storage{disk: stored.Log}
	c.log.reset(position{stored.Compacted, 0})
	if stored.Compacted == stored.Snapshot.Index {
		c.log.base.term = stored.Snapshot.Term
	}
	err := stored.Log.Scan(stored.Compacted+1, func(e *proto.Entry) error {
		c.log.extend(position{e.Index, e.Term})
		c.noteChange(e)
		c.dateStored(e)
		if e.Index != c.applied.Index+1 || e.Index > c.state.Commit || e.Index > stored.DataIndex && e.Kind == proto.EntryCommand {
			return nil
		}
		c.applied.Index, c.applied.Term = e.Index, e.Term
		c.count(1, uint64(len(e.Cmd)))
		if e.Kind != proto.EntryChange {
			return nil
		}
		change, err := proto.DecodeChange(e.Cmd)
		c.applied.Members, _ = c.applied.Members.With(e.Index, change)
		return err
	})
	switch {
	case err != nil:
		return fmt.Errorf("read the raft log: %w", err)
	case c.log.last != stored.Last || stored.Compacted > stored.Snapshot.Index:
		return fmt.Errorf("the raft log has entries %d to %d, but should have %d to %d", stored.Compacted+1, c.log.last,
			stored.Snapshot.Index+1, stored.Last)
	case c.log.base.index > 0 && c.log.base.term == 0:
		c.log.compact(stored.Compacted + 1) // the term of the entry before the first is not stored
	}
	c.root()
	return nil
}

// root makes the first log entry unavailable for replication if the group started with data that is not in its
// log (see Config.Rooted). A member with an empty log can then catch up only from a snapshot, which includes
// that initial data.
func (c *Core) root() {
	if c.cfg.Rooted && c.log.base.index == 0 && c.applied.Index > 0 {
		c.log.compact(1)
	}
}

// commit accepts committed entries from the raft library. A membership change takes effect in raft
// immediately, regardless of how far the state machine lags behind.
func (c *Core) commit(m *raftpb.Message) {
	s := step{replies: m.Responses}
	s.Commands = make([]proto.Entry, 0, len(m.Entries))
	for _, raw := range m.Entries {
		e := fromLibraryEntry(raw)
		s.last = position{e.Index, e.Term}
		switch {
		case e.Kind == proto.EntryCommand:
			s.Commands = append(s.Commands, e)
		case e.Kind == proto.EntryChange && !c.changeMembers(e):
			s.rejected = append(s.rejected, e.Index)
		}
	}
	if s.members = c.members; s.members.Index >= m.Entries[0].GetIndex() {
		// Once a membership change is visible, the removed member may be destroyed. If this replica then lost the
		// commit index in a crash, it would wait for that member's vote forever, so sync first.
		s.saves = c.saveSynced()
	}
	c.steps = append(c.steps, s)
	c.releaseApplies()
}

// changeMembers applies a committed membership change, and reports whether it took effect.
func (c *Core) changeMembers(e proto.Entry) bool {
	change, err := proto.DecodeChange(e.Cmd)
	if err != nil {
		panic(fmt.Errorf("entry %d: %w", e.Index, err))
	}
	_, wasMember := c.members.TargetOf(change.ReplicaID)
	next, ok := c.members.With(e.Index, change)
	if !ok {
		return false
	}
	c.setMembers(next)
	if wasMember || change.Kind != proto.Remove {
		c.node.ApplyConfChange(toLibraryChange(change))
	}
	return true
}

// setMembers installs a new membership. It also revokes the lease, which was based on promises from a
// majority of the old members.
func (c *Core) setMembers(m proto.Members) {
	ids := slices.AppendSeq(slices.Collect(maps.Keys(m.Voting)), maps.Keys(m.NonVoting))
	slices.Sort(ids)
	var peers []peer
	for _, id := range ids {
		if p := c.peer(id); p != nil {
			peers = append(peers, *p)
		} else if id != c.cfg.ReplicaID {
			target, _ := m.TargetOf(id)
			peers = append(peers, peer{id: id, target: target})
		}
	}
	c.members, c.peers = m, peers
	c.sent = c.confirmed // re-request unconfirmed rounds, which may be waiting for a removed member
	c.revokeLease()
}

// releaseApplies moves the steps that are not waiting for a Save to Effects.Applies.
func (c *Core) releaseApplies() {
	for ; c.released < len(c.steps) && c.steps[c.released].saves <= c.saveCount; c.released++ {
		c.out.Applies = append(c.out.Applies, c.steps[c.released].Apply)
	}
}

// Applied notifies the core that the state machine has completed the oldest outstanding Apply.
func (c *Core) Applied() {
	s := c.steps[0]
	c.steps, c.released = popped(c.steps), c.released-1
	if s.members.Index != c.applied.Members.Index {
		c.out.MembersChanged = true
		c.out.Removed = s.members.Removed[c.cfg.ReplicaID]
	}
	if s.Install != 0 {
		c.applied.DataIndex = s.dataIndex
		c.installed()
	} else {
		c.count(s.last.index-c.applied.Index, 0)
	}
	for _, e := range s.Commands {
		c.applied.DataIndex = e.Index
		c.count(0, uint64(len(e.Cmd)))
	}
	c.applied.Index, c.applied.Term, c.applied.Members = s.last.index, s.last.term, s.members
	for _, m := range s.replies {
		c.deliver(m)
	}
	c.finishProposals(s.rejected)
	c.finishReads()
	c.evict()
	c.truncateIfDue()
	c.advance()
}
