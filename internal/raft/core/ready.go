package core

import (
	"math"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/arionkv/arion/internal/invariant"
	"github.com/arionkv/arion/internal/raft/proto"
)

// pendingSave is a Save that has been emitted but not yet confirmed, together with the messages that wait for
// it.
type pendingSave struct {
	first    uint64 // index of the Save's first entry, or 0
	messages []*raftpb.Message
	// addressed holds messages whose destination is already resolved, because the receiver may have left the
	// group by the time they are sent.
	addressed []Envelope
}

// advance converts all pending output of the raft library to effects.
func (c *Core) advance() {
	for c.node.HasReady() {
		ready := c.node.Ready()
		c.observe(&ready)
		// Process saves first, because messages may have to wait for them. Process membership changes last, so
		// that a removed member is still notified of its removal.
		for _, m := range ready.Messages {
			if m.GetTo() == raft.LocalAppendThread {
				c.store(m)
			}
		}
		for _, m := range ready.Messages {
			switch {
			case raft.IsLocalMsgTarget(m.GetTo()):
			case m.GetType() == raftpb.MsgVote:
				// A candidate that lost its term in a crash could win the same term twice.
				c.afterSaves(m)
			default:
				c.deliver(m)
			}
		}
		for _, m := range ready.Messages {
			if m.GetTo() == raft.LocalApplyThread {
				c.commit(m)
			}
		}
		c.confirmReads(ready.ReadStates)
		c.askForReads()
	}
	c.acknowledged = false
}

// observe handles a change of leader or term. It does not update c.state; store does that.
func (c *Core) observe(ready *raft.Ready) {
	newTerm := ready.HardState != nil && ready.GetTerm() != c.state.Term
	newLeader := ready.SoftState != nil && ready.Lead != c.leader
	if !newTerm && !newLeader {
		return
	}
	if newLeader {
		c.leader = ready.Lead
	}
	c.out.LeaderChanged = true
	c.revokeLease()
	c.failReads(ErrNotLeader)
	c.wake()
	c.resetTimeout()
	c.termStart, c.asked = math.MaxUint64, 0
	for i := range c.peers {
		p := &c.peers[i]
		*p = peer{id: p.id, target: p.target, heard: p.heard, unfit: p.unfit, space: p.space}
	}
	c.led = 0
	if c.leads() {
		c.silence = 0
		c.termStart = ready.Entries[len(ready.Entries)-1].GetIndex()
		c.lastChange = c.termStart
	}
}

// store converts the raft library's request to append to the log into a Save effect. If only the commit index
// has changed, no Save is emitted. The new commit index is then written with the next Save or at the next tick.
func (c *Core) store(m *raftpb.Message) {
	before := c.state
	if m.Term != nil {
		c.state = proto.State{Term: m.GetTerm(), Vote: m.GetVote(), Commit: m.GetCommit()}
	}
	s := Save{Update: proto.Update{EntriesToSave: fromLibraryEntries(m.Entries)}}
	if invariant.On {
		checkSave(c.cfg, before, c.state, s.EntriesToSave)
	}
	if m.Snapshot != nil {
		s.Snapshot = c.accept()
	}
	if len(m.Entries) > 0 {
		c.log.append(m.Entries)
		for i := range s.EntriesToSave {
			c.noteChange(&s.EntriesToSave[i])
		}
	}
	if len(m.Entries) > 0 || m.Snapshot != nil || c.state.Term != before.Term || c.state.Vote != before.Vote {
		c.save(s)
	}
	c.afterSaves(m.Responses...)
	c.syncCommit(before.Commit)
}

// checkSave asserts that a log write satisfies raft's invariants. It checks the change from the previous raft
// state to the new state, and the entries that are being saved.
func checkSave(cfg Config, before, now proto.State, entries []proto.Entry) {
	check := func(holds bool, what string) {
		if !holds {
			invariant.Check(false, "replica %d of group %x %s: saved %+v, then %+v", cfg.ReplicaID, cfg.ShardID, what, before, now)
		}
	}
	check(now.Term >= before.Term, "goes back to an earlier term")
	check(now.Term > before.Term || before.Vote == 0 || now.Vote == before.Vote, "changes its vote within a term")
	check(now.Commit >= before.Commit, "decreases its commit index")
	for i, e := range entries {
		check(e.Index > before.Commit, "overwrites a committed entry")
		check(e.Term <= now.Term, "saves an entry of a future term")
		check(i == 0 || e.Index == entries[i-1].Index+1 && e.Term >= entries[i-1].Term, "saves entries out of order")
	}
}

// save emits s together with the current raft state.
func (c *Core) save(s Save) {
	s.ShardID, s.ReplicaID, s.State = c.cfg.ShardID, c.cfg.ReplicaID, c.state
	var pending pendingSave
	if len(s.EntriesToSave) > 0 {
		pending.first = s.EntriesToSave[0].Index
	}
	c.saves, c.savedCommit = append(c.saves, pending), c.state.Commit
	c.out.Saves = append(c.out.Saves, s)
}

// afterSaves delivers messages once all outstanding Saves have completed.
func (c *Core) afterSaves(messages ...*raftpb.Message) {
	if len(c.saves) == 0 {
		for _, m := range messages {
			c.deliver(m)
		}
		return
	}
	last := &c.saves[len(c.saves)-1]
	if last.messages == nil {
		last.messages = messages // the library no longer uses the slice
	} else {
		last.messages = append(last.messages, messages...)
	}
}

// Saved notifies the core that the oldest outstanding Save has been written to the log.
func (c *Core) Saved() {
	messages := c.saves[0].messages
	c.out.Messages = append(c.out.Messages, c.saves[0].addressed...)
	c.saves = popped(c.saves)
	c.saveCount++
	c.now.Stalled, c.acknowledged = false, true
	for _, m := range messages {
		c.deliver(m)
	}
	c.releaseApplies()
	c.evict()
	c.advance()
}

// popped removes the first element of a queue. If the queue becomes empty, its remaining capacity is kept for
// reuse.
func popped[T any](queue []T) []T {
	clear(queue[:1])
	if len(queue) == 1 {
		return queue[:0]
	}
	return queue[1:]
}

// evict drops cached entries to keep the memory use within its limit.
func (c *Core) evict() { c.log.evict(c.applied.Index, c.firstUnsaved(), c.cfg.MaxUnapplied) }

// firstUnsaved returns the lowest index of the entries that are not yet saved, or math.MaxUint64 if there are
// none.
func (c *Core) firstUnsaved() uint64 {
	unsaved := uint64(math.MaxUint64)
	for _, s := range c.saves {
		if s.first != 0 {
			unsaved = min(unsaved, s.first)
		}
	}
	return unsaved
}

// deliver routes a message from the raft library either to a peer or back into the library.
func (c *Core) deliver(m *raftpb.Message) {
	if m.GetTo() == c.cfg.ReplicaID {
		_ = c.node.Step(m) // fails only for the self-addressed replies of a removed replica
		return
	}
	switch out := fromLibrary(m); {
	case out.Kind == proto.MsgSnapshot:
		c.offerSnapshot(out, m.Snapshot.Metadata.GetIndex())
	case out.Kind == proto.MsgAppend && c.holdCommit(&out):
	case out.Kind == proto.MsgHeartbeatReply && !c.follows():
	case out.Kind == proto.MsgHeartbeat && !c.leads():
	default:
		c.send(out)
	}
}
