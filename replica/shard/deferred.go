package shard

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/deferred"
)

// rewriter is the leader's part in the rules of package deferred. It proposes the steps of their passes, one
// at a time, so that each takes turns with the entries of clients.
type rewriter struct {
	p        *Shard
	stepping atomic.Bool
	turn     int // guarded by stepping
	warning  sync.Once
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
		r.p.proposer.refuseIfPassesLackSpace()
		return
	}
	r.p.propose(command.KindRewrite, r.stepOf(rule).AppendTo(nil), func(error) {
		r.stepping.Store(false)
	})
}

func (r *rewriter) stepOf(rule *deferred.Rule) command.Rewrite {
	keeps := r.p.machine.keepsFor.Load()
	return command.Rewrite{Forget: keeps != nil && !keeps.Owns(rule.Lower), Short: release.ShortRewrites.In(r.p.releaseLevel.Load()), Prefix: rule.Prefix()}
}

// next chooses among the rules that are due, in turn, or returns nil. Those that are owed get three steps of
// four, since writes may be waiting for them.
func (r *rewriter) next(rules *deferred.Rules) *deferred.Rule {
	slots, keeps := r.p.Slots(), r.p.machine.keepsFor.Load()
	all := slices.DeleteFunc(rules.Due(max(r.p.NowMS(), r.p.ClockMS())), func(rule *deferred.Rule) bool {
		if !slots.Owns(rule.Lower) {
			return keeps == nil || keeps.Owns(rule.Lower) // the split may be tried again
		}
		return r.awaitsRoll(rules, rule) || r.awaitsLevel(rules, rule) || r.awaitsSpace(rules, rule)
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

// awaitsSpace reports whether some replica lacks the space for a step. Unless the records of the hash key are gone,
// a pass stores each of them again.
//
// While a write waits for the pass, the steps are a part of that write. Like any write, they may then use the full
// disks of a minority. They never take a reserve: a replica without one could not apply the entries that free its disk.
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

// awaitsRoll reports whether a lock has reserved the records of a rule's hash key, so that a step would do nothing.
func (r *rewriter) awaitsRoll(rules *deferred.Rules, rule *deferred.Rule) bool {
	if !r.p.machine.locks.locked(rule.HashKey()) {
		return false
	}
	first, _ := rules.Oldest(rule.Prefix())
	return first.Reserves()
}

// awaitsLevel reports whether a step would destroy the rule of another hash key, as it does below release.StampedRules.
// Reads are right without the pass.
func (r *rewriter) awaitsLevel(rules *deferred.Rules, rule *deferred.Rule) bool {
	if release.StampedRules.In(r.p.releaseLevel.Load()) {
		return false
	}
	if first, _ := rules.Oldest(rule.Prefix()); !rules.SharesVersion(first) {
		return false
	}
	r.warning.Do(func() {
		r.p.machine.log.Warn(
			"some large hash keys of this restored table cannot be written until the upgrade is completed with cluster finalize")
	})
	return true
}

// OwesChanges reports whether the feed has yet to be told of all records of some large write.
func (p *Shard) OwesChanges() bool { return p.machine.rules.Load().OwesAny() }

// RenewsVersionsOf reports whether a pass is giving the records of a hash key new versions, as it does for an owed rule
// without a stamp.
func (p *Shard) RenewsVersionsOf(hashKey []byte) bool {
	rule := p.machine.rules.Load().OwedOf(hashKey)
	return rule != nil && !rule.Stamped()
}
