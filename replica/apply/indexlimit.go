package apply

import (
	"fmt"
	"maps"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/eval"
)

// An atomic write is one batch in memory, and nothing can be taken out of a batch again. So its index entries are
// counted before its first change. Most writes have too few records to reach the limit, and need no count.

// maxWriteIndexBytes bounds the indexCost.bytes of one write. It decides outcomes, and must never change.
const maxWriteIndexBytes = 40 << 20

// tooManyEntries is the Outcome.Results of a refused write. Unlike an error, it is stored under the write's id.
const tooManyEntries = "index entries"

var errTooManyEntries = fmt.Errorf("%w: the records of the write have more than %d MB of index entries; "+
	"change fewer at once", kv.ErrTooLarge, maxWriteIndexBytes>>20)

// refuseForEntries gives the write at hand its outcome.
func (o *op) refuseForEntries() {
	o.out.Status, o.out.Results = kv.Invalid, []byte(tooManyEntries)
}

// explainRefusal adds the error to an outcome of refuseForEntries.
func explainRefusal(out *kv.Outcome) {
	if out.Status == kv.Invalid && string(out.Results) == tooManyEntries {
		out.Refusal = errTooManyEntries
	}
}

// entryBound gives the highest indexCost.bytes that changes can have, whatever the values of their records.
type entryBound struct{ fixed, perKeyByte int }

// unbounded is beyond every limit.
const unbounded = maxWriteIndexBytes + 1

func boundOf(indexes *kv.Indexes) (b entryBound) {
	const (
		versions     = 2 // the old value and the new one
		longestField = 2*expr.KeyCut + 3
		framing      = 8 + key.SlotLen + 2 + 2 // the index's id, the slot, and the lengths of hash key and fields
	)
	perEntry := overhead + len(engine.FieldIndexPrefix) + framing
	for i := range indexes.All {
		b.fixed += versions * perEntry
		b.perKeyByte += versions
		x := indexes.All[i].Fields
		switch {
		case x == nil:
		case expr.Multivalued(x.Paths) == 0:
			b.fixed += versions * x.Paths.Len() * longestField
		default:
			b.fixed += versions * (expr.MaxKeysBytes + expr.MaxElements*perEntry)
		}
	}
	return b
}

func (b entryBound) ofRecord(keyLen int) int { return b.fixed + b.perKeyByte*keyLen }

func (b entryBound) ofMutations(hashKey []byte, list []kv.Mutation) (most int) {
	for i := range list {
		if list[i].Kind == kv.KindRemoveRange {
			return unbounded
		}
		most += b.ofRecord(len(hashKey) + len(list[i].SortKey))
	}
	return most
}

func (b entryBound) ofWrite(w kv.Write) int {
	switch w := w.(type) {
	case *kv.Put:
		return b.ofRecord(len(w.Key))
	case *kv.Remove:
		return b.ofRecord(len(w.Key))
	case *kv.Add:
		return b.ofRecord(len(w.Key))
	case *kv.Mutate:
		return b.ofMutations(w.HashKey, w.Mutations)
	case *kv.Txn:
		return max(b.ofMutations(w.HashKey, w.Then), b.ofMutations(w.HashKey, w.Else))
	}
	return unbounded
}

// entryCount adds up the index entries of changes that have not been made.
type entryCount struct {
	o      *op
	left   int                 // of the limit
	values map[string]rowValue // that the changes so far leave
}

// add counts a mutation or an effect on one record. Ranges, which have their own budget, count for nothing.
func (c *entryCount) add(kind kv.Kind, stored, value []byte) {
	if c.left < 0 || (kind != kv.KindPut && kind != kv.KindRemove && kind != kv.KindExpire) {
		return
	}
	before, changed := c.values[string(stored)]
	if !changed {
		before, _ = c.o.indexedValue(stored)
	}
	after := rowValue{value, kind == kv.KindPut}
	if kind != kv.KindExpire {
		enter(&c.values, string(stored), after)
	}
	c.left -= c.o.fieldCost(stored, before, after).bytes
}

// fits reports whether the changes are within the limit. If not, counting them has used up the log entry's budget.
func (c *entryCount) fits() bool {
	if c.left < 0 {
		c.o.indexed.bytes += unbounded
	}
	return c.left >= 0
}

// mutationsFit reports whether mutations that cannot fail have at most limit bytes of index entries. listed, unless it
// is nil, has the records of their ranges.
func (o *op) mutationsFit(hashKey []byte, list []kv.Mutation, listed *listedRanges, limit int) bool {
	if !o.countsFieldEntries() || boundOf(o.state.Indexes).ofMutations(hashKey, list) <= limit {
		return true
	}
	count := entryCount{o: o, left: limit}
	for i := range list {
		count.add(list[i].Kind, key.AppendStored(nil, hashKey, list[i].SortKey), list[i].Value)
	}
	if listed != nil {
		for _, stored := range slices.Concat(listed.keys...) {
			count.add(kv.KindRemove, stored, nil)
		}
	}
	return count.fits()
}

// effectsFit reports whether evaluated parts are within maxWriteIndexBytes.
func (o *op) effectsFit(parts []kv.Part, done []eval.Evaluated) bool {
	if !o.countsFieldEntries() {
		return true
	}
	each := func(visit func(hashKey []byte, e *txn.Effect)) {
		for i := range done {
			for j := range done[i].Effects {
				if e := &done[i].Effects[j]; e.Kind == kv.KindPut || e.Kind == kv.KindRemove {
					visit(parts[i].HashKey, e)
				}
			}
		}
	}
	bound, most := boundOf(o.state.Indexes), 0
	each(func(hashKey []byte, e *txn.Effect) { most += bound.ofRecord(len(hashKey) + len(e.SortKey)) })
	if most <= maxWriteIndexBytes {
		return true
	}
	count := entryCount{o: o, left: maxWriteIndexBytes}
	each(func(hashKey []byte, e *txn.Effect) {
		count.add(e.Kind, key.AppendStored(nil, hashKey, e.SortKey), e.Value)
	})
	return count.fits()
}

// editFits reports whether operations on the hash key are within maxWriteIndexBytes. Only running them tells what they
// change, so it does that on a draft.
func (s *hashStore) editFits(ops []byte, env object.Env) (bool, error) {
	if !s.o.countsFieldEntries() {
		return true, nil
	}
	base := *s
	base.unchanging = true
	draft := eval.NewBuffer(&base, env.NowMS)
	_, work, err := object.Run(nil, draft, ops, env)
	// Costly fields stay below the draft after their delete. It may thus run out of work before the real operations do.
	endedEarly := work > object.MaxWork && slices.Contains(slices.Collect(maps.Values(base.costly)), true)
	if err != nil || endedEarly {
		return false, err
	}
	return s.o.effectsFit([]kv.Part{{HashKey: s.hashKey}}, []eval.Evaluated{{Effects: draft.Effects()}}), nil
}

// uncountedBinBytes is the size of a record's bins, times the number of indexes, up to which binsFit does not count.
// An element takes at least one byte, and its entry fewer than 128.
const uncountedBinBytes = maxWriteIndexBytes / 128

// binsFit reports whether a record of model bins is within maxWriteIndexBytes.
func (o *op) binsFit(stored []byte, r *row.Row) bool {
	if !o.countsEntries() || len(r.Bins)*len(o.state.Indexes.All) <= uncountedBinBytes {
		return true
	}
	left := maxWriteIndexBytes / (overhead + len(AppendIndexEntry(nil, 0, nil, stored)) + bins.IndexValueLen)
	for i := range o.state.Indexes.All {
		if x := &o.state.Indexes.All[i].Index; x.Set == "" || x.Set == string(r.Set) {
			x.Entries(r.Bins, func([bins.IndexValueLen]byte, []byte) bool {
				left--
				return left >= 0
			})
		}
	}
	return left >= 0
}
