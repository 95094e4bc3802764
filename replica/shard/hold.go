package shard

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv"
)

// A backup takes checkpoints of a table's shards while no transaction commits in any of them; see
// docs/design/0049-transactions-on-records.md. Each leader delays the commits that arrive during that time.
// This hold exists only in the leader's memory, so ReleaseCommits must confirm that it was not interrupted.

// holdLimit is the longest time for which a backup can pause transaction commits; see HoldCommits. It is half
// the default transaction timeout, so that the delayed transactions can still commit.
const holdLimit = 5 * time.Second

var (
	errHeld     = fmt.Errorf("%w: commits are already paused by another backup", kv.ErrBusy)
	errHoldLost = errors.New("commits resumed too early for the backup: the pause timed out, or the leader changed")
)

// commitHold delays the writes that commit transactions.
type commitHold struct {
	mu       sync.Mutex
	id       int64 // id of the current hold; 0 if there is none
	term     uint64
	limit    *time.Timer
	delayed  []write
	underWay int // commits that were admitted and are not yet answered
}

func commits(op kv.Write) bool {
	switch step := op.(type) {
	case *kv.TxnStep:
		return step.Do == kv.TxnCommit
	case *kv.KeyStep: // a commit without locks in other shards is atomic in any checkpoint
		return step.Do == kv.KeyCommit && len(step.Locked) > 0
	}
	return false
}

// active reports whether commits are being held.
func (h *commitHold) active() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.id != 0
}

// enqueueCommit is like enqueue, for a write that commits a transaction. It delays the write if commits are
// being held.
func (p *Shard) enqueueCommit(w write) {
	h := &p.hold
	h.mu.Lock()
	switch {
	case h.id == 0:
		h.underWay++
		h.mu.Unlock()
		done := w.done
		w.done = func(out kv.Outcome, err error) {
			h.mu.Lock()
			h.underWay--
			h.mu.Unlock()
			done(out, err)
		}
		p.enqueue(w)
	case len(h.delayed) < p.o.queueOps:
		h.delayed = append(h.delayed, w)
		h.mu.Unlock()
	default:
		h.mu.Unlock()
		p.refuse(w.done, errBusy)
	}
}

// HoldCommits delays all further transaction commits until ReleaseCommits is called with the same id, or for
// at most holdLimit. id must not be 0. If HoldCommits returns nil, this replica is the leader and has applied
// every earlier commit.
func (p *Shard) HoldCommits(ctx context.Context, id int64) error {
	h, l := &p.hold, p.leadership.get()
	if !l.mine {
		return kv.ErrNotLeader
	}
	h.mu.Lock()
	if h.id != 0 {
		h.mu.Unlock()
		return errHeld
	}
	h.id, h.term, h.limit = id, l.term, time.AfterFunc(holdLimit, func() { p.endHold(id) })
	h.mu.Unlock()
	// A commit that timed out may still be applied, and a postponed commit re-enters the queue. The empty entry
	// is therefore a sufficient barrier only if all commits were answered before it was proposed. Commits that
	// are waiting for a lock are excluded, because the lock's transaction may be held in another shard.
	for {
		h.mu.Lock()
		underWay := h.underWay
		h.mu.Unlock()
		answered := underWay == p.proposer.waiting.commits() // read in this order, since underWay can only decrease
		if err := wait.Callback(ctx, p.PushClock); err != nil {
			p.endHold(id)
			return err
		}
		if answered {
			return nil
		}
	}
}

// ReleaseCommits ends a hold. It returns nil only if no transaction can have committed in this shard
// between the return of HoldCommits and this call.
func (p *Shard) ReleaseCommits(ctx context.Context, id int64) error {
	confirmed := wait.Callback(ctx, p.ReadBarrier)
	term, held := p.endHold(id)
	if l := p.leadership.get(); !held || !l.mine || l.term != term {
		return errHoldLost
	}
	return confirmed
}

// endHold ends the hold with the given id, if it is still active, and enqueues the delayed commits. An id of
// 0 ends any hold.
func (p *Shard) endHold(id int64) (term uint64, held bool) {
	h := &p.hold
	h.mu.Lock()
	if h.id == 0 || id != 0 && id != h.id {
		h.mu.Unlock()
		return 0, false
	}
	h.limit.Stop()
	term, delayed := h.term, h.delayed
	h.id, h.delayed = 0, nil
	h.mu.Unlock()
	for _, w := range delayed {
		p.enqueueCommit(w)
	}
	p.proposer.queue.signal() // wake the commits that were waiting for a lock
	return term, true
}
