package apply

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// This file maintains the indexes of tables that use the records model. The indexes mirror the stored rows,
// including rows that are invisible to readers. An index entry has the same stored expiry as its row, so
// compactions either drop both or keep both. Wipes and deferred rules therefore need no special handling here:
// queries check the record itself, and the background passes that follow update each row.

// AppendFieldEntry appends the key of an index entry to dst. Index entries have no value. The key format is:
//
//	engine.FieldIndexPrefix │ index u64 BE │ position, see package fieldindex
func AppendFieldEntry(dst []byte, id uint64, position []byte) []byte {
	return append(binary.BigEndian.AppendUint64(append(dst, engine.FieldIndexPrefix...), id), position...)
}

// An entrySet holds the keys of one row's entries in one index, in ascending order.
type entrySet [][]byte

// fieldEntries appends the keys of a row's entries in index x to the given entrySet, which must be empty. The keys
// are stored in buf.
func fieldEntries(set entrySet, buf *[]byte, x *fieldindex.Index, stored, value []byte) entrySet {
	*buf = (*buf)[:0]
	if expr.Multivalued(x.Paths) == 0 { // common case: a single-valued index needs no allocation
		entry, ok := x.AppendPosition(AppendFieldEntry(*buf, x.ID(), nil), stored, value)
		*buf = entry
		if !ok {
			return set
		}
		return append(set, entry)
	}
	return append(set, elementEntries(buf, x, stored, value)...)
}

// elementEntries returns a row's entries in a multivalued index. It is separate from fieldEntries because its loop
// would make every caller's entrySet escape to the heap.
func elementEntries(buf *[]byte, x *fieldindex.Index, stored, value []byte) (set entrySet) {
	for position := range fieldindex.Positions(x, stored, value) {
		start := len(*buf)
		*buf = AppendFieldEntry(*buf, x.ID(), position)
		set = append(set, (*buf)[start:])
	}
	return set
}

func (s entrySet) has(entry []byte) bool {
	_, found := slices.BinarySearchFunc(s, entry, bytes.Compare)
	return found
}

// fanOut returns the cost of a row's index entries, not counting the first entry. Callers add this cost to the
// size of the row, which does not account for the additional entries.
func (s entrySet) fanOut() (work int) {
	for i := 1; i < len(s); i++ {
		work += overhead + len(s[i])
	}
	return work
}

// entryBuffers holds reusable buffers for a row's index keys before and after a change.
type entryBuffers struct{ before, after []byte }

// A rowValue is the value of a row that may not exist.
type rowValue struct {
	value  []byte
	exists bool
}

// entries is like fieldEntries, but adds nothing if the row does not exist.
func (v rowValue) entries(set entrySet, buf *[]byte, x *fieldindex.Index, stored []byte) entrySet {
	if !v.exists {
		return set
	}
	return fieldEntries(set, buf, x, stored, v.value)
}

// indexedValue returns the value and expiry of the row with the given stored key. The row is treated as missing
// if a compaction on some replica may already have dropped the row and its index entries. The value is valid
// until the next call of op.peek.
func (o *op) indexedValue(stored []byte) (_ rowValue, expire uint32) {
	rec, ok := o.peek(stored)
	if !ok || !o.state.Remembers(rec.Header) {
		return rowValue{}, 0
	}
	return rowValue{rec.value, true}, rec.Expire
}

// unionBytes returns the total size of the index entries that are in either set. This is the indexCost.bytes of a
// change that replaces the first set with the second.
func unionBytes(before, after entrySet) (size int) {
	for _, entry := range before {
		size += overhead + len(entry)
	}
	for _, entry := range after {
		if !before.has(entry) {
			size += overhead + len(entry)
		}
	}
	return size
}

// fieldCost returns the index cost that reindexFields would charge for changing a row from old to next.
func (o *op) fieldCost(stored []byte, old, next rowValue) (c indexCost) {
	for i := range o.state.Indexes.All {
		if x := o.state.Indexes.All[i].FieldsFor(stored); x != nil && x.Covers(stored) {
			before := old.entries(make(entrySet, 0, 1), &o.entries.before, x, stored)
			after := next.entries(make(entrySet, 0, 1), &o.entries.after, x, stored)
			c.add(indexCost{unionBytes(before, after), len(old.value) + len(next.value)})
		}
	}
	return c
}

// reindexFields updates a row's index entries for a change that is about to be stored.
func (o *op) reindexFields(c *change) {
	var old rowValue
	var oldExpire uint32
	next, read := rowValue{c.value, !c.removes || c.tombstone}, false
	for i := range o.state.Indexes.All {
		x := o.state.Indexes.All[i].FieldsFor(c.key)
		if x == nil || !x.Covers(c.key) {
			continue
		}
		if !read { // read lazily, so that a put that no index covers needs no read
			old, oldExpire = o.indexedValue(c.key)
			read = true
		}
		before := old.entries(make(entrySet, 0, 1), &o.entries.before, x, c.key)
		after := next.entries(make(entrySet, 0, 1), &o.entries.after, x, c.key)
		o.chargeIndexes(indexCost{unionBytes(before, after), len(old.value) + len(next.value)})
		o.made += len(old.value) + before.fanOut()
		if len(after) > 0 {
			o.made += len(after[0]) + after.fanOut()
		}
		o.replaceEntries(before, after, oldExpire, c.header.Expire)
	}
}

func (o *op) replaceEntries(before, after entrySet, oldExpire, expire uint32) {
	for _, entry := range before {
		if !after.has(entry) {
			o.batch.Delete(entry)
		}
	}
	for _, entry := range after {
		if oldExpire != expire || !before.has(entry) {
			o.putFieldEntry(entry, expire)
		}
	}
}

func (o *op) putFieldEntry(entry []byte, expire uint32) {
	o.batch.PutHeader(entry, record.Header{Expire: expire}, nil)
}

// DeleteFieldEntries adds the deletion of a row's entries in all field indexes to a batch.
func DeleteFieldEntries(b *engine.Batch, indexes *kv.Indexes, stored, value []byte) {
	var buf []byte
	for i := range indexes.All {
		if x := indexes.All[i].FieldsFor(stored); x != nil && x.Covers(stored) {
			for _, entry := range fieldEntries(nil, &buf, x, stored, value) {
				b.Delete(entry)
			}
		}
	}
}

// StoredIndex returns the index with the given ID as it is stored in r, or nil if there is none. known is the caller's
// possibly older copy of the stored state.
func StoredIndex(r Reader, known *kv.Indexes, id uint64) (*kv.IndexState, error) {
	now, err := loadRow(r, indexesKey, func(b []byte) (*kv.Indexes, error) {
		if bytes.Equal(b, known.AppendTo(make([]byte, 0, len(b)))) { // comparing is much cheaper than decoding
			return known, nil
		}
		return kv.DecodeIndexes(b)
	})
	return now.Find(id), err
}
