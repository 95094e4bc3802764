package core

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/arionkv/arion/internal/raft/proto"
)

// A leader confirms a read with a round of heartbeats. A replica that answers a heartbeat promises not to
// take part in an election for some time, measured by its own clock. Once a majority has confirmed a read
// that started at time t, no other leader can be elected before t + lease, and until then the leader may
// serve reads without contacting its followers.
//
// Replicas may be configured differently, so each reply states the lease duration that its sender's promise
// supports, and the leader uses the shortest in the majority. In a replica's own ticks, where E is its
// minimum election timeout:
//
//	E - 3   the lease, measured from before the heartbeats were sent
//	E - 2   the promise, measured from after a heartbeat arrived; the extra tick allows for clock drift
//	E - 1   the earliest time at which a correct follower campaigns, since ticks are not aligned

const (
	// LeaseMarginTicks is the number of ticks by which a lease is shorter than the election timeout.
	LeaseMarginTicks   = 3
	promiseMarginTicks = 2
	// DefaultPromise is how long a replica with the default settings promises not to vote. A raft directory
	// records only longer promises.
	DefaultPromise = 300 * time.Millisecond
	// maxReads limits the number of reads that are waiting for a quorum or for the state machine.
	maxReads = 1 << 16
	// maxRenewals limits the number of lease renewals in progress.
	maxRenewals = 16
)

type reads struct {
	// promised is the time until which the replica must not vote or campaign.
	promised time.Time

	// waiting holds the pending reads in order of arrival. waiting[:confirmed] have a read index, and
	// waiting[:sent] have been passed to the library.
	waiting         []read
	confirmed, sent int
	// asked counts the ReadIndex rounds requested from the library in this term.
	asked uint64

	leaseFrom   time.Time // zero if there is no lease
	leaseLength time.Duration
	leaseTook   time.Duration // duration of the round that granted the lease
	// epoch counts lease revocations. A read that started before a revocation does not grant a lease.
	epoch uint64
	// barred is the highest term in which no lease may be granted.
	barred uint64
}

type read struct {
	token  any
	renews bool // the read only renews the lease, and has no token
	began  time.Time
	epoch  uint64
	round  uint64
	index  uint64 // index that must be applied before the read is answered
	// lease is the lease duration supported by the majority that confirmed the read.
	lease time.Duration
}

// confirmation records the latest heartbeat round to which a follower has replied in this term, and the lease
// duration in that reply. The round number is the one that the raft library assigned.
type confirmation struct {
	round uint64
	lease time.Duration
}

// PromiseOf returns how long a replica with these settings promises not to vote after a heartbeat.
func PromiseOf(tick time.Duration, electionTicks int) time.Duration {
	return time.Duration(electionTicks-promiseMarginTicks) * tick
}

func (c *Core) ownLease() time.Duration {
	return min(c.ticks(c.cfg.ElectionTicks-LeaseMarginTicks), cmp.Or(c.cfg.MaxLease, math.MaxInt64))
}

func (c *Core) promise() { c.promiseFor(PromiseOf(c.cfg.Tick, c.cfg.ElectionTicks)) }

// promiseFor promises not to vote for d. It never shortens an existing promise, even if events arrive with
// out-of-order timestamps.
func (c *Core) promiseFor(d time.Duration) {
	if until := c.now.Time.Add(d); until.After(c.promised) {
		c.promised = until
	}
}

// noteConfirmation records a follower's heartbeat reply for the lease. It must be called for every message
// that is passed to the library.
func (c *Core) noteConfirmation(m *proto.Message) {
	if m.Kind != proto.MsgHeartbeatReply || m.Term != c.state.Term {
		return
	}
	if p := c.peer(m.From); p != nil {
		if p.lease = m.Lease(); m.Hint > p.confirmation.round {
			p.confirmation = confirmation{m.Hint, p.lease}
		}
	}
}

// supportedLease returns the longest lease duration that a majority of the voters has agreed to. It forms a
// majority from this leader and the followers that replied to the most recent heartbeats, and returns the
// shortest lease duration among those replicas. The result is 0 if any of those replicas did not report a
// duration.
func (c *Core) supportedLease() time.Duration {
	others := make([]confirmation, 0, 8)
	for i := range c.peers {
		if _, votes := c.members.Voting[c.peers[i].id]; votes {
			others = append(others, c.peers[i].confirmation)
		}
	}
	slices.SortFunc(others, func(a, b confirmation) int {
		return cmp.Or(cmp.Compare(b.round, a.round), cmp.Compare(b.lease, a.lease))
	})
	lease := c.ownLease()
	for _, o := range others[:len(c.members.Voting)/2] {
		lease = min(lease, o.lease)
	}
	return lease
}

func (c *Core) mayVote() bool { return !c.now.NoVotes && !c.now.Time.Before(c.promised) }

// Lease returns the start time and the duration of the lease. from is zero if there is no lease.
func (c *Core) Lease() (from time.Time, length time.Duration) { return c.leaseFrom, c.leaseLength }

// GiveUpLease revokes the lease and permanently prevents new ones.
func (c *Core) GiveUpLease() {
	c.barred = math.MaxUint64
	c.revokeLease()
}

func (c *Core) revokeLease() {
	c.epoch++
	c.leaseFrom, c.out.LeaseChanged = time.Time{}, true
}

// ReadIndex starts a linearizable read. The core emits an Answer with the given token once a majority has
// confirmed this replica's leadership, and all entries committed before the call have been applied.
func (c *Core) ReadIndex(now Conditions, token any) {
	c.now = now
	switch {
	case !c.leads():
		c.answer(token, 0, ErrNotLeader)
	case len(c.waiting) >= maxReads:
		c.answer(token, 0, ErrBusy)
	default:
		c.wake()
		c.beginRead(read{token: token})
	}
}

// RenewLease starts a round of heartbeats to extend the lease. It does nothing if the replica is not the leader
// or the group is idle (see Asleep). The "used" argument is true if there have been reads, in which case the
// group does not count as idle. The result is true if the followers take so long to reply that the lease must be
// renewed more than once per tick.
func (c *Core) RenewLease(now Conditions, used bool) (far bool) {
	c.now = now
	if !c.leads() || c.state.Term <= c.barred || c.asleep && !used || len(c.waiting) >= maxRenewals {
		return false
	}
	if used {
		c.wake()
	}
	c.beginRead(read{renews: true})
	return c.leaseTook+c.cfg.Tick+c.cfg.Tick/4 > c.leaseLength && c.leaseLength > 0
}

func (c *Core) beginRead(r read) {
	c.promise() // the leader is part of the majority
	r.began, r.epoch = c.now.Time, c.epoch
	c.waiting = append(c.waiting, r)
	c.askForReads()
	c.advance()
}

// readsWait reports whether any read is waiting to complete. Pending lease renewals do not count as reads.
func (c *Core) readsWait() bool {
	return slices.ContainsFunc(c.waiting, func(r read) bool { return !r.renews })
}

func (c *Core) answerRead(r *read, err error) {
	if !r.renews {
		c.answer(r.token, 0, err)
	}
}

// askForReads starts one ReadIndex round for all reads that have no round yet. A new leader first waits until it
// has committed an entry in its own term, because its commit index may be too low until then. The raft library
// waits in the same way, but not in a single-member group. Such a group must wait too, because a crash may have
// lost its commit index.
func (c *Core) askForReads() {
	if c.sent == len(c.waiting) || c.state.Commit < c.termStart {
		return
	}
	c.asked++
	for ; c.sent < len(c.waiting); c.sent++ {
		c.waiting[c.sent].round = c.asked
	}
	c.node.ReadIndex(binary.BigEndian.AppendUint64(nil, c.asked))
}

// confirmReads processes the rounds that a majority has answered. A later round also confirms all earlier
// rounds.
func (c *Core) confirmReads(states []raft.ReadState) {
	for _, s := range states {
		round, lease := binary.BigEndian.Uint64(s.RequestCtx), c.supportedLease()
		for ; c.confirmed < c.sent && c.waiting[c.confirmed].round <= round; c.confirmed++ {
			c.waiting[c.confirmed].index, c.waiting[c.confirmed].lease = s.Index, lease
		}
	}
	c.finishReads()
}

// finishReads completes each read for which a majority has confirmed this replica's leadership and the state
// machine has applied the required entries. It also starts or extends the lease on the basis of those
// confirmations.
func (c *Core) finishReads() {
	for c.confirmed > 0 && c.waiting[0].index <= c.applied.Index {
		r := c.waiting[0]
		c.waiting, c.confirmed, c.sent = popped(c.waiting), c.confirmed-1, c.sent-1
		if r.epoch == c.epoch && c.state.Term > c.barred && r.lease > 0 {
			c.leaseLength, c.leaseTook = r.lease, c.now.Time.Sub(r.began)
			c.leaseFrom, c.out.LeaseChanged = r.began, true
		}
		c.answerRead(&r, nil)
	}
}

func (c *Core) failReads(err error) {
	for _, r := range c.waiting {
		c.answerRead(&r, err)
	}
	c.waiting, c.confirmed, c.sent = nil, 0, 0
}
