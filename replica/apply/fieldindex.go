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

// The indexes of model records mirror the rows as they are stored, whether or not anybody can see them. An entry has the
// stored expiry of its row, so compactions drop both together, and whatever holds compactions back keeps both. Wipes and
// deferred rules therefore need no care here: queries judge by the record, and the passes that follow change each row.

// AppendFieldEntry appends the key of an entry, which has no value:
//
//	engine.FieldIndexPrefix │ index u64 BE │ position, see package fieldindex
func AppendFieldEntry(dst []byte, id uint64, position []byte) []byte {
	return append(binary.BigEndian.AppendUint64(append(dst, engine.FieldIndexPrefix...), id), position...)
}

// entrySet is the keys of one row's entries in one index, in ascending order.
type entrySet [][]byte

// fieldEntries appends the entries of a row to an empty set. It builds their keys in buf.
func fieldEntries(set entrySet, buf *[]byte, x *fieldindex.Index, stored, value []byte) entrySet {
	*buf = (*buf)[:0]
	if expr.Multivalued(x.Paths) == 0 { // the usual index, without allocations
		entry, ok := x.AppendPosition(AppendFieldEntry(*buf, x.ID(), nil), stored, value)
		*buf = entry
		if !ok {
			return set
		}
		return append(set, entry)
	}
	return append(set, elementEntries(buf, x, stored, value)...)
}

// elementEntries is a function of its own, since its loop would move the set of every caller to the heap.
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

// fanOut is the work for all entries but the first, which the size of their row does not reflect.
func (s entrySet) fanOut() (work int) {
	for i := 1; i < len(s); i++ {
		work += overhead + len(s[i])
	}
	return work
}

// entryBuffers hold the keys of the entries before and after a change.
type entryBuffers struct{ before, after []byte }

// rowValue is the value of a row that may be absent.
type rowValue struct {
	value  []byte
	exists bool
}

// entries is fieldEntries for a row that may be absent.
func (v rowValue) entries(set entrySet, buf *[]byte, x *fieldindex.Index, stored []byte) entrySet {
	if !v.exists {
		return set
	}
	return fieldEntries(set, buf, x, stored, v.value)
}

// indexedValue returns a row and its expiry, if every replica still has its entries. It is valid until the next peek.
func (o *op) indexedValue(stored []byte) (_ rowValue, expire uint32) {
	rec, ok := o.peek(stored)
	if !ok || !o.state.Remembers(rec.Header) {
		return rowValue{}, 0
	}
	return rowValue{rec.value, true}, rec.Expire
}

// unionBytes returns the indexCost.bytes of a change from one set to another.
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

// fieldCost returns what reindexFields would charge for a change.
func (o *op) fieldCost(stored []byte, old, next rowValue) (c indexCost) {
	for i := range o.state.Indexes.All {
		if x := o.state.Indexes.All[i].Fields; x != nil && x.Covers(stored) {
			before := old.entries(make(entrySet, 0, 1), &o.entries.before, x, stored)
			after := next.entries(make(entrySet, 0, 1), &o.entries.after, x, stored)
			c.add(indexCost{unionBytes(before, after), len(old.value) + len(next.value)})
		}
	}
	return c
}

// reindexFields brings the entries of a row in line with a change that is about to be stored.
func (o *op) reindexFields(c *change) {
	var old rowValue
	var oldExpire uint32
	next, read := rowValue{c.value, !c.removes || c.tombstone}, false
	for i := range o.state.Indexes.All {
		x := o.state.Indexes.All[i].Fields
		if x == nil || !x.Covers(c.key) {
			continue
		}
		if !read { // a put outside of all indexes stays blind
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
		for _, entry := range before {
			if !after.has(entry) {
				o.batch.Delete(entry)
			}
		}
		for _, entry := range after {
			if oldExpire != c.header.Expire || !before.has(entry) {
				o.putFieldEntry(entry, c.header.Expire)
			}
		}
	}
}

func (o *op) putFieldEntry(entry []byte, expire uint32) {
	o.batch.PutHeader(entry, record.Header{Expire: expire}, nil)
}

// StillReady reports whether an index that is ready in known is also ready in r, which may be ahead of it.
func StillReady(r Reader, known *kv.Indexes, id uint64) (bool, error) {
	now, err := loadRow(r, indexesKey, func(b []byte) (*kv.Indexes, error) {
		if bytes.Equal(b, known.AppendTo(make([]byte, 0, len(b)))) { // far cheaper than decoding
			return known, nil
		}
		return kv.DecodeIndexes(b)
	})
	x := now.Find(id)
	return x != nil && x.Ready, err
}
