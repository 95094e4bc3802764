package core

import (
	"cmp"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"github.com/arionkv/arion/internal/raft/proto"
)

// Heartbeat replies keep a leader in place, but do not prove that it is making progress: its entries may not
// be arriving, or its state machine may be hung. Such a leader gives up leadership, but only if there is
// evidence that another replica would do better. If all replicas are slow, an election would only add to the
// delay.

const (
	// minStall is the minimum time without progress after which a leader gives up leadership.
	minStall = 2 * time.Second
	// A replica that gave up leadership because of a stall is considered unfit for firstAbstention. The period
	// doubles, up to lastAbstention, each time that it stalls again within abstentionMemory.
	firstAbstention  = 10 * time.Second
	lastAbstention   = 16 * firstAbstention
	abstentionMemory = 10 * time.Minute
)

type stalls struct {
	commitStall, applyStall stall
	// led counts the ticks since this replica became leader.
	led int
	// unreached counts the consecutive ticks in which this leader's entries were not reaching a majority.
	// overtaken counts the consecutive ticks in which a follower had applied entries that this leader had not.
	unreached, overtaken int

	abstention   time.Duration
	abstainUntil time.Time
	abstainedIn  uint64 // term of the last abstention
}

// stall counts the ticks during which an index has not advanced although it was below its target.
type stall struct {
	index uint64
	// goal is the target index at the time that the stall began.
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

// ticksAt returns the length of the stall in ticks, or 0 if the index has since changed.
func (s *stall) ticksAt(index uint64) int {
	if index != s.index {
		return 0
	}
	return s.ticks
}

// stallTicks returns the maximum tolerated length of a stall. It is measured in ticks, so that a pause of
// this process does not count as a stall.
func (c *Core) stallTicks() int { return max(int(minStall/c.cfg.Tick), 2*c.cfg.ElectionTicks) }

// unfit reports whether the replica should become leader only if no other replica can.
func (c *Core) unfit() bool {
	return c.now.Unfit || c.now.Time.Before(c.abstainUntil) || c.applyStuck()
}

// applyStuck reports whether the state machine has stopped applying committed entries.
func (c *Core) applyStuck() bool { return c.applyStall.ticksAt(c.applied.Index) >= c.stallTicks() }

// resignIfStalled gives up leadership if committing or applying has stalled and another replica would do
// better. It runs at each tick of a leader that is awake.
func (c *Core) resignIfStalled() {
	c.led++
	// A follower that is unfit because its disk is full can still serve reads, unlike a leader that cannot apply.
	successor := cmp.Or(
		c.overtaker(func(p *peer) bool { return !p.unfit }),
		c.overtaker(func(p *peer) bool { return p.space >= proto.SpaceFull }),
	)
	c.unreached = countIf(c.unreached, c.commitStall.ticks > 0 && c.othersCouldCommit())
	c.overtaken = countIf(c.overtaken, successor != 0)
	// The evidence must persist, because it comes from replies that may be up to one heartbeat interval old.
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
		if c.Transfer(successor) != nil { // an unfit replica rejects transfers, but can win an election
			c.resign()
		}
	}
}

func countIf(count int, holds bool) int {
	if holds {
		return count + 1
	}
	return 0
}

// othersCouldCommit reports whether this leader's entries are failing to reach a majority, while the other
// replicas form a live majority that could elect a new leader.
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

// overtaker returns an eligible voter that has already applied the entries on which this leader's state machine
// is stalled, or 0 if there is none.
func (c *Core) overtaker(eligible func(*peer) bool) (best uint64) {
	if c.applyStall.ticks == 0 {
		return 0
	}
	furthest := c.applyStall.goal - 1
	for i := range c.peers {
		p := &c.peers[i]
		if _, votes := c.members.Voting[p.id]; votes && eligible(p) && p.applied > furthest && c.heardLately(p) {
			best, furthest = p.id, p.applied
		}
	}
	return best
}

// abstain temporarily marks the replica as unfit to be the leader. This keeps the replica from winning the next
// election, and keeps the next leader from transferring leadership back to this replica.
func (c *Core) abstain(reason string) {
	now := c.now.Time
	if now.Before(c.abstainUntil) && c.abstainedIn == c.state.Term {
		return // a failed transfer is being retried
	}
	if now.Sub(c.abstainUntil) > abstentionMemory {
		c.abstention = 0
	}
	c.abstention = min(max(2*c.abstention, firstAbstention), lastAbstention)
	c.abstainUntil, c.abstainedIn, c.out.MakesWay = now.Add(c.abstention), c.state.Term, reason
}

// resign steps down, and orders the healthy voter with the longest log to campaign immediately. Without that
// request, the shard would have to wait for the longest of its followers' election timeouts. The raft library's
// leadership transfer is not used, because it requires a follower with the complete log.
func (c *Core) resign() {
	var successorID, longest uint64
	for i := range c.peers {
		p := &c.peers[i]
		if _, votes := c.members.Voting[p.id]; votes && !p.unfit && c.heardLately(p) &&
			(successorID == 0 || c.match(p.id) > longest) {
			successorID, longest = p.id, c.match(p.id)
		}
	}
	c.barred = max(c.barred, c.state.Term)
	c.revokeLease()
	c.stepDown()
	if successorID != 0 {
		c.send(proto.Message{Kind: proto.MsgTakeOver, To: successorID, Term: c.state.Term})
	}
}

// stepDown makes the leader a follower. The library has no API for this, so stepDown ticks it until the
// quorum check fails. deliver drops the heartbeats that these ticks produce.
func (c *Core) stepDown() {
	for i := 0; i < 2*c.cfg.ElectionTicks && c.node.BasicStatus().RaftState == raft.StateLeader; i++ {
		c.node.Tick()
	}
	c.advance()
}
