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

// A backup takes the checkpoints of a table's shards while no transaction commits in any of them;
// see docs/design/0049-transactions-on-records.md. Each leader delays the commits that arrive meanwhile.
// The hold is in its memory only, so ReleaseCommits has to confirm that it lasted.

// holdLimit ends a hold that nobody releases. It is half the default timeout of a transaction, so
// that the delayed ones still commit.
const holdLimit = 5 * time.Second

var (
	errHeld     = fmt.Errorf("%w: commits are held for another backup", kv.ErrBusy)
	errHoldLost = errors.New("the hold on commits was interrupted: it timed out, or the leader changed")
)

// commitHold delays the writes that commit transactions.
type commitHold struct {
	mu       sync.Mutex
	id       int64 // of the present hold; 0 = none
	term     uint64
	limit    *time.Timer
	delayed  []write
	underWay int // commits that were let in and are not answered yet
}

func commits(op kv.Write) bool {
	switch step := op.(type) {
	case *kv.TxnStep:
		return step.Do == kv.TxnCommit
	case *kv.KeyStep: // without locks in other shards, it is whole in any checkpoint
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

// enqueueCommit is enqueue for a write that commits a transaction.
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

// HoldCommits delays all further commits of transactions until ReleaseCommits is called with the
// same id, which must not be 0, or for holdLimit at most. When it returns nil, this replica leads and
// has applied every earlier commit.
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
	// A commit that was answered with a timeout may still be applied, and one that was postponed
	// goes back into the queue. So the empty entry counts only if all were answered before it. Those that wait
	// for a lock stay where they are: its transaction may be held in another shard.
	for {
		h.mu.Lock()
		underWay := h.underWay
		h.mu.Unlock()
		answered := underWay == p.proposer.waiting.commits() // in this order, since underWay can only fall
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

// endHold lets the delayed commits in, if the hold with this id is still in force. With the id 0 it
// ends any.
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
	p.proposer.queue.signal() // for those that have waited for a lock
	return term, true
}
