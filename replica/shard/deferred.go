package shard

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/deferred"
	"github.com/arionkv/arion/replica/record"
)

// rewriter is the leader's part in the rules of package deferred. It proposes the steps of their passes, one
// at a time, so that each takes turns with the entries of clients.
type rewriter struct {
	p        *Shard
	stepping atomic.Bool
	turn     int // guarded by stepping
}

// push proposes a step if one is due, and does not wait. It is called after the answers of each run, and
// once a second.
func (r *rewriter) push() {
	rules := r.p.machine.rules.Load()
	if rules == nil || !r.p.leadership.get().mine || !r.stepping.CompareAndSwap(false, true) {
		return
	}
	rule := r.next(rules)
	if rule == nil {
		r.stepping.Store(false)
		return
	}
	r.p.propose(command.KindRewrite, r.stepOf(rule).AppendTo(nil), func(error) {
		r.p.proposer.liftBarrier()
		r.stepping.Store(false)
	})
}

func (r *rewriter) stepOf(rule *deferred.Rule) command.Rewrite {
	keeps := r.p.machine.keepsFor.Load()
	return command.Rewrite{Forget: keeps != nil && !keeps.Owns(rule.Lower), Prefix: rule.Prefix()}
}

// next chooses among the rules that are due, in turn, or returns nil. Those that are owed get three steps of
// four, since writes may be waiting for them.
func (r *rewriter) next(rules *deferred.Rules) *deferred.Rule {
	slots, keeps := r.p.Slots(), r.p.machine.keepsFor.Load()
	all := slices.DeleteFunc(rules.Due(max(r.p.NowMS(), r.p.ClockMS())), func(rule *deferred.Rule) bool {
		return !slots.Owns(rule.Lower) && (keeps == nil || keeps.Owns(rule.Lower)) // the split may be tried again
	})
	if len(all) == 0 {
		return nil
	}
	r.turn++
	if slices.ContainsFunc(all, func(rule *deferred.Rule) bool { return rule.Owed }) && r.turn%4 != 0 {
		all = slices.DeleteFunc(all, func(rule *deferred.Rule) bool { return !rule.Owed })
	}
	return all[r.turn/4%len(all)]
}

// hold keeps compactions behind the earliest deferred.Rule.HoldMS that a crash could bring back. A pass
// lifts a hold by rewriting records. Until those are durable, the replay of the log needs the old ones.
type hold struct {
	mu sync.Mutex
	// now is the hold of the stored state. durable is the earliest since the start of the last flush that
	// has ended, and next since that of the last one that has begun. All are Unix milliseconds; 0 = none.
	now, durable, next uint64
	flushing           bool
}

// limit notes the hold of a state that has been stored, and returns the second up to which compactions may go.
func (h *hold) limit(holdMS uint64, purgeSec uint32) uint32 {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.now, h.durable, h.next = holdMS, deferred.Earlier(h.durable, holdMS), deferred.Earlier(h.next, holdMS)
	if h.durable == 0 {
		return purgeSec
	}
	return min(purgeSec, record.SecondsAt(h.durable))
}

// liftAfterMS is the age from which a hold that is only waiting for a flush is worth one.
const liftAfterMS = 30_000

// liftHold flushes the engine in the background, if that lets compactions go on. They learn of it with the next entry.
func (m *machine) liftHold() {
	h := &m.hold
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.flushing || h.durable == h.now || h.durable+liftAfterMS > m.clockMS.Load() {
		return
	}
	e, err := m.engines.acquire()
	if err != nil {
		return // closed
	}
	h.flushing, h.next = true, h.now
	go func() {
		defer e.Release()
		err := e.Flush() // raft's next Sync meets the error too
		h.mu.Lock()
		defer h.mu.Unlock()
		if h.flushing = false; err == nil {
			h.durable = h.next
		}
	}()
}
