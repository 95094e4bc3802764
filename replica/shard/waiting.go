package shard

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// waiting holds the writes that apply has turned back, until the change feed has been told of all records of
// their hash keys; see deferred.Rule.Owed.
//
// They keep their order, also against the writes that come later. Only a step of the rule's pass can let them go,
// and the proposer sends nothing behind such a step before it has been applied. By then every earlier write has
// been turned back, and those that are free are proposed in front of the queue.
type waiting struct {
	barrier atomic.Bool  // such a step is in flight
	count   atomic.Int32 // len(writes)

	mu     sync.Mutex
	writes []waiter
}

type waiter struct {
	write
	giveUp time.Time
}

// maxWaiters bounds the writes that wait in a shard.
const maxWaiters = 4096

var errOwed = fmt.Errorf("%w: the change feed is still being told of a large change to this hash key", kv.ErrBusy)

// holdsBack reports whether a new write must take its place in the queue.
func (w *waiting) holdsBack() bool { return w.barrier.Load() || w.count.Load() > 0 }

// take removes the writes for which choose is true, and returns them in their order.
func (w *waiting) take(choose func(*waiter) bool) (taken []write) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.writes = slices.DeleteFunc(w.writes, func(x waiter) bool {
		chosen := choose(&x)
		if chosen {
			taken = append(taken, x.write)
		}
		return chosen
	})
	w.count.Store(int32(len(w.writes)))
	return taken
}

// wait keeps a write that apply has turned back.
func (r *proposer) wait(w write) {
	giveUp := time.Now().Add(r.p.o.proposalTimeout)
	if d := w.ticket.Deadline; !d.IsZero() && d.Before(giveUp) {
		giveUp = d
	}
	r.waiting.mu.Lock()
	room := len(r.waiting.writes) < maxWaiters
	if room {
		r.waiting.writes = append(r.waiting.writes, waiter{w, giveUp})
		r.waiting.count.Add(1)
	}
	r.waiting.mu.Unlock()
	if !room {
		r.p.refuse(w.done, errOwed)
	}
	r.queue.signal()
}

// liftBarrier follows the answer to a step.
func (r *proposer) liftBarrier() {
	if r.waiting.barrier.Swap(false) {
		r.queue.signal()
	}
}

// expireWaiting refuses the waiting writes whose time is up, or all if this replica does not lead.
func (r *proposer) expireWaiting(leads bool) {
	if r.waiting.count.Load() == 0 {
		return
	}
	now, reason := time.Now(), errOwed
	if !leads {
		reason = kv.ErrNotLeader
	}
	over := r.waiting.take(func(w *waiter) bool {
		if leads && now.Before(w.giveUp) {
			r.wakeBy(w.giveUp)
			return false
		}
		return true
	})
	for _, w := range over {
		r.p.refuse(w.done, reason)
	}
}

// resumed proposes the waiting writes that are free, and reports whether those in the queue may follow.
func (r *proposer) resumed() bool {
	if r.waiting.barrier.Load() {
		return false
	}
	for r.waiting.count.Load() > 0 {
		if !r.room() {
			return false
		}
		rules, slots, ops, bytes := r.p.machine.rules.Load(), r.p.Slots(), 0, 0
		free := r.waiting.take(func(w *waiter) bool {
			hashKey := kv.HashKeyOf(w.op)
			if ops >= r.p.o.entryOps || bytes >= entryBytes || rules.Owes(hashKey) && slots.Has(key.SlotOf(key.Hash(hashKey, nil))) {
				return false
			}
			ops, bytes = ops+1, bytes+w.size
			return ops == 1 || bytes <= entryBytes
		})
		if len(free) == 0 {
			break
		}
		f := newFlight()
		f.writes = append(f.writes, free...)
		r.send(f)
	}
	return true
}
