package apply

import (
	"bytes"
	"cmp"
	"errors"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/deferred"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// This file has what a lazy write does to a large span of records without visiting them. A delete becomes
// one range tombstone in the engine, unless somebody must be told of each record. That delete, and every
// change of a hash key's expiry, becomes a rule of package deferred; rewrite.go finishes the rules.

// Limits are the numbers of records that a lazy write, or a step of a pass, changes one by one. That takes
// a few milliseconds. Range tombstones slow every read of their memtable, and a rule that is owed holds up
// its hash key, so both are kept rare.
type Limits struct {
	Records  int
	Expiries int // if nobody is told
}

// EagerLimits decide what is stored, and must never change. Only tests assign to them, before any replica
// opens, so that a hash key of a few records counts as large.
var EagerLimits = Limits{Records: 2048, Expiries: 256}

// owes reports whether the feed or another cluster needs each record that is changed.
func (o *op) owes() bool { return o.follow || o.state.DeletesFrom > 0 }

// visitsDeletes reports whether each deleted record must pass op.change, now or in a pass.
func (o *op) visitsDeletes() bool { return o.owes() || o.state.Indexes.OfFields() }

// eagerLimit returns the number of records of a hash key that a lazy write changes one by one, or 0 for all.
func (o *op) eagerLimit(prefix []byte, expiry bool) int {
	switch {
	case (expiry || o.visitsDeletes()) && o.state.Deferred.Full(prefix):
		return 0
	case expiry && !o.owes():
		return o.limits.Expiries
	}
	return o.limits.Records
}

// removeLazily deletes the records of a span within one hash key, however many they are.
func (o *op) removeLazily(s kv.Span) error {
	var keys [][]byte
	var cost indexCost
	size, large := 0, false
	err := o.walk(s.Lower, s.Upper, false, func(k []byte, rec found) (bool, error) {
		keys, size = append(keys, o.run.clone(k)), size+overhead+len(k)+len(rec.value)
		large = len(keys) > o.limits.Records || len(keys) > 1 && size > object.EagerRemoveBytes
		if o.indexedBeyond(entryIndexBytes) {
			large = large || o.addRemoval(&cost, 0, k, rec.value)
		} else {
			large = large || (o.addRemoval(&cost, o.limits.stepWork(), k, rec.value) && len(keys) > 1)
		}
		return !large, nil
	})
	if o.made += size; err != nil {
		return err
	}
	if large {
		return o.removeAll(s)
	}
	for _, k := range keys {
		o.erase(k)
	}
	return nil
}

// removeAll deletes the records of a span within one hash key at a fixed cost.
func (o *op) removeAll(s kv.Span) error {
	o.inherited = inheritedExpiry{} // a rule need not add to the batch
	s = kv.Span{Lower: bytes.Clone(s.Lower), Upper: bytes.Clone(s.Upper)}
	needsPass := o.visitsDeletes()
	if needsPass && !o.owes() && o.made <= maxMade && o.has(release.UnindexedDeletes) {
		indexed, all, err := o.indexedRows(s)
		if err != nil {
			return err
		}
		for _, k := range indexed {
			o.purge(k)
		}
		needsPass = !all
	}
	if !needsPass {
		o.deleteRange(s)
		return nil
	}
	o.run.hidden = append(o.run.hidden, s)
	return o.addRule(deferred.Rule{Span: s, Removes: true})
}

// indexedRows returns the keys of the rows of a span within one hash key that lie under the prefix of some index. If
// they are too many to be deleted one by one, it returns none, and all is false.
func (o *op) indexedRows(s kv.Span) (keys [][]byte, all bool, err error) {
	hashKey := (&deferred.Rule{Span: s}).HashKey()
	var cost indexCost
	size := 0
	for _, x := range o.state.Indexes.All {
		if x.Fields == nil || len(x.Fields.Prefix) == 0 || len(hashKey) == 0 {
			return nil, false, nil
		}
		covered := s.And(kv.SpanOf(hashKey, x.Fields.Prefix))
		if covered.Empty() {
			continue
		}
		few := true
		rows := engine.IterOptions{Lower: covered.Lower, Upper: covered.Upper}
		err := o.walkRows(rows, func(k []byte, rec found) (bool, error) {
			if o.state.Remembers(rec.Header) {
				keys = append(keys, o.run.clone(k))
				size += overhead + len(k) + len(rec.value)
				costly := o.addRemoval(&cost, o.limits.stepWork(), k, rec.value)
				few = !costly && len(keys) <= o.limits.Expiries && size <= object.EagerRemoveBytes
			}
			return few, nil
		})
		if err != nil || !few {
			return nil, false, err
		}
	}
	return keys, true, nil
}

// deleteRange deletes all rows of a span from the engine, with the rules that have no others. Nobody is told.
func (o *op) deleteRange(s kv.Span) {
	o.settle()
	o.batch.DeleteRange(s.Lower, s.Upper)
	o.run.removeRange(s)
	o.facts.forget()
	if len(o.state.Deferred.Near(s.Lower)) > 0 {
		o.state.Deferred = o.state.Deferred.Edit(s.Lower, func(list []deferred.Rule) []deferred.Rule {
			return slices.DeleteFunc(list, func(r deferred.Rule) bool { return s.Has(r.Lower) && bytes.Compare(r.Upper, s.Upper) <= 0 })
		})
	}
}

// expireAll gives the live records of a span, the fields of a hash key, that key's expiry at a fixed cost.
func (o *op) expireAll(s kv.Span, keyMS uint64) error {
	r := deferred.Rule{Span: s, KeyMS: keyMS}
	if o.stampMS < o.state.KeysExpireMS { // or none of them has another yet
		r.HoldMS = o.stampMS
	}
	o.state.NoteKeyExpiry(o.batch, keyMS)
	return o.addRule(r)
}

// addRule puts a rule in force for all that has been written so far. What follows in the entry has a higher
// version, so that it is not concerned. The rule dates from now, unless it has a time.
func (o *op) addRule(r deferred.Rule) error {
	r.SinceMS, r.Owed = cmp.Or(r.SinceMS, o.stampMS), o.owes() || r.Removes && o.visitsDeletes()
	if o.has(release.StampedRules) {
		r.StampMS = o.stampMS
	}
	if o.state.DeletesFrom > 0 { // other clusters rank the rule by its time, and all that follows above it
		o.advance(r.SinceMS + 1)
	}
	if err := o.nextVersion(); err != nil {
		return err
	}
	if r.Version = o.version; o.follow {
		o.changes.feed.Note(r.AppendTo(nil), true)
	}
	o.facts.forget()
	o.state.Deferred = o.state.Deferred.Edit(r.Lower, func(list []deferred.Rule) []deferred.Rule { return o.withRule(list, r) })
	return nil
}

// withRule adds a rule to those near it. Repeated changes of an expiry share one rule.
func (o *op) withRule(list []deferred.Rule, r deferred.Rule) []deferred.Rule {
	last := len(list) - 1
	for last >= 0 && list[last].And(r.Span).Empty() {
		last--
	}
	if last >= 0 && !r.Removes {
		if both, ok := list[last].Extend(&r, o.state.Drops.Newest()); ok {
			list[last] = both
			return list
		}
	}
	for i := range list {
		if old := &list[i]; !old.Removes && !old.And(r.Span).Empty() { // its expiry does not tell the end of the records any more
			old.Mixed = true
		}
	}
	return append(list, r)
}

// beforePut keeps Rule.Mixed true to a record that is about to be stored. The first record after a large hash
// key has expired deletes the old ones instead, which every later walk would have to step over.
func (o *op) beforePut(key []byte, h *record.Header) {
	if h.ExpiredAt(o.nowSec) {
		return
	}
	differs := func(r *deferred.Rule) bool { return !r.Mixed && r.Has(key) && (r.Removes || r.KeyMS != h.Exact.KeyMS) }
	near := o.state.Deferred.Near(key)
	for i := range near {
		if r := &near[i]; r.Has(key) && o.dropIfEmpty(r) {
			break
		}
	}
	if !slices.ContainsFunc(o.state.Deferred.Near(key), func(r deferred.Rule) bool { return differs(&r) }) {
		return
	}
	o.state.Deferred = o.state.Deferred.Edit(key, func(list []deferred.Rule) []deferred.Rule {
		for i := range list {
			list[i].Mixed = list[i].Mixed || differs(&list[i])
		}
		return list
	})
}

// dropIfEmpty ends a rule by deleting its whole span, if nothing there is alive and nobody needs the rows.
func (o *op) dropIfEmpty(r *deferred.Rule) bool {
	needs := func(other deferred.Rule) bool { return (other.Owed || other.Reserves()) && !other.And(r.Span).Empty() }
	if !r.EmptyAt(o.stampMS) || o.state.DeletesFrom > 0 || o.state.Timers.Run() || o.state.Indexes.OfFields() ||
		slices.ContainsFunc(o.state.Deferred.Near(r.Lower), needs) {
		return false
	}
	o.deleteRange(r.Span)
	return true
}

// catchUp precedes every write of a record. If a rule has changed the record and the feed has not been told
// yet, it is told now, so that the changes of a record keep their order. A failed read is saved for endChanges.
func (o *op) catchUp(key []byte) {
	if !slices.ContainsFunc(o.state.Deferred.Near(key), func(r deferred.Rule) bool { return r.Owed && r.Has(key) }) {
		return
	}
	rec, ok, err := o.unresolved(key)
	if ok && o.state.Remembers(rec.Header) {
		o.rewriteRecord(o.run.clone(key), found{rec.Header, o.run.clone(rec.value)})
	}
	o.changes.err = errors.Join(o.changes.err, err)
}
