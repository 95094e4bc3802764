package oxia

import (
	"bytes"
	"slices"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// indexed returns the span of an index's entries between two secondary keys. Unlike in between, an
// empty end does not mean unbounded.
func (r *reader) indexed(index, start, end string, inclusive bool) kv.Span {
	s := kv.Span{
		Lower: key.AppendIndex(nil, r.shard.slot(), index, ordered(start)),
		Upper: key.AppendIndex(nil, r.shard.slot(), index, ordered(end)),
	}
	if inclusive {
		s.Upper = key.Successor(s.Upper) // behind all records with that key
	}
	return s
}

// entry is a secondary index entry: the secondary key and the record's primary key, both
// order-encoded.
type entry struct{ secondary, record []byte }

// entries reads the next page of index entries and advances q, as reader.page does. The entries are
// copies, so their records can be looked up after the read has ended.
func (r *reader) entries(q *kv.Range) (out []entry, more bool, err error) {
	more, err = r.page(q, func(k []byte, _ *kv.Record) error {
		secondary, record, err := key.DecodeIndex(bytes.Clone(k))
		out = append(out, entry{secondary, record})
		return err
	})
	return out, more, err
}

// recordOf reads the record that an entry leads to; nil if that has changed since the entry
// was read.
func (r *reader) recordOf(index string, e entry) (*wire.GetResponse, error) {
	return r.record(e.record, &kv.IndexKey{Index: []byte(index), Key: e.secondary})
}

// isIn reports whether a stored value still lists the index key by. It is also true for undecodable
// stamps, so that the caller reports the corruption instead of skipping the record.
func isIn(stored []byte, by *kv.IndexKey) bool {
	stamps, _, err := kv.CutStamps(stored)
	return err != nil || slices.ContainsFunc(stamps.Indexes, func(x kv.IndexKey) bool {
		return bytes.Equal(x.Index, by.Index) && bytes.Equal(x.Key, by.Key)
	})
}

// getByIndex finds the nearest secondary key and its record.
//
// The entry and the record are read separately, without a snapshot. If the record has left the
// entry in between, the search starts again. The result is nil if no entry matches.
//
// Of several records with the very key that is asked for, FLOOR gives the first, as EQUAL does. Of
// several with a lower one it gives the last.
func (r *reader) getByIndex(g *wire.GetRequest) (*wire.GetResponse, error) {
	index := *g.SecondaryIndexName
	all := kv.Span{
		Lower: key.AppendIndex(nil, r.shard.slot(), index, nil),
		Upper: key.AppendIndexEnd(nil, r.shard.slot(), index),
	}
	k := key.AppendIndex(nil, r.shard.slot(), index, ordered(g.Key))
	for {
		q := nearest(g.ComparisonType, all, k, key.Successor(k))
		q.NoValues = true
		found, _, err := r.entries(&q)
		if err == nil && len(found) > 0 && g.ComparisonType == wire.KeyComparisonType_FLOOR && key.Is(found[0].secondary, g.Key) {
			q = nearest(wire.KeyComparisonType_EQUAL, all, k, key.Successor(k))
			q.NoValues = true
			if found, _, err = r.entries(&q); err == nil && len(found) == 0 {
				continue
			}
		}
		if err != nil || len(found) == 0 {
			return nil, err
		}
		out, err := r.recordOf(index, found[0])
		if out != nil {
			out.SecondaryIndexKey = new(string(key.AppendUnordered(nil, found[0].secondary)))
		}
		if out != nil || err != nil || r.ctx.Err() != nil {
			return out, err
		}
	}
}
