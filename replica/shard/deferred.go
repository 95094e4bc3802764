package shard

import (
	"slices"
	"sync/atomic"

	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/deferred"
)

// rewriter runs on the leader, and rewrites the records that deferred rules cover; see package deferred. It
// divides each rewrite into steps and proposes one step at a time, so that the steps are interleaved with client
// writes.
type rewriter struct {
	p        *Shard
	stepping atomic.Bool
	turn     int // guarded by stepping
}

// push proposes a step if one is due, without blocking. It is called after each batch of applied entries has
// been answered, and once a second.
func (r *rewriter) push() {
	rules := r.p.machine.rules.Load()
	if rules == nil || !r.p.leadership.get().mine || !r.stepping.CompareAndSwap(false, true) {
		return
	}
	rule := r.next(rules)
	if rule == nil {
		r.stepping.Store(false)
		r.p.proposer.refuseIfPassesLackSpace()
		return
	}
	r.p.propose(command.KindRewrite, r.stepOf(rule).AppendTo(nil), func(error) {
		r.stepping.Store(false)
	})
}

func (r *rewriter) stepOf(rule *deferred.Rule) command.Rewrite {
	keeps := r.p.machine.keepsFor.Load()
	return command.Rewrite{Forget: keeps != nil && !keeps.Owns(rule.Lower), Short: true, Prefix: rule.Prefix()}
}

// next chooses one of the due rules in round-robin order, or returns nil. Rules with Owed set get three out
// of four steps, because writes may be waiting for them.
func (r *rewriter) next(rules *deferred.Rules) *deferred.Rule {
	slots, keeps := r.p.Slots(), r.p.machine.keepsFor.Load()
	all := slices.DeleteFunc(rules.Due(max(r.p.NowMS(), r.p.ClockMS())), func(rule *deferred.Rule) bool {
		if !slots.Owns(rule.Lower) {
			return keeps == nil || keeps.Owns(rule.Lower) // the split may be retried
		}
		return r.awaitsRoll(rules, rule) || r.awaitsSpace(rules, rule)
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

// awaitsSpace reports whether the next step of a rule's pass must wait because some replica is low on disk
// space. A pass needs space because it rewrites every record of the hash key, unless the records are being
// deleted.
//
// While a client write is waiting for the pass, the steps count as part of that write. Like any write, the steps
// may then proceed even if a minority of the disks is full. They never use a disk's reserved space, because a
// replica needs that space to apply the entries that free its disk.
func (r *rewriter) awaitsSpace(rules *deferred.Rules, rule *deferred.Rule) bool {
	frees := rule.Reserves() || slices.ContainsFunc(rules.Near(rule.Lower), func(other deferred.Rule) bool {
		ends := other.Removes || other.KeyMS != 0 && other.KeyMS < r.p.NowMS()
		return ends && !other.And(rule.Span).Empty()
	})
	if r.p.hasSpaceFor(frees) {
		return false
	}
	awaited := rules.OwedOf(rule.HashKey()) != nil && r.p.proposer.waiting.changes(rule.HashKey())
	return !awaited || r.p.onlyReserveLeft() || !allowsPass(r.p.group.MajoritySpace(), frees)
}

// awaitsRoll reports whether the rewrite for a deferred rule must wait until a transaction releases its lock on
// the rule's hash key. This is the case if the lock has reserved the key's records, because a rewrite step would
// then have no effect.
func (r *rewriter) awaitsRoll(rules *deferred.Rules, rule *deferred.Rule) bool {
	if !r.p.machine.locks.locked(rule.HashKey()) {
		return false
	}
	first, _ := rules.Oldest(rule.Prefix())
	return first.Reserves()
}

// OwesChanges reports whether a deferred large write still has record changes to add to the change feed.
func (p *Shard) OwesChanges() bool { return p.machine.rules.Load().OwesAny() }

// RenewsVersionsOf reports whether a background rewrite is assigning new versions to the records of a hash key.
// This happens for a deferred rule that has unreported changes (Rule.Owed) and no Rule.StampMS.
func (p *Shard) RenewsVersionsOf(hashKey []byte) bool {
	rule := p.machine.rules.Load().OwedOf(hashKey)
	return rule != nil && !rule.Stamped()
}
