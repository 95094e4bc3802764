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

// waiting holds the writes that could not be applied yet and must be proposed again. A write stays here until
// its hash keys are unlocked and all deferred changes to those keys have been added to the change feed; see
// deferred.Rule.Owed. postpone.go describes how these writes are ordered.
//
// A transaction needs all of its hash keys at once, so other transactions could starve it by locking those keys
// in turn. To prevent this, a later transaction is not proposed if it would lock a hash key that a waiting
// transaction needs. A transaction step that must not wait stays here only until the lock releases that were
// already proposed have been applied.
type waiting struct {
	barrier atomic.Uint64 // sequence number of the barrier entry in flight, or 0
	count   atomic.Int32  // len(writes)

	mu     sync.Mutex
	writes []waiter // sorted by rank

	ranked uint64 // the last write.rank assigned; guarded by proposer.turn
}

type waiter struct {
	write
	giveUp time.Time
}

// maxWaiters limits the number of waiting writes per shard.
const maxWaiters = 4096

var errOwed = fmt.Errorf("%w: a large change to this hash key is still being added to the change feed", kv.ErrBusy)

// passWaitLimit is how long a transaction step waits for the background rewrite of a large hash key, if the
// transaction may hold locks in other shards. After this time, the coordinator releases those locks and retries,
// so that the rewrite does not also block the hash keys in the other shards.
const passWaitLimit = 20 * time.Millisecond

// heldUp reports whether a write has to wait for a deferred rule.
func (r *proposer) heldUp(op kv.Write) bool {
	return r.p.machine.rules.Load().HoldUp(op, r.p.Slots(), r.p.EntryLevel())
}

func spansShards(op kv.Write) bool {
	s, ok := op.(*kv.KeyStep)
	return ok && !s.Alone
}

// holdsBack reports whether a new write must be queued instead of being proposed directly. This is the case if
// other writes are waiting, or if a barrier is in flight. A barrier is a log entry that must complete before
// anything else is proposed.
func (w *waiting) holdsBack() bool { return w.barrier.Load() != 0 || w.count.Load() > 0 }

// take removes the writes for which choose returns true, and returns them in order. choose may modify the
// writes that it leaves.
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

// commits returns the number of waiting writes that would commit a transaction; see commitHold.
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

// changes reports whether any waiting write would change the given hash key.
func (w *waiting) changes(hashKey []byte) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	same := func(other []byte) bool { return slices.Equal(other, hashKey) }
	return slices.ContainsFunc(w.writes, func(x waiter) bool { return kv.AnyChangedHashKey(x.op, same) })
}

// wait adds w to the waiting list. It is used for a write that could not be applied yet, and must be proposed
// again. If the list is full, the write is rejected.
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

// wanted is a set of hash keys that transactions are waiting for or are about to lock.
type wanted map[string]bool

// add adds the hash keys of op, if op is a transaction step.
func (w wanted) add(op kv.Write) {
	if s, ok := op.(*kv.KeyStep); ok {
		for i := range s.Parts {
			w[string(s.Parts[i].HashKey)] = true
		}
	}
}

// keepsBack reports whether op must wait because it would lock one of the hash keys in the set. A transaction
// attempt that already holds locks in this shard never waits, because the waiting transactions may need those
// locks. An attempt can lock keys of one shard in two steps around the time of a split, when its coordinator
// treats the shard as two.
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
	return ok && (s.NoWait || s.Holds)
}

func unlocks(op kv.Write) bool {
	s, ok := op.(*kv.KeyStep)
	return ok && s.Unlocks()
}

// rank assigns consecutive ranks to the writes that have left the queue for the first time.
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

// add records the ordered sequence (overload.Ticket.Line) that the write w belongs to. It does nothing if the
// write belongs to no such sequence.
func (s lineSet) add(w write) {
	if isOrdered(w) {
		s[w.ticket.Line] = true
	}
}

// inTurn filters writes taken from the queue, and returns those that may be proposed now. A write is added to
// the waiting list instead if it would overtake a waiting transaction, or a waiting write of the same ordered
// sequence (overload.Ticket.Line).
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

// arrange assigns ranks to the writes of an entry. If any of them release locks, it reorders them with
// placeUnlocks.
func (r *proposer) arrange(writes []write) {
	if r.waiting.rank(writes); !slices.ContainsFunc(writes, func(w write) bool { return unlocks(w.op) }) {
		return
	}
	if movesClock(writes[len(writes)-1].op) { // this write must stay last, and never waits for a lock
		writes = writes[:len(writes)-1]
	}
	r.readWaits.Store(false)
	r.placeUnlocks(writes)
}

// pass lets proposals continue after a barrier entry, once all writes of that entry have completed. If the entry
// belongs to an earlier raft term, a later entry may have become the barrier in the meantime. That later barrier
// stays in effect.
func (r *proposer) pass(f *flight) {
	if f.barrier && r.waiting.barrier.CompareAndSwap(f.sequence, 0) {
		r.queue.signal()
	}
}

// expireWaiting rejects the waiting writes that have timed out, or all of them if this replica is not the
// leader.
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

// resumed proposes the waiting writes that are no longer blocked, and reports whether queued writes may be
// proposed next.
func (r *proposer) resumed() bool {
	for r.waiting.barrier.Load() == 0 {
		if r.waiting.count.Load() == 0 { // the count is final only after the barrier is lifted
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

// takeFree removes two groups of writes from the waiting list. free contains writes that are no longer
// blocked, up to the size of one entry. contended contains blocked writes that must not wait.
func (r *proposer) takeFree() (free, contended []write) {
	m, slots, keys, ops, bytes := r.p.machine, r.p.Slots(), wanted{}, 0, 0
	rules, level := m.rules.Load(), r.p.EntryLevel()
	blockedLines := lineSet{} // a lock may be released during the iteration
	r.waiting.take(func(w *waiter) bool {
		if ops >= r.p.o.entryOps || bytes >= entryBytes {
			return false
		}
		heldUp := rules.HoldUp(w.op, slots, level)
		blocked := heldUp || kv.AnyHashKey(w.op, m.locks.locked) || keys.keepsBack(w.op, &m.locks) || commits(w.op) && r.p.hold.active()
		if s, ok := w.op.(*kv.KeyStep); ok && !s.Within(slots) {
			blocked = false // apply will reject the step, and its coordinator will then split it
		}
		if blocked && mustNotWait(w.op) {
			contended = append(contended, w.write)
			return true
		}
		if soon := time.Now().Add(passWaitLimit); heldUp && spansShards(w.op) && soon.Before(w.giveUp) {
			w.giveUp = soon
			r.wakeBy(soon)
		}
		if !heldUp && (blocked || takesLocks(w.op)) { // read-only transactions may proceed during a pass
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
