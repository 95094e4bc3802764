package core

import (
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"github.com/arionkv/arion/internal/raft/proto"
)

// Replies to heartbeats keep a leader in office, but do not prove that it is of any use. Its entries may
// not arrive, or its state machine may hang. Such a leader makes way, but only on evidence that another
// replica would do better: where all are slow, an election only adds to the delay.

const (
	// minStall is the least time without progress after which a leader makes way.
	minStall = 2 * time.Second
	// A replica that has made way is unfit for firstAbstention. The time doubles, up to lastAbstention,
	// whenever it has to make way again within abstentionMemory.
	firstAbstention  = 10 * time.Second
	lastAbstention   = 16 * firstAbstention
	abstentionMemory = 10 * time.Minute
)

type stalls struct {
	commitStall, applyStall stall
	// led counts the ticks of the present leadership.
	led int
	// unreached counts the ticks in a row at which this leader's entries were not on their way to a
	// majority, and overtaken those at which a follower had applied what this leader has not.
	unreached, overtaken int

	abstention   time.Duration
	abstainUntil time.Time
	abstainedIn  uint64 // a term
}

// stall counts the ticks for which an index has stood still although it had further to go.
type stall struct {
	index uint64
	// goal is how far it had to go when the stall began.
	goal  uint64
	ticks int
}

func (s *stall) tick(index, goal uint64) {
	switch {
	case index >= goal || index != s.index:
		*s = stall{index: index}
	case s.ticks == 0:
		s.goal, s.ticks = goal, 1
	default:
		s.ticks++
	}
}

// ticksAt is the length of the stall, given the present index.
func (s *stall) ticksAt(index uint64) int {
	if index != s.index {
		return 0
	}
	return s.ticks
}

// stallTicks is how long a stall may last. It is counted in ticks, so a pause of this process is no stall.
func (c *Core) stallTicks() int { return max(int(minStall/c.cfg.Tick), 2*c.cfg.ElectionTicks) }

// unfit reports whether the replica should lead only if no other one can.
func (c *Core) unfit() bool {
	return c.now.Unfit || c.now.Time.Before(c.abstainUntil) || c.applyStall.ticksAt(c.applied.Index) >= c.stallTicks()
}

// makeWayIfStalled runs at each tick of a leader that is awake.
func (c *Core) makeWayIfStalled() {
	c.led++
	successor := c.overtaker()
	c.unreached = countIf(c.unreached, c.commitStall.ticks > 0 && c.othersCouldCommit())
	c.overtaken = countIf(c.overtaken, successor != 0)
	// The evidence has to last, since the replies that it comes from are up to a heartbeat old.
	lasted := func(s *stall, evidence int) bool {
		return min(s.ticks, c.led) >= c.stallTicks() && evidence >= c.cfg.ElectionTicks
	}
	switch {
	case c.transfers():
	case lasted(&c.commitStall, c.unreached):
		c.abstain("its entries do not reach a majority")
		c.resign()
	case lasted(&c.applyStall, c.overtaken):
		c.abstain("it does not apply committed entries")
		_ = c.Transfer(successor) // the successor is a voter, and fit
	}
}

func countIf(count int, holds bool) int {
	if holds {
		return count + 1
	}
	return 0
}

// othersCouldCommit reports whether this leader's entries are on their way to no majority, while a
// majority without it is alive and could elect another leader.
func (c *Core) othersCouldCommit() bool {
	alive, reached := 0, 1
	c.eachFollower(func(p *peer, known *tracker.Progress) {
		if known.IsLearner || !c.heardLately(p) {
			return
		}
		alive++
		if known.State != tracker.StateSnapshot && (known.Match > c.state.Commit || p.saving || c.cfg.Delivering(p.target)) {
			reached++
		}
	})
	return 2*alive > len(c.members.Voting) && 2*reached <= len(c.members.Voting)
}

// overtaker returns a voter that has applied the entries at which this leader's state machine stands still, or 0.
func (c *Core) overtaker() (best uint64) {
	if c.applyStall.ticks == 0 {
		return 0
	}
	furthest := c.applyStall.goal - 1
	for i := range c.peers {
		p := &c.peers[i]
		if _, votes := c.members.Voting[p.id]; votes && !p.unfit && p.applied > furthest && c.heardLately(p) {
			best, furthest = p.id, p.applied
		}
	}
	return best
}

// abstain keeps the replica from winning the next election, and from being handed leadership back.
func (c *Core) abstain(reason string) {
	now := c.now.Time
	if now.Before(c.abstainUntil) && c.abstainedIn == c.state.Term {
		return // a transfer has failed, and is repeated
	}
	if now.Sub(c.abstainUntil) > abstentionMemory {
		c.abstention = 0
	}
	c.abstention = min(max(2*c.abstention, firstAbstention), lastAbstention)
	c.abstainUntil, c.abstainedIn, c.out.MakesWay = now.Add(c.abstention), c.state.Term, reason
}

// resign steps down, and orders the follower with the longest log to campaign. The library would hand over only to
// one that has the whole log. Without the order, the shard would wait for the longest of its followers' timeouts.
func (c *Core) resign() {
	var heir, longest uint64
	for i := range c.peers {
		p := &c.peers[i]
		if _, votes := c.members.Voting[p.id]; votes && !p.unfit && c.heardLately(p) && (heir == 0 || c.match(p.id) > longest) {
			heir, longest = p.id, c.match(p.id)
		}
	}
	c.barred = max(c.barred, c.state.Term)
	c.revokeLease()
	c.stepDown()
	if heir != 0 {
		c.send(proto.Message{Kind: proto.MsgTakeOver, To: heir, Term: c.state.Term})
	}
}

// stepDown ends the leadership. The library has no call for that, but steps down when it has heard from
// nobody for an election timeout. deliver drops the heartbeats that it sends meanwhile.
func (c *Core) stepDown() {
	for i := 0; i < 2*c.cfg.ElectionTicks && c.node.BasicStatus().RaftState == raft.StateLeader; i++ {
		c.node.Tick()
	}
	c.advance()
}
