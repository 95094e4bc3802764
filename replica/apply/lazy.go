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

// This file implements lazy writes, which change a large span of records without visiting each one. A delete
// becomes a single range tombstone in the engine, unless the change feed, duplication or an index needs to
// process each record. In that case the delete becomes a rule of package deferred, as does every change to a
// hash key's expiry. rewrite.go later applies the rules to the stored rows.

// Limits holds the maximum number of records that are changed individually by a lazy write or by one step of a
// background pass. Changing that many takes a few milliseconds. The limits are high enough to keep the
// alternatives rare: a range tombstone slows down every read of its memtable, and a deferred rule whose changes
// are still unreported blocks writes to its hash key.
type Limits struct {
	Records  int
	Expiries int // limit for expiry changes that do not have to be reported
}

// EagerLimits are the limits in use. They determine what is stored, and must never change. Only tests modify
// them, before any replica is opened, so that a hash key with a few records counts as large.
var EagerLimits = Limits{Records: 2048, Expiries: 256}

// reportsChanges reports whether each changed record must be reported to the change feed or to another cluster.
func (o *op) reportsChanges() bool { return o.follow || o.state.DeletesFrom > 0 }

// visitsDeletes reports whether each deleted record must go through op.change, either now or in a later
// background pass.
func (o *op) visitsDeletes() bool { return o.reportsChanges() || o.state.Indexes.OfFields() }

// eagerLimit returns the maximum number of a hash key's records that a lazy write changes individually. 0
// means no limit.
func (o *op) eagerLimit(prefix []byte, expiry bool) int {
	switch {
	case (expiry || o.visitsDeletes()) && o.state.Deferred.Full(prefix):
		return 0
	case expiry && !o.reportsChanges():
		return o.limits.Expiries
	}
	return o.limits.Records
}

// removeLazily deletes all records in a key span that lies within one hash key. If the span has only a few
// records, they are deleted one by one. Otherwise the method calls removeAll.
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
	o.inherited = inheritedExpiry{} // adding a rule may leave the batch length unchanged, so reset the cache explicitly
	s = kv.Span{Lower: bytes.Clone(s.Lower), Upper: bytes.Clone(s.Upper)}
	needsPass := o.visitsDeletes()
	if needsPass && !o.reportsChanges() && o.made <= maxMade && o.has(release.UnindexedDeletes) {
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

// indexedRows returns the keys of the rows in s, a span within one hash key, that match the sort key prefix of
// some index. If there are too many to delete individually, it returns no keys and false.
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

// deleteRange deletes all rows in s from the engine, and removes the deferred rules that lie entirely within
// s. The deletes are not reported to the change feed or to other clusters.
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

// expireAll sets the hash key's expiry to keyMS on all live records in s, the span of the key's fields. The
// cost is independent of the number of records.
func (o *op) expireAll(s kv.Span, keyMS uint64) error {
	r := deferred.Rule{Span: s, KeyMS: keyMS}
	if o.stampMS < o.state.KeysExpireMS { // otherwise no live field can have a key expiry yet
		r.HoldMS = o.stampMS
	}
	o.state.NoteKeyExpiry(o.batch, keyMS)
	return o.addRule(r)
}

// addRule adds the deferred rule r, which applies to the records in its span that have been written so far.
// Later writes in the same log entry get a higher version, so the rule does not affect them. If r.SinceMS is
// zero, addRule sets that field to the current time.
func (o *op) addRule(r deferred.Rule) error {
	r.SinceMS, r.Owed = cmp.Or(r.SinceMS, o.stampMS), o.reportsChanges() || (r.Removes && o.visitsDeletes())
	if o.has(release.StampedRules) {
		r.StampMS = o.stampMS
	}
	if o.state.DeletesFrom > 0 { // other clusters order writes by time, so later writes need a later time than the rule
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

// withRule adds r to list, the rules for nearby keys. Repeated changes of the same expiry are merged into one
// rule.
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
		// the old rule's expiry no longer determines when all its records expire
		if old := &list[i]; !old.Removes && !old.And(r.Span).Empty() {
			old.Mixed = true
		}
	}
	return append(list, r)
}

// beforePut sets Rule.Mixed on the deferred rules that cover a record about to be stored with a different
// expiry. If the record is the first write after a large hash key has expired, beforePut deletes the expired
// records instead, so that later iterations do not have to skip them.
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

// dropIfEmpty deletes the deferred rule r together with all rows in the rule's key span. It does so only if the
// span contains no live record, and nothing still needs the rows. It returns true if the rule was deleted.
func (o *op) dropIfEmpty(r *deferred.Rule) bool {
	needs := func(other deferred.Rule) bool { return (other.Owed || other.Reserves()) && !other.And(r.Span).Empty() }
	if !r.EmptyAt(o.stampMS) || o.state.DeletesFrom > 0 || o.state.Timers.Run() || o.state.Indexes.OfFields() ||
		slices.ContainsFunc(o.state.Deferred.Near(r.Lower), needs) {
		return false
	}
	o.deleteRange(r.Span)
	return true
}

// catchUp must be called before every write of a record. If a deferred rule has changed the record and that
// change is not in the change feed yet, catchUp adds it, so that the feed lists the record's changes in
// order. Read errors are saved and returned later by endChanges.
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
