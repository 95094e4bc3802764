package core

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"github.com/arionkv/arion/internal/raft/proto"
)

// An idle leader sleeps: the raft library receives no ticks, and pulses replace heartbeats. A pulse contains
// a term and a commit index, which the follower only compares with its own. Its sole effect is to reset the
// follower's election timeout, so neither raft's safety nor the lease depends on it.
//
// There are no explicit sleep or wake messages. A follower that receives no pulses campaigns, just as it
// would without heartbeats. A leader wakes when it has work, when a follower's state differs, or when no
// majority replies.

// idleElections is the number of election timeouts for which a leader stays awake after its last activity.
const idleElections = 4

type sleep struct {
	asleep bool
	quiet  int // ticks since the last activity
}

// Asleep reports whether the replica is idle, and sends or receives pulses instead of heartbeats.
func (c *Core) Asleep() bool { return c.asleep }

func (c *Core) wake() { c.asleep, c.quiet = false, 0 }

// wakeFor takes the replica out of the idle state when message m arrives. Heartbeat replies and pre-vote
// requests are exceptions, because they also occur while a group is idle.
func (c *Core) wakeFor(m *proto.Message) {
	if m.Kind != proto.MsgHeartbeatReply && m.Kind != proto.MsgPreVote {
		c.wake()
	}
}

func (c *Core) tickLeader(pulse bool) {
	for i := 0; c.asleep && i < len(c.peers); i++ {
		c.peers[i].pace.level(c.state.Commit, c.now.Time)
	}
	switch {
	case !c.asleep:
		c.node.Tick()
		c.advance()
		c.repeatTakeOver()
		if c.leads() {
			c.eachFollower(c.measurePace)
			c.resignIfStalled()
		}
		if c.quiet++; c.quiet >= idleElections*c.cfg.ElectionTicks && c.quiet%c.cfg.ElectionTicks == 0 && c.settled() {
			c.asleep = true
			c.sendPulses()
		}
	case !pulse:
	case c.majorityReplies():
		c.sendPulses()
	default:
		c.wakeWithHeartbeat()
	}
}

// settled reports whether the replica is the leader and has no work in progress.
func (c *Core) settled() bool {
	settled := c.leads() && c.applied.Index == c.log.last && !c.readsWait() && len(c.members.NonVoting) == 0 && !c.transfers()
	c.node.WithProgress(func(_ uint64, _ raft.ProgressType, p tracker.Progress) {
		settled = settled && p.Match == c.log.last
	})
	return settled
}

func (c *Core) sendPulses() {
	for i := range c.peers {
		c.send(proto.Message{Kind: proto.MsgPulse, To: c.peers[i].id, Term: c.state.Term, Commit: c.state.Commit})
	}
}

// majorityReplies reports whether a majority has replied within an election timeout. All peers of a sleeping
// leader are voters.
func (c *Core) majorityReplies() bool {
	heard := 1
	for i := range c.peers {
		if c.heardLately(&c.peers[i]) {
			heard++
		}
	}
	return 2*heard > len(c.peers)+1
}

// wakeWithHeartbeat wakes a leader and sends a heartbeat immediately, so that the followers do not time out
// when the pulses stop.
func (c *Core) wakeWithHeartbeat() {
	c.wake()
	for i := 0; i < c.cfg.HeartbeatTicks && c.leads(); i++ {
		c.node.Tick()
		c.advance()
	}
}

func (c *Core) answerPulse(m *proto.Message) {
	agrees := m.From == c.leader && m.Term == c.state.Term && m.Commit == c.state.Commit
	if agrees {
		c.asleep = true
		c.adaptTo(m)
		c.heardLeader()
	}
	c.send(proto.Message{Kind: proto.MsgPulseReply, To: m.From, Term: m.Term, Reject: !agrees})
}

func (c *Core) hearPulseReply(m *proto.Message) {
	if m.Reject && m.Term == c.state.Term && c.leads() && c.asleep {
		c.wakeWithHeartbeat()
	}
}
