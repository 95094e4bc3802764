package core

import "github.com/arionkv/arion/internal/raft/proto"

// No request waits for a follower to learn the commit index, so a leader delays commit notifications until
// ReleaseCommits. This halves the messages for a single put, and lets a follower apply several small entries
// at once. To raft, the effect is the same as if the acknowledgements had arrived later. Heartbeats always
// carry the commit index.

// maxQuietBytes is the size of the largest command that is sent without an updated commit index. Larger
// commands gain little from being applied in batches, and would occupy the follower's memory.
const maxQuietBytes = 16 << 10

// holdCommit delays m if it is an empty append that only carries a new commit index, and reports whether it
// did. While such a message is delayed, holdCommit also rewrites small appends to carry the previous commit
// index.
func (c *Core) holdCommit(m *proto.Message) bool {
	p := c.peer(m.To)
	if p == nil {
		return false
	}
	awaited := p.told < c.announced && m.Commit >= c.announced
	switch {
	case len(m.Entries) == 0 && c.acknowledged && !awaited:
		p.held, c.out.HoldsCommit = *m, true
		return true
	case c.mayOmitCommit(p, m):
		m.Commit = p.told
	default:
		p.told, p.held = m.Commit, proto.Message{}
	}
	return false
}

// mayOmitCommit reports whether the append message m may repeat the commit index that follower p last received,
// instead of carrying the current commit index. This is allowed only if the older index covers every membership
// change in the log, because a follower that receives a change must know that the previous change is committed.
func (c *Core) mayOmitCommit(p *peer, m *proto.Message) bool {
	small := len(m.Entries) == 1 && len(m.Entries[0].Cmd) <= maxQuietBytes
	toldLater := p.holds() && min(p.held.Commit, p.held.Index) == m.Commit
	return small && toldLater && p.told >= max(c.termStart, c.announced)
}

func (p *peer) holds() bool { return p.held.Kind == proto.MsgAppend }

// ReleaseCommits sends the commit notifications that holdCommit has delayed.
func (c *Core) ReleaseCommits() {
	for i := range c.peers {
		if p := &c.peers[i]; p.holds() {
			c.send(p.held)
			p.told, p.held = p.held.Commit, proto.Message{}
		}
	}
}

// Announce immediately sends the current commit index to the followers.
func (c *Core) Announce() {
	c.announced = max(c.announced, c.state.Commit)
	c.ReleaseCommits()
}
