// Package fieldindex defines secondary indexes for tables of the records model, and the position of a record
// in such an index:
//
//	┌──────────────────────────────┬──────────────────────────┬─────────────────────────────────┐
//	│ fields, see expr.Paths       │ stored key of the record │ length of the fields, u16 BE    │
//	└──────────────────────────────┴──────────────────────────┴─────────────────────────────────┘
//
// A position does not depend on the shard, so a single position can serve as the cursor of a query across all
// shards. See docs/design/0018-secondary-indexes.md.
package fieldindex

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"iter"
	"slices"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
)

// Limits on index definitions. They exist because every write of a record computes the record's positions in
// all indexes of the table.
const (
	MaxPaths    = 4
	MaxPrefix   = 255
	MaxPerTable = 16
)

// Index is the definition of a secondary index. It is immutable.
type Index struct {
	Paths *expr.Paths
	// Prefix restricts the index to records whose sort key starts with it.
	Prefix []byte

	encoded []byte
	id      uint64
	// See Former.
	former   *Index
	isFormer bool
}

// New returns the definition of an index on paths, for records whose sort key starts with prefix.
func New(paths *expr.Paths, prefix []byte) (*Index, error) {
	switch {
	case paths.Len() < 1 || paths.Len() > MaxPaths:
		return nil, fmt.Errorf("an index must have 1 to %d paths, not %d", MaxPaths, paths.Len())
	case expr.Multivalued(paths) > 1:
		return nil, errors.New("only one path of an index can have [*]")
	case expr.ReadsExpiry(paths): // deferred rules change expiries without rewriting the records
		return nil, errors.New("an index cannot use $expires; store the time in a field, and index that")
	case len(prefix) > MaxPrefix:
		return nil, fmt.Errorf("the sort key prefix is %d bytes long; the limit is %d", len(prefix), MaxPrefix)
	}
	x := &Index{Paths: paths, Prefix: bytes.Clone(prefix), encoded: slices.Concat([]byte{byte(len(prefix))}, prefix, paths.Encoded())}
	h := fnv.New64a()
	h.Write(x.encoded)
	x.id = h.Sum64() | 1
	if expr.ParsesTimes(paths) {
		former := *x
		former.isFormer, x.former = true, &former
	}
	return x, nil
}

// Decode decodes the output of Encoded. It does not retain b.
func Decode(b []byte) (*Index, error) {
	if len(b) == 0 || int(b[0]) >= len(b) {
		return nil, errors.New("the index definition is truncated")
	}
	end := 1 + int(b[0])
	paths, err := expr.DecodePaths(bytes.Clone(b[end:]))
	if err != nil {
		return nil, err
	}
	return New(paths, b[1:end])
}

// Encoded returns the stored form of the definition: one byte with the length of the prefix, the prefix, and
// the paths.
func (x *Index) Encoded() []byte { return x.encoded }

// ID returns a hash of the definition, which identifies the index in all shards and releases. It is never 0.
func (x *Index) ID() uint64 { return x.id }

// Covers reports whether a record with the given stored key can be in the index, based on its sort key.
func (x *Index) Covers(stored []byte) bool {
	_, _, sortKey, err := key.DecodeStored(stored)
	return err == nil && bytes.HasPrefix(sortKey, x.Prefix)
}

// AppendPosition appends the index position of a record. ok is false if the record is not in the index. For
// an index on array elements, use Positions instead.
func (x *Index) AppendPosition(dst, stored, value []byte) (_ []byte, ok bool) {
	_, hashKey, sortKey, err := key.DecodeStored(stored)
	if err != nil || !bytes.HasPrefix(sortKey, x.Prefix) {
		return dst, false
	}
	fields, ok := x.Paths.AppendKey(dst, x.row(hashKey, sortKey, value))
	if !ok {
		return dst, false
	}
	return binary.BigEndian.AppendUint16(append(fields, stored...), uint16(len(fields)-len(dst))), true
}

func (x *Index) row(hashKey, sortKey, value []byte) expr.Row {
	return expr.Row{HashKey: hashKey, SortKey: sortKey, Value: value, Former: x.isFormer}
}

// Former returns the index with the keys of the levels before release.RevisedTimeKeys. It returns nil if x is nil, or
// if its keys are the same at all levels.
func Former(x *Index) *Index {
	if x == nil {
		return nil
	}
	return x.former
}

// lengthLen is the size of the length field at the end of a position.
const lengthLen = 2

// longFields in the length field means that the length precedes it as a u32. Only the ranks of a sort are that long.
const longFields = 0xffff

// Complete turns the index key of a record's fields into an index position. It appends the record's stored key,
// and then the length of the index key.
func Complete(fields, stored []byte) []byte {
	if len(fields) >= longFields {
		position := binary.BigEndian.AppendUint32(append(fields, stored...), uint32(len(fields)))
		return binary.BigEndian.AppendUint16(position, longFields)
	}
	return binary.BigEndian.AppendUint16(append(fields, stored...), uint16(len(fields)))
}

// Positions yields the index positions of a record in ascending order. The caller may retain them. Only an index
// on array elements has more than one position per record. Positions is a function rather than a method, because
// any method of Index would become part of the public API.
func Positions(x *Index, stored, value []byte) iter.Seq[[]byte] {
	return slices.Values(x.positions(stored, value))
}

func (x *Index) positions(stored, value []byte) [][]byte {
	if expr.Multivalued(x.Paths) == 0 {
		if position, ok := x.AppendPosition(nil, stored, value); ok {
			return [][]byte{position}
		}
		return nil
	}
	_, hashKey, sortKey, err := key.DecodeStored(stored)
	if err != nil || !bytes.HasPrefix(sortKey, x.Prefix) {
		return nil
	}
	all := expr.Keys(x.Paths, x.row(hashKey, sortKey, value), len(stored)+lengthLen)
	for i, fields := range all {
		all[i] = Complete(fields, stored)
	}
	return all
}

// RecordAt returns the stored key contained in a position, or nil if the position is malformed.
func RecordAt(position []byte) []byte {
	end := len(position) - lengthLen
	if end < 0 {
		return nil
	}
	start := int(binary.BigEndian.Uint16(position[end:]))
	if start == longFields && end >= 4 {
		end -= 4
		start = int(binary.BigEndian.Uint32(position[end:]))
	}
	if start > end {
		return nil
	}
	return position[start:end:end]
}

// RecordAfter is like RecordAt for a position in an index with the given number of paths. It also works if ranks have
// replaced some of the keys; see expr.Ranking.
func RecordAfter(position []byte, paths int) []byte {
	start, end := expr.KeyLen(position, paths), len(position)-lengthLen
	if start > end {
		return nil
	}
	return position[start:end:end]
}
