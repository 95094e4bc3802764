package core

import "github.com/arionkv/arion/internal/raft/proto"

// A replica stops when it learns that its removal is committed, and may then be destroyed. In a group of two
// voters, the remaining voter must have durably recorded the commit by then, or it would wait forever for the
// removed replica's vote. The remaining voter must therefore commit the removal itself, and announces the
// commit only after a sync.

type changes struct {
	// newest is the latest membership change appended to the log. It is the only change that can be
	// uncommitted, and a later leader may have overwritten it.
	newest   proto.Change
	newestAt position
	// unsynced is the index of a membership change that this leader has committed. Messages that would reveal
	// the commit are held until syncedAfter Saves have completed.
	unsynced, syncedAfter uint64
}

// noteChange is called for each appended entry, and records it if it is a membership change. Followers are
// notified immediately when such a change commits.
func (c *Core) noteChange(e *proto.Entry) {
	if e.Kind != proto.EntryChange {
		return
	}
	c.newest, _ = proto.DecodeChange(e.Cmd) // an undecodable change stops the replica when it is committed
	c.newestAt, c.announced = position{e.Index, e.Term}, e.Index
}

// syncCommit makes a leader's commit index durable if that index has just advanced past a membership change. The
// argument is the previous commit index.
func (c *Core) syncCommit(before uint64) {
	if at := c.newestAt.index; c.leads() && before < at && at <= c.state.Commit {
		c.unsynced, c.syncedAfter = at, c.saveSynced()
	}
}

// saveSynced requests a sync of the current state, and returns the value that saveCount will have once the
// state is durable.
func (c *Core) saveSynced() uint64 {
	c.save(Save{Update: proto.Update{Sync: true}})
	return c.saveCount + uint64(len(c.saves))
}

// revealsUnsyncedCommit reports whether message m would inform a peer that a membership change is committed
// before this replica has synced the new commit index to disk.
func (c *Core) revealsUnsyncedCommit(m *proto.Message) bool {
	return c.saveCount < c.syncedAfter && m.Commit >= c.unsynced
}

// leaving reports whether this replica is one of two voters, and its log contains its own uncommitted
// removal.
func (c *Core) leaving() bool {
	if c.newestAt.index <= c.state.Commit || c.newest.Kind != proto.Remove || c.newest.ReplicaID != c.cfg.ReplicaID || len(c.members.Voting) != 2 {
		return false
	}
	term, err := c.log.Term(c.newestAt.index)
	_, accepted := c.members.With(c.newestAt.index, c.newest)
	return err == nil && term == c.newestAt.term && accepted
}

// handsOverFor keeps the leader of a two-voter group from committing its own removal. It reports whether message
// m is the acknowledgement that would commit the removal. If so, the message must be dropped, and handsOverFor
// asks the other voter to take over as the leader. A leader that is being removed accepts no further proposals,
// so only an acknowledgement of its entire log can commit the removal.
func (c *Core) handsOverFor(m *proto.Message) bool {
	if m.Kind != proto.MsgAppendReply || !c.leads() || !c.leaving() {
		return false
	}
	if _, votes := c.members.Voting[m.From]; !votes || m.Reject || m.Term != c.state.Term || m.Index < c.log.last {
		return false
	}
	c.barred = max(c.barred, c.state.Term)
	c.revokeLease()
	c.send(proto.Message{Kind: proto.MsgTakeOver, To: m.From, Term: c.state.Term})
	return true
}
