package core

import (
	"encoding/binary"
	"math"
	"time"

	"go.etcd.io/raft/v3"
)

// A leader confirms a read by a round of heartbeats. A replica that answers a heartbeat promises, by its
// own clock, to take no part in an election for a while. So if a majority has confirmed a read that
// began at t, no other leader can be elected until t + lease, and the leader may answer reads alone.
//
// In ticks, with E for the shortest election timeout:
//
//	E - 3   the lease, from before the heartbeats were sent
//	E - 2   the promise, from after a heartbeat has arrived; the extra tick allows for drift
//	E - 1   the earliest that a correct follower campaigns, since ticks are not aligned

const (
	// LeaseMarginTicks is by how much a lease is shorter than the election timeout.
	LeaseMarginTicks   = 3
	promiseMarginTicks = 2
	// maxReads bounds the reads that wait for a majority or for the state machine.
	maxReads = 1 << 16
)

type reads struct {
	// promised is when the replica may help to elect another leader again.
	promised time.Time

	// waiting are in the order of their arrival. The first confirmed of them have their index, and
	// the first sent have been passed to the library.
	waiting         []read
	confirmed, sent int
	// asked counts the rounds that the library has been asked for in this term.
	asked uint64

	leaseFrom time.Time // zero if there is no lease
	// epoch counts revocations. A read that began before one grants no lease.
	epoch uint64
	// barred is the last term in which there can be no lease.
	barred uint64
}

type read struct {
	token any
	began time.Time
	epoch uint64
	round uint64
	index uint64 // what must be applied before it is answered
}

// promise never shortens an earlier one, although events may not come in the order of their times.
func (c *Core) promise() {
	if until := c.now.Time.Add(c.ticks(c.cfg.ElectionTicks - promiseMarginTicks)); until.After(c.promised) {
		c.promised = until
	}
}

func (c *Core) mayVote() bool { return !c.now.NoVotes && !c.now.Time.Before(c.promised) }

// Lease returns when the lease began, or the zero time if there is none. It lasts for
// ElectionTicks - LeaseMarginTicks.
func (c *Core) Lease() time.Time { return c.leaseFrom }

// GiveUpLease ends the lease, and refuses new ones for good.
func (c *Core) GiveUpLease() {
	c.barred = math.MaxUint64
	c.revokeLease()
}

func (c *Core) revokeLease() {
	c.epoch++
	c.leaseFrom, c.out.LeaseChanged = time.Time{}, true
}

// ReadIndex answers token once a majority has confirmed this leader, and everything that was committed
// before the call is applied.
func (c *Core) ReadIndex(now Conditions, token any) {
	c.now = now
	switch {
	case !c.leads():
		c.answer(token, 0, ErrNotLeader)
	case len(c.waiting) >= maxReads:
		c.answer(token, 0, ErrBusy)
	default:
		c.promise() // the leader counts itself
		c.wake()
		c.waiting = append(c.waiting, read{token: token, began: now.Time, epoch: c.epoch})
		c.askForReads()
		c.advance()
	}
}

// askForReads begins one round for all reads that have none. A new leader waits until it has committed
// an entry of its own, since its commit index may be too low before. The library does so too, except in
// a group of one, whose commit index may have been lost in a crash.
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

// confirmReads takes the rounds that a majority has answered. A later round confirms the earlier ones too.
func (c *Core) confirmReads(states []raft.ReadState) {
	for _, s := range states {
		round := binary.BigEndian.Uint64(s.RequestCtx)
		for ; c.confirmed < c.sent && c.waiting[c.confirmed].round <= round; c.confirmed++ {
			c.waiting[c.confirmed].index = s.Index
		}
	}
	c.finishReads()
}

// finishReads answers the confirmed reads whose entries are applied, and grants the lease.
func (c *Core) finishReads() {
	for c.confirmed > 0 && c.waiting[0].index <= c.applied.Index {
		r := c.waiting[0]
		c.waiting, c.confirmed, c.sent = popped(c.waiting), c.confirmed-1, c.sent-1
		if r.epoch == c.epoch && c.state.Term > c.barred {
			c.leaseFrom, c.out.LeaseChanged = r.began, true
		}
		c.answer(r.token, 0, nil)
	}
}

func (c *Core) failReads(err error) {
	for _, r := range c.waiting {
		c.answer(r.token, 0, err)
	}
	c.waiting, c.confirmed, c.sent = nil, 0, 0
}
