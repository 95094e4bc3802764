package shard

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/kv"
)

// waiting holds the writes that apply has turned back, until their hash keys are unlocked and the change feed has
// been told of all their records; see deferred.Rule.Owed. postpone.go describes their order.
//
// A transaction needs all its hash keys at once. So that others cannot lock them by turns for ever, no later one is
// proposed that would lock a hash key for which it waits. A step that must not wait stays only for the rolls that
// have been proposed already.
type waiting struct {
	barrier atomic.Uint64 // the sequence of the barrier in flight, or 0
	count   atomic.Int32  // len(writes)

	mu     sync.Mutex
	writes []waiter // by rank

	ranked uint64 // the last write.rank; guarded by proposer.turn
}

type waiter struct {
	write
	giveUp time.Time
}

// maxWaiters bounds the writes that wait in a shard.
const maxWaiters = 4096

var errOwed = fmt.Errorf("%w: a large change to this hash key is still being added to the change feed", kv.ErrBusy)

// passPatience is how long a step waits for a pass while its attempt may hold locks in other shards. Its coordinator
// then releases them and tries again, so that those hash keys do not wait for the pass too.
const passPatience = 20 * time.Millisecond

// heldUp reports whether a write has to wait for a deferred rule.
func (r *proposer) heldUp(op kv.Write) bool {
	return r.p.machine.rules.Load().HoldUp(op, r.p.Slots(), r.p.releaseLevel.Load())
}

func spansShards(op kv.Write) bool {
	s, ok := op.(*kv.KeyStep)
	return ok && !s.Alone
}

// holdsBack reports whether a new write must take its place in the queue.
func (w *waiting) holdsBack() bool { return w.barrier.Load() != 0 || w.count.Load() > 0 }

// take removes the writes for which choose is true, and returns them in their order. choose may change the others.
func (w *waiting) take(choose func(*waiter) bool) (taken []write) {
	w.mu.Lock()
	defer w.mu.Unlock()
	kept := w.writes[:0]
	for i := range w.writes {
		if x := &w.writes[i]; choose(x) {
			taken = append(taken, x.write)
		} else {
			kept = append(kept, *x)
		}
	}
	clear(w.writes[len(kept):])
	w.writes = kept
	w.count.Store(int32(len(w.writes)))
	return taken
}

// commits returns the number of writes that would commit a transaction; see commitHold.
func (w *waiting) commits() (n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := range w.writes {
		if commits(w.writes[i].op) {
			n++
		}
	}
	return n
}

// changes reports whether one of the writes would change a hash key.
func (w *waiting) changes(hashKey []byte) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	same := func(other []byte) bool { return slices.Equal(other, hashKey) }
	return slices.ContainsFunc(w.writes, func(x waiter) bool { return kv.AnyChangedHashKey(x.op, same) })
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
		at, _ := slices.BinarySearchFunc(r.waiting.writes, w.rank, func(x waiter, rank uint64) int { return cmp.Compare(x.rank, rank) })
		r.waiting.writes = slices.Insert(r.waiting.writes, at, waiter{w, giveUp})
		r.waiting.count.Add(1)
	}
	r.waiting.mu.Unlock()
	if !room {
		r.p.refuse(w.done, r.obstacle(w.op))
	}
	r.queue.signal()
}

// obstacle returns the error for a write that cannot wait any longer.
func (r *proposer) obstacle(op kv.Write) error {
	if _, wipes := op.(*kv.Wipe); !wipes && !spansShards(op) && r.heldUp(op) {
		return errOwed
	}
	return kv.ErrContended
}

// wanted is a set of hash keys that transactions wait for, or are about to lock.
type wanted map[string]bool

// add enters the hash keys of op if it is a step of a transaction.
func (w wanted) add(op kv.Write) {
	if s, ok := op.(*kv.KeyStep); ok {
		for i := range s.Parts {
			w[string(s.Parts[i].HashKey)] = true
		}
	}
}

// keepsBack reports whether op would lock one of the hash keys. An attempt that has locks here already goes on, since
// the others may be waiting for those: its coordinator can take one shard for two around a split.
func (w wanted) keepsBack(op kv.Write, locks *lockTable) bool {
	return len(w) > 0 && takesLocks(op) && kv.AnyHashKey(op, func(hashKey []byte) bool { return w[string(hashKey)] }) &&
		!locks.anyOf(op.(*kv.KeyStep).ID)
}

func takesLocks(op kv.Write) bool {
	s, ok := op.(*kv.KeyStep)
	return ok && s.Do == kv.KeyLock && !s.Holds
}

func mustNotWait(op kv.Write) bool {
	s, ok := op.(*kv.KeyStep)
	return ok && (s.Hasty || s.Holds)
}

func unlocks(op kv.Write) bool {
	s, ok := op.(*kv.KeyStep)
	return ok && s.Unlocks()
}

// rank notes the order of writes that have just left the queue.
func (w *waiting) rank(writes []write) {
	for i := range writes {
		if writes[i].rank == 0 {
			w.ranked++
			writes[i].rank = w.ranked
		}
	}
}

// lineSet is a set of values of overload.Ticket.Line.
type lineSet map[any]bool

// add enters the line of w, if it has one.
func (s lineSet) add(w write) {
	if isOrdered(w) {
		s[w.ticket.Line] = true
	}
}

// inTurn returns the writes from the queue that may be proposed. Those that would overtake a waiting transaction, or a
// waiting write of their line, wait too.
func (r *proposer) inTurn(writes []write) []write {
	mayOvertake := func(w write) bool { return takesLocks(w.op) || isOrdered(w) }
	if r.waiting.count.Load() == 0 || !slices.ContainsFunc(writes, mayOvertake) {
		return writes
	}
	keys, lines := wanted{}, lineSet{}
	r.waiting.mu.Lock()
	for i := range r.waiting.writes {
		keys.add(r.waiting.writes[i].op)
		lines.add(r.waiting.writes[i].write)
	}
	r.waiting.mu.Unlock()
	r.waiting.rank(writes)
	return slices.DeleteFunc(writes, func(w write) bool {
		behind := keys.keepsBack(w.op, &r.p.machine.locks) || lines[w.ticket.Line]
		if behind {
			r.wait(w)
		}
		return behind
	})
}

// arrange ranks the writes of an entry. If some of them unlock, it places those.
func (r *proposer) arrange(writes []write) {
	if r.waiting.rank(writes); !slices.ContainsFunc(writes, func(w write) bool { return unlocks(w.op) }) {
		return
	}
	if movesClock(writes[len(writes)-1].op) { // it stays last, and waits for no lock
		writes = writes[:len(writes)-1]
	}
	r.readWaits.Store(false)
	r.placeUnlocks(writes)
}

// pass follows the answers to all writes of an entry, and lifts its barrier. If the entry is of a former term, a
// later entry may be the barrier by now.
func (r *proposer) pass(f *flight) {
	if f.barrier && r.waiting.barrier.CompareAndSwap(f.sequence, 0) {
		r.queue.signal()
	}
}

// expireWaiting refuses the waiting writes whose time is up, or all if this replica does not lead.
func (r *proposer) expireWaiting(leads bool) {
	if r.waiting.count.Load() == 0 {
		return
	}
	now := time.Now()
	over := r.waiting.take(func(w *waiter) bool {
		if leads && now.Before(w.giveUp) {
			r.wakeBy(w.giveUp)
			return false
		}
		return true
	})
	for _, w := range over {
		reason := kv.ErrNotLeader
		if leads {
			reason = r.obstacle(w.op)
		}
		r.p.refuse(w.done, reason)
	}
}

// resumed proposes the waiting writes that are free, and reports whether those in the queue may follow.
func (r *proposer) resumed() bool {
	for r.waiting.barrier.Load() == 0 {
		if r.waiting.count.Load() == 0 { // only after the barrier is it complete
			return true
		}
		if !r.room() {
			return false
		}
		free, contended := r.takeFree()
		for _, w := range contended {
			w.done(kv.Outcome{}, kv.ErrContended)
		}
		if len(free) == 0 {
			return true
		}
		f := newFlight()
		f.writes = append(f.writes, free...)
		f.resumed = true
		r.send(f)
	}
	return false
}

// takeFree removes the writes that need not wait any longer, as many as fit an entry, and those that must not.
func (r *proposer) takeFree() (free, contended []write) {
	m, slots, keys, ops, bytes := r.p.machine, r.p.Slots(), wanted{}, 0, 0
	rules, level := m.rules.Load(), r.p.releaseLevel.Load()
	blockedLines := lineSet{} // a lock may be released during the walk
	r.waiting.take(func(w *waiter) bool {
		if ops >= r.p.o.entryOps || bytes >= entryBytes {
			return false
		}
		heldUp := rules.HoldUp(w.op, slots, level)
		blocked := heldUp || kv.AnyHashKey(w.op, m.locks.locked) || keys.keepsBack(w.op, &m.locks) || commits(w.op) && r.p.hold.active()
		if s, ok := w.op.(*kv.KeyStep); ok && !s.Within(slots) {
			blocked = false // apply will refuse it, and its coordinator then divides it
		}
		if blocked && mustNotWait(w.op) {
			contended = append(contended, w.write)
			return true
		}
		if soon := time.Now().Add(passPatience); heldUp && spansShards(w.op) && soon.Before(w.giveUp) {
			w.giveUp = soon
			r.wakeBy(soon)
		}
		if !heldUp && (blocked || takesLocks(w.op)) { // transactions that read go on during a pass
			keys.add(w.op)
		}
		if blocked || blockedLines[w.ticket.Line] {
			blockedLines.add(w.write)
			return false
		}
		if ops, bytes = ops+1, bytes+w.size; ops > 1 && bytes > entryBytes {
			return false
		}
		free = append(free, w.write)
		return true
	})
	return free, contended
}
