package core

import "github.com/arionkv/arion/internal/raft/proto"

// Nobody waits for a follower to hear of a commit, so a leader keeps the news back until ReleaseCommits. A lone put
// then takes half as many messages, and a follower applies several small entries in one step. To raft, this is as if
// the acknowledgements had arrived later. Heartbeats carry the commit index regardless.

// maxQuietBytes is the largest command that travels without news of a commit. Larger commands gain little from being
// applied together, and would take up the follower's memory.
const maxQuietBytes = 16 << 10

// holdCommit reports whether it has kept back an append that only tells of a commit. While it keeps one back, it also
// takes the news out of small appends.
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
	case c.travelsQuietly(p, m):
		m.Commit = p.told
	default:
		p.told, p.held = m.Commit, proto.Message{}
	}
	return false
}

// travelsQuietly reports whether an append may repeat the commit index that its receiver was last told. That index must
// cover every change of members in the log: a follower that has a change has to know that the one before is committed.
func (c *Core) travelsQuietly(p *peer, m *proto.Message) bool {
	small := len(m.Entries) == 1 && len(m.Entries[0].Cmd) <= maxQuietBytes
	toldLater := p.holds() && min(p.held.Commit, p.held.Index) == m.Commit
	return small && toldLater && p.told >= max(c.termStart, c.announced)
}

func (p *peer) holds() bool { return p.held.Kind == proto.MsgAppend }

// ReleaseCommits sends the appends that holdCommit has kept back.
func (c *Core) ReleaseCommits() {
	for i := range c.peers {
		if p := &c.peers[i]; p.holds() {
			c.send(p.held)
			p.told, p.held = p.held.Commit, proto.Message{}
		}
	}
}

// Announce makes followers hear without delay of all that is committed now.
func (c *Core) Announce() {
	c.announced = max(c.announced, c.state.Commit)
	c.ReleaseCommits()
}
