package core

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/arionkv/arion/internal/raft/proto"
)

// The raft library would start elections based on its own ticks, with timeouts drawn from the system's random
// source. The library therefore receives ticks only while the replica is the leader. Election timeouts are
// managed here instead, where they are derived from a seed, and where a lease promise can delay a campaign.

const (
	// standBack is the number of election timeouts that an unfit replica waits before campaigning, so that a
	// healthy replica can win.
	standBack = 6
	// foundingTerm is the term of the log entries that define the initial members.
	foundingTerm = 1
	// maxHeartbeatInterval is the longest leader heartbeat interval to which a follower adapts its election
	// timeout.
	maxHeartbeatInterval = 10 * time.Second
)

type elections struct {
	random *rand.Rand
	// silence counts the ticks since the last message from a leader. timeout is the number of ticks until the
	// next campaign.
	silence, timeout int
	// minTimeout is the minimum election timeout in ticks. It is ElectionTicks, or more if the leader's
	// heartbeats are too infrequent for that value.
	minTimeout int
	// eager is set on the lowest-numbered member of a new group until it has seen an election.
	eager bool
}

// beginElections starts the election timer. A new group cannot have a live leader, so its lowest-numbered
// member campaigns immediately, and again whenever another member announces that it has started.
func (c *Core) beginElections(stored Stored) {
	c.minTimeout = c.cfg.ElectionTicks
	c.resetTimeout()
	if !stored.New {
		c.promised = stored.Promised
		c.promise() // honour any promise that the previous process may have made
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

// handleStarted handles MsgStarted by resending the messages that an initial member missed because it started late.
func (c *Core) handleStarted(id uint64) {
	if !c.leads() {
		c.campaignEarly()
		return
	}
	// Simulate a heartbeat reply, which makes the library resend entries.
	_ = c.node.Step(toLibrary(&proto.Message{Kind: proto.MsgHeartbeatReply, From: id, To: c.cfg.ReplicaID, Term: c.state.Term}))
}

func (c *Core) campaignEarly() {
	if c.eager = c.eager && c.state.Term == foundingTerm; c.eager && c.mayVote() && !c.unfit() {
		_ = c.node.Campaign() // never fails
	}
}

func (c *Core) resetTimeout() { c.timeout = c.minTimeout + c.random.IntN(c.cfg.ElectionTicks) }

// adaptTo keeps this replica's election timeout longer than two heartbeat intervals of the leader that sent m.
// The leader may be configured with a different interval than this replica.
func (c *Core) adaptTo(m *proto.Message) {
	if minTimeout := max(c.cfg.ElectionTicks,
		int(2*min(m.HeartbeatInterval(), maxHeartbeatInterval)/c.cfg.Tick)+1); minTimeout != c.minTimeout {
		c.minTimeout = minTimeout
		c.resetTimeout()
	}
}

// tickFollower handles a tick on a replica that is not the leader.
func (c *Core) tickFollower() {
	c.silence++
	c.timeout--
	c.asleep = c.asleep && c.silence < c.minTimeout
	switch {
	case c.eager:
		c.campaignEarly()
		c.eager = c.eager && c.silence < c.cfg.ElectionTicks
	case c.timeout > 0:
		return
	default:
		c.resetTimeout()
		_ = c.node.ForgetLeader() // never fails
		if c.mayVote() && !c.now.Stalled && (!c.unfit() || c.silence >= c.standBackTicks()) {
			_ = c.node.Campaign()
		}
	}
	c.advance()
}

// standBackTicks returns the number of ticks for which an unfit replica waits before it starts an election. A
// replica is unfit if it should become the leader only as a last resort. Peers may have longer timeouts, and so
// may be slower to vote or to campaign. The wait is therefore extended if a peer has reported a longer lease
// duration than this replica's. A replica that cannot apply entries could not even serve reads, so it waits twice
// as long.
func (c *Core) standBackTicks() int {
	var longer time.Duration
	for i := range c.peers {
		longer = max(longer, c.peers[i].lease-c.ownLease())
	}
	ticks := standBack*c.minTimeout + int(2*min(longer, maxHeartbeatInterval)/c.cfg.Tick)
	if c.applyStuck() {
		return 2 * ticks
	}
	return ticks
}

// admits reports whether the replica should process m. It returns false for election messages that the
// replica must ignore.
func (c *Core) admits(m *proto.Message) bool {
	switch m.Kind {
	case proto.MsgTakeOver:
		return !c.unfit() && !c.now.NoVotes
	case proto.MsgPreVote, proto.MsgVote:
		// A leader gives up its lease before a transfer, which releases all replicas from their promise not to
		// vote.
		released := m.Kind == proto.MsgVote && m.Transfer
		if c.now.NoVotes || !released && !c.mayVote() {
			c.out.Withheld++
			return false
		}
		// An unfit candidate with a shorter timeout must not pre-empt this replica's own campaign.
		if m.Kind == proto.MsgPreVote && m.Unfit && c.silence < c.minTimeout+c.cfg.ElectionTicks {
			return false
		}
		// The library ignores candidates while it has a known leader. The candidate's timer may be up to one tick
		// ahead.
		if c.silence >= c.minTimeout-1 {
			_ = c.node.ForgetLeader()
		}
	}
	return true
}

// followed resets the election timeout after a message from the leader, or after a vote for another replica.
func (c *Core) followed(m *proto.Message) {
	switch {
	case m.Term < c.state.Term:
	case m.Kind == proto.MsgHeartbeat:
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

// Transfer starts transferring leadership to another voter. The leader cannot hold a lease for the rest of
// this term, because the takeover message may arrive at any time.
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
		return ErrBusy // the target would refuse, and writes would be blocked until the transfer timed out
	}
	c.barred = max(c.barred, c.state.Term)
	c.revokeLease()
	c.wake()
	c.node.TransferLeader(to)
	c.advance()
	return nil
}

// Successor returns the healthy voter that replied most recently, or 0 if none has replied within an election
// timeout.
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

// repeatTakeOver resends the takeover message to the target of a leadership transfer. The library sends it
// only once, and a replica ignores it while it has an unapplied membership change.
func (c *Core) repeatTakeOver() {
	if to := c.node.BasicStatus().LeadTransferee; to != raft.None && c.match(to) == c.log.last {
		c.send(proto.Message{Kind: proto.MsgTakeOver, To: to, Term: c.state.Term})
	}
}

func (c *Core) transfers() bool { return c.node.BasicStatus().LeadTransferee != raft.None }
