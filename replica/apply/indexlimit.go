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

// This file rejects writes that would change too many index entries. An atomic write goes into one in-memory
// batch, and rows cannot be removed from a batch, so the index entries are counted before the write changes
// anything. Most writes have too few records to reach the limit, and skip the count.

// maxWriteIndexBytes is the maximum indexCost.bytes of one write. It affects the results of writes, and must
// never change.
const maxWriteIndexBytes = 40 << 20

// tooManyEntries is the value of Outcome.Results for a write that exceeds maxWriteIndexBytes. Results is used
// because, unlike an error, it is stored under the write's ID for retries.
const tooManyEntries = "index entries"

var errTooManyEntries = fmt.Errorf("%w: the records of the write have more than %d MB of index entries; "+
	"change fewer records per request", kv.ErrTooLarge, maxWriteIndexBytes>>20)

// refuseForEntries rejects the current write because it would change too many index entries.
func (o *op) refuseForEntries() {
	o.out.Status, o.out.Results = kv.Invalid, []byte(tooManyEntries)
}

// explainRefusal sets out.Refusal if out was produced by refuseForEntries.
func explainRefusal(out *kv.Outcome) {
	if out.Status == kv.Invalid && string(out.Results) == tooManyEntries {
		out.Refusal = errTooManyEntries
	}
}

// An entryBound computes an upper bound on the indexCost.bytes of changes, without looking at the record
// values.
type entryBound struct{ fixed, perKeyByte int }

// unbounded is a cost that exceeds every limit.
const unbounded = maxWriteIndexBytes + 1

func boundOf(indexes *kv.Indexes) (b entryBound) {
	const (
		versions     = 2 // the old value and the new one
		longestField = 2*expr.KeyCut + 3
		framing      = 8 + key.SlotLen + 2 + 2 // index ID, slot, and the lengths of the hash key and the fields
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

// An entryCount sums the index entries of changes before the changes are applied.
type entryCount struct {
	o      *op
	left   int                 // bytes remaining before the limit
	values map[string]rowValue // row values after the changes counted so far
}

// add counts a mutation or effect on one record. Range removals are ignored, because they have a separate
// budget.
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

// fits reports whether the counted changes are within the limit. If they are not, it marks the log entry's index
// budget as exhausted, because counting the changes was itself expensive.
func (c *entryCount) fits() bool {
	if c.left < 0 {
		c.o.indexed.bytes += unbounded
	}
	return c.left >= 0
}

// mutationsFit reports whether the size of the index entries that the mutations change is within the given
// limit. Use it only for mutations that cannot fail. If the mutations include range removals, the caller may
// pass the records in those ranges as the listed parameter, so that they are counted too.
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

// effectsFit reports whether the index entries that a transaction step would change total at most
// maxWriteIndexBytes. The done argument holds the result of evaluating each of the step's parts.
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

// editFits reports whether the index entries changed by ops on the hash key are within maxWriteIndexBytes.
// The changes are only known after running the operations, so it does a dry run against a buffer.
func (s *hashStore) editFits(ops []byte, env object.Env) (bool, error) {
	if !s.o.countsFieldEntries() {
		return true, nil
	}
	base := *s
	base.unchanging = true
	draft := eval.NewBuffer(&base, env.NowMS)
	_, work, err := object.Run(nil, draft, ops, env)
	// After a lazy delete, costly fields remain in the store under the buffer, so the dry run may hit the work
	// limit earlier than the real run would.
	endedEarly := work > object.MaxWork && slices.Contains(slices.Collect(maps.Values(base.costly)), true)
	if err != nil || endedEarly {
		return false, err
	}
	return s.o.effectsFit([]kv.Part{{HashKey: s.hashKey}}, []eval.Evaluated{{Effects: draft.Effects()}}), nil
}

// uncountedBinBytes is the threshold up to which binsFit accepts a record without counting its index entries.
// The threshold is compared with the size of the record's bins multiplied by the number of indexes. Skipping the
// count is safe because each indexed element takes at least one byte, and its index entry takes fewer than 128
// bytes.
const uncountedBinBytes = maxWriteIndexBytes / 128

// binsFit reports whether the index entries of a record in the bins model are within maxWriteIndexBytes.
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
