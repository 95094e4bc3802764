package core

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/arionkv/arion/internal/raft/proto"
)

// The library would start elections by its own ticks, after a time that it draws from the system's
// random source. It gets no ticks unless it leads. The timeouts are kept here instead, where they follow
// from a seed, and where the promise behind the lease can hold them back.

const (
	// standBack is how many election timeouts an unfit replica leaves to the others before it campaigns.
	standBack = 6
	// foundingTerm is that of the entries which name the founding members.
	foundingTerm = 1
	// maxHeartbeatInterval bounds what a follower adapts its timeout to.
	maxHeartbeatInterval = 10 * time.Second
)

type elections struct {
	random *rand.Rand
	// silence counts the ticks since a leader was last heard, and timeout those until the next campaign.
	silence, timeout int
	// patience is the shortest timeout: ElectionTicks, or more under a leader whose heartbeats are too rare for that.
	patience int
	// eager is set on the first member of a new group until it has seen an election.
	eager bool
}

// beginElections starts the timeouts. A new group has no leader that could be alive, so its first member
// campaigns at once, and again whenever another one says that it has started.
func (c *Core) beginElections(stored Stored) {
	c.patience = c.cfg.ElectionTicks
	c.resetTimeout()
	if !stored.New {
		c.promised = stored.Promised
		c.promise() // whatever the former process may have promised
		return
	}
	if _, founder := c.members.Voting[c.cfg.ReplicaID]; !founder {
		return
	}
	first := slices.Min(slices.Collect(maps.Keys(c.members.Voting)))
	if c.eager = first == c.cfg.ReplicaID; c.eager {
		c.campaignEarly()
	} else {
		c.send(proto.Message{Kind: proto.MsgStarted, To: first, Term: foundingTerm})
	}
}

// welcome repeats what a founding member has missed because it started late.
func (c *Core) welcome(id uint64) {
	if !c.leads() {
		c.campaignEarly()
		return
	}
	// The library sends entries again when a follower answers a heartbeat.
	_ = c.node.Step(toLibrary(&proto.Message{Kind: proto.MsgHeartbeatReply, From: id, To: c.cfg.ReplicaID, Term: c.state.Term}))
}

func (c *Core) campaignEarly() {
	if c.eager = c.eager && c.state.Term == foundingTerm; c.eager && c.mayVote() && !c.unfit() {
		_ = c.node.Campaign() // it never fails
	}
}

func (c *Core) resetTimeout() { c.timeout = c.patience + c.random.IntN(c.cfg.ElectionTicks) }

// adaptTo makes the timeout outlast two heartbeats of the leader that has sent m, whatever its settings are.
func (c *Core) adaptTo(m *proto.Message) {
	if patience := max(c.cfg.ElectionTicks, int(2*min(m.HeartbeatInterval(), maxHeartbeatInterval)/c.cfg.Tick)+1); patience != c.patience {
		c.patience = patience
		c.resetTimeout()
	}
}

// tickFollower is the tick of a replica that does not lead.
func (c *Core) tickFollower() {
	c.silence++
	c.timeout--
	c.asleep = c.asleep && c.silence < c.patience
	switch {
	case c.eager:
		c.campaignEarly()
		c.eager = c.eager && c.silence < c.cfg.ElectionTicks
	case c.timeout > 0:
		return
	default:
		c.resetTimeout()
		_ = c.node.ForgetLeader() // it never fails
		if c.mayVote() && !c.now.Stalled && (!c.unfit() || c.silence >= c.standBackTicks()) {
			_ = c.node.Campaign()
		}
	}
	c.advance()
}

// standBackTicks is how long an unfit replica leaves the election to the others. They may need the vote or the
// campaign of a peer with longer timeouts, which the lease that it has stated gives away.
func (c *Core) standBackTicks() int {
	var longer time.Duration
	for i := range c.peers {
		longer = max(longer, c.peers[i].lease-c.ownLease())
	}
	return standBack*c.patience + int(2*min(longer, maxHeartbeatInterval)/c.cfg.Tick)
}

// admits reports whether the replica may take part in the election that m belongs to, if any.
func (c *Core) admits(m *proto.Message) bool {
	switch m.Kind {
	case proto.MsgTakeOver:
		return !c.unfit() && !c.now.NoVotes
	case proto.MsgPreVote, proto.MsgVote:
		// A leader gives up its lease before it hands over, which releases everybody from the promise.
		released := m.Kind == proto.MsgVote && m.Transfer
		if c.now.NoVotes || !released && !c.mayVote() {
			c.out.Withheld++
			return false
		}
		// An unfit candidate with a shorter timeout must not forestall this replica's own campaign.
		if m.Kind == proto.MsgPreVote && m.Unfit && c.silence < c.patience+c.cfg.ElectionTicks {
			return false
		}
		// The library ignores candidates for as long as it knows a leader. The candidate's clock may
		// be up to a tick ahead.
		if c.silence >= c.patience-1 {
			_ = c.node.ForgetLeader()
		}
	}
	return true
}

// followed restarts the timeout after a message of the leader, or a vote for another replica.
func (c *Core) followed(m *proto.Message) {
	switch {
	case m.Term < c.state.Term:
	case m.Kind == proto.MsgHeartbeat:
		c.promiseFormerRelease(m)
		c.promise()
		fallthrough
	case m.Kind == proto.MsgAppend:
		c.adaptTo(m)
		fallthrough
	case m.Kind == proto.MsgSnapshot:
		c.heardLeader()
	case m.Kind == proto.MsgVote && c.node.BasicStatus().GetVote() == m.From:
		c.resetTimeout()
	}
}

func (c *Core) heardLeader() {
	if c.silence > 0 {
		c.resetTimeout()
	}
	c.silence = 0
}

// Transfer begins to hand leadership to another voter. There is no lease in this term afterwards,
// because the order to take over may arrive at any time.
func (c *Core) Transfer(to uint64) error {
	_, votes := c.members.Voting[to]
	switch {
	case !c.leads():
		return ErrNotLeader
	case to == c.cfg.ReplicaID:
		return nil
	case !votes:
		return ErrRejected
	case c.peer(to).unfit:
		return ErrBusy // it would not take over, and no write goes through until that is clear
	}
	c.barred = max(c.barred, c.state.Term)
	c.revokeLease()
	c.wake()
	c.node.TransferLeader(to)
	c.advance()
	return nil
}

// Successor returns the voter that can write and was heard most recently, within an election
// timeout, or 0 if there is none.
func (c *Core) Successor(now time.Time) (best uint64) {
	shortest := c.ticks(c.cfg.ElectionTicks)
	for _, p := range c.peers {
		_, votes := c.members.Voting[p.id]
		if silence, fit := c.Silence(now, p.id); votes && fit && silence < shortest {
			best, shortest = p.id, silence
		}
	}
	return best
}

// repeatTakeOver orders the successor to campaign again. The library does so only once, and the order is
// ignored by a replica that has yet to apply a change of members.
func (c *Core) repeatTakeOver() {
	if to := c.node.BasicStatus().LeadTransferee; to != raft.None && c.match(to) == c.log.last {
		c.send(proto.Message{Kind: proto.MsgTakeOver, To: to, Term: c.state.Term})
	}
}

func (c *Core) transfers() bool { return c.node.BasicStatus().LeadTransferee != raft.None }
