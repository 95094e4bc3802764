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

// reindexFields brings the entries of a row in line with a change that is about to be stored.
func (o *op) reindexFields(c *change) {
	var old found
	var read, existed bool
	for i := range o.state.Indexes.All {
		x, e := o.state.Indexes.All[i].Fields, &o.entries
		if x == nil || !x.Covers(c.key) {
			continue
		}
		if !read { // a put outside of all indexes stays blind
			old, existed = o.peek(c.key)
			read, existed = true, existed && o.state.Remembers(old.Header)
		}
		before, after := make(entrySet, 0, 1), make(entrySet, 0, 1)
		if existed {
			before = fieldEntries(before, &e.before, x, c.key, old.value)
			o.made += len(old.value) + before.fanOut()
		}
		if !c.removes || c.tombstone {
			after = fieldEntries(after, &e.after, x, c.key, c.value)
		}
		if len(after) > 0 {
			o.made += len(after[0]) + after.fanOut()
		}
		for _, entry := range before {
			if !after.has(entry) {
				o.batch.Delete(entry)
			}
		}
		for _, entry := range after {
			if old.Expire != c.header.Expire || !before.has(entry) {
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
