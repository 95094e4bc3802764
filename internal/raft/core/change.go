package core

import "github.com/arionkv/arion/internal/raft/proto"

// A replica stops when it hears that its removal is committed, and may then be destroyed. In a group of
// two voters the other one must by then know of the commit for good, or it would wait for a vote that
// never comes. So that one has to commit the removal itself, and tells of it only after a sync.

type changes struct {
	// newest is the last change of members that has entered the log. Only it can be uncommitted, but a
	// later leader may have replaced it.
	newest   proto.Change
	newestAt position
	// unsynced is the index of a change that this leader has committed. Messages that would tell of it
	// wait until syncedAfter Saves are done.
	unsynced, syncedAfter uint64
}

// noteChange looks at an entry that enters the log. Followers hear at once when a change is committed.
func (c *Core) noteChange(e *proto.Entry) {
	if e.Kind != proto.EntryChange {
		return
	}
	c.newest, _ = proto.DecodeChange(e.Cmd) // one that cannot be read stops the replica when it is committed
	c.newestAt, c.announced = position{e.Index, e.Term}, e.Index
}

// syncCommit makes a leader's commit index durable if it has just passed a change of members.
func (c *Core) syncCommit(before uint64) {
	if at := c.newestAt.index; c.leads() && before < at && at <= c.state.Commit {
		c.unsynced, c.syncedAfter = at, c.saveSynced()
	}
}

// saveSynced syncs the present state, and returns how many Saves must be done until it is durable.
func (c *Core) saveSynced() uint64 {
	c.save(Save{Update: proto.Update{Sync: true}})
	return c.saveCount + uint64(len(c.saves))
}

// tellsTooEarly reports whether m would tell of a change whose commit a crash could still make this replica forget.
func (c *Core) tellsTooEarly(m *proto.Message) bool {
	return c.saveCount < c.syncedAfter && m.Commit >= c.unsynced
}

// leaving reports whether this replica is one of two voters, and has its own removal in its log uncommitted.
func (c *Core) leaving() bool {
	if c.newestAt.index <= c.state.Commit || c.newest.Kind != proto.Remove || c.newest.ReplicaID != c.cfg.ReplicaID || len(c.members.Voting) != 2 {
		return false
	}
	term, err := c.log.Term(c.newestAt.index)
	_, accepted := c.members.With(c.newestAt.index, c.newest)
	return err == nil && term == c.newestAt.term && accepted
}

// handsOverFor reports whether m is the acknowledgement that would let a leader that is leaving commit its
// removal. The leader then drops it, and orders the sender to take over. It accepts no proposal
// meanwhile, so no acknowledgement of less than its whole log can commit the removal.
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
