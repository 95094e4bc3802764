package query

import (
	"bytes"
	"slices"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
)

// HashKeyPrefix returns the prefix that a stored key shares with the other records of its hash key. It returns nil for
// an empty hash key, whose records do not form a group.
func HashKeyPrefix(stored []byte) []byte {
	_, hashKey, sortKey, err := key.DecodeStored(stored)
	if err != nil || len(hashKey) == 0 {
		return nil
	}
	return stored[:len(stored)-len(sortKey)]
}

// AfterHashKey returns the range of the stored keys that follow the given key's group in the direction of the read.
func AfterHashKey(stored []byte, reverse bool) expr.Span {
	prefix := bytes.Clone(HashKeyPrefix(stored))
	switch {
	case prefix == nil:
		return startingAfter(stored, reverse)
	case reverse:
		return expr.Span{To: prefix}
	}
	return expr.Span{From: expr.WithPrefix(prefix).To}
}

// SortKeyRanges returns ascending, disjoint ranges that contain the sort key of every matching record.
func (p *Plan) SortKeyRanges() []expr.Span {
	ranges := p.Where.SortKeySpans()
	for i := range ranges {
		ranges[i] = ranges[i].And(expr.Span(p.sortKeys))
	}
	return slices.DeleteFunc(ranges, expr.Span.Empty)
}
