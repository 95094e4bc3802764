package apply

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/engine"
)

// Secondary indexes are local to a shard. An entry is written in the same batch as its record, so
// the two never disagree after a crash. Entries go straight to the batch: apply never reads them,
// and they are not part of the change feed.
//
// An entry carries its record's expiry, so compactions drop both without a write. Truncation leaves
// entries in place until the sweep deletes their records; queries skip them, because they check
// every record.

// indexesKey holds the definitions, as kv.Indexes has them.
var indexesKey = internalKey("indexes")

// AppendIndexEntry appends the key of an entry. It has no value, and the expiry of the record.
//
//	┌─────────────────────┬──────────────┬──────────────┬────────────────────────┐
//	│ engine.IndexPrefix  │ index u64 BE │ value, 8     │ stored key of a record │
//	└─────────────────────┴──────────────┴──────────────┴────────────────────────┘
func AppendIndexEntry(dst []byte, id uint64, value, stored []byte) []byte {
	dst = binary.BigEndian.AppendUint64(append(dst, engine.IndexPrefix...), id)
	return append(append(dst, value...), stored...)
}

// index applies one step in the life of a secondary index. A build step indexes the existing
// records of one key range, while reindex covers the writes that happen between steps. A step that
// does not fit the current state of the index changes nothing and has status Unmet.
func (o *op) index(w *kv.Index, out *kv.Outcome) error {
	next, ok := o.state.Indexes.After(w)
	if !ok || (w.Do == kv.IndexRevise && !o.has(release.RevisedTimeKeys)) {
		out.Status = kv.Unmet
		return nil
	}
	if x := next.Find(w.ID()); w.Do == kv.IndexAdd && o.has(release.RevisedTimeKeys) {
		x.Revised = x.NeedsRevision() // it has no entries yet
	}
	entries := AppendIndexEntry(nil, w.ID(), nil, nil)
	if w.Fields != nil {
		entries = AppendFieldEntry(nil, w.ID(), nil)
	}
	// A bulk load restarts the build, and leaves the entries of the records that it has replaced.
	if w.Do == kv.IndexDrop || w.Do == kv.IndexBuild && w.Fields != nil && len(w.From) == 0 {
		o.batch.DeleteRange(entries, key.Successor(entries))
	}
	if w.HasRange() {
		if err := o.build(w, next.Find(w.ID())); err != nil {
			return err
		}
	}
	o.setIndexes(next)
	return nil
}

// build carries out a step that has a range. after is the state that is about to be stored.
func (o *op) build(w *kv.Index, after *kv.IndexState) error {
	lower, upper := o.state.Slots.Bounds()
	if bytes.Compare(w.From, lower) > 0 { // what a split left behind differs between replicas
		lower = w.From
	}
	if len(w.To) > 0 {
		upper = w.To
	}
	if w.Do == kv.IndexRevise {
		return o.reviseFields(after, kv.Span{Lower: lower, Upper: upper})
	}
	if w.Fields != nil {
		return o.buildFields(after, kv.Span{Lower: lower, Upper: upper})
	}
	begun := false
	return o.walk(lower, upper, false, func(stored []byte, rec found) (bool, error) {
		if begun && o.indexedBeyond(buildIndexBytes) {
			after.Next, after.Ready = bytes.Clone(stored), false
			return false, nil
		}
		begun = true
		staged := stagedBytes(o.batch)
		o.enter(&w.Def, stored, rec.value, rec.Expire)
		o.meter.exempt(stagedBytes(o.batch) - staged)
		return true, nil
	})
}

func (o *op) setIndexes(next *kv.Indexes) {
	o.state.Indexes = next
	o.batch.PutHeader(indexesKey, o.header(0), next.AppendTo(nil))
}

// ForgetIndexes deletes all secondary indexes and their definitions. Package index rebuilds those
// that the table's settings list.
func ForgetIndexes(b *engine.Batch, st *State) {
	if st.Indexes != nil {
		st.Indexes = nil
		b.Delete(indexesKey)
		b.DeleteRange(engine.IndexPrefix, engine.IndexesEnd)
	}
}

// reindex updates the indexes of model bins for a change of one record.
// It deletes all old entries and then writes all new ones, so that those that stay get the
// new expiry.
func (o *op) reindex(c *change) {
	all := o.state.Indexes
	if all == nil || all.OfFields() {
		return
	}
	before := c.before
	if !c.read {
		rec, _, err := o.lookup(c.key)
		before, o.changes.err = rec.value, errors.Join(o.changes.err, err)
	}
	staged := stagedBytes(o.batch)
	for i := range all.All {
		x := &all.All[i].Index
		o.eachEntry(x, c.key, before, 0, o.batch.Delete)
		o.enter(x, c.key, c.value, c.header.Expire)
	}
	o.meter.exempt(stagedBytes(o.batch) - staged)
}

// enter adds a record to an index.
func (o *op) enter(x *bins.Index, stored, value []byte, expire uint32) {
	h := o.header(expire)
	o.eachEntry(x, stored, value, h.Len(), func(entry []byte) { o.batch.PutHeader(entry, h, nil) })
}

// eachEntry calls do with the key of every entry that a record has in index x. The key is valid during the call, which
// may stage it with valueLen bytes. Equal entries come once, but all count towards the log entry's memory budget.
func (o *op) eachEntry(x *bins.Index, stored, value []byte, valueLen int, do func(entry []byte)) {
	r, err := row.Decode(value)
	if err != nil || x.Set != "" && string(r.Set) != x.Set {
		return // no record or another set; damage is reported by those who read the record
	}
	var buffer [4]uint64
	values, count := distinctValues(buffer[:0], x, r.Bins)
	entry := AppendIndexEntry(nil, x.ID(), make([]byte, bins.IndexValueLen), stored)
	o.made += count * len(entry)
	o.chargeIndexes(indexCost{bytes: count * (overhead + len(entry))})
	o.batch.Grow(len(values) * (len(entry) + valueLen + batchFraming))
	for _, v := range values {
		binary.BigEndian.PutUint64(entry[len(entry)-len(stored)-bins.IndexValueLen:], v)
		do(entry)
	}
}

// batchFraming is room for the kind and the lengths that a batch adds to a short row.
const batchFraming = 4

// distinctValues appends the values of a record's entries to an empty list, in order and each once. count includes the
// repeated ones.
func distinctValues(values []uint64, x *bins.Index, record []byte) (_ []uint64, count int) {
	compactAt := 1 << 10
	compact := func() {
		slices.Sort(values)
		values = slices.Compact(values)
		compactAt = max(compactAt, 2*len(values))
	}
	x.Entries(record, func(v [bins.IndexValueLen]byte, _ []byte) bool {
		count++
		values = append(values, binary.BigEndian.Uint64(v[:]))
		if len(values) == compactAt {
			compact()
		}
		return true
	})
	compact()
	return values, count
}
