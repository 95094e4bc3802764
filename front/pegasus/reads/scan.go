package reads

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// from returns the lower bound of a range that starts at k. Inclusive and exclusive
// ends of requests become one form by key order: the smallest key above k is k‖00.
func from(k []byte, inclusive bool) []byte {
	if inclusive {
		return k
	}
	return append(k[:len(k):len(k)], 0)
}

// UpTo returns the upper bound of a range that stops at k.
func UpTo(k []byte, inclusive bool) []byte { return from(k, !inclusive) }

// filterOf is false for a type that nobody knows.
func filterOf(t rrdb.FilterType, pattern *base.Blob) (kv.Filter, bool) {
	if t < 0 || int(t) >= len(matches) {
		return kv.Filter{}, false
	}
	return kv.Filter{Match: matches[t], Pattern: pattern.Bytes()}, true
}

var matches = [...]kv.Match{
	rrdb.FilterType_FT_NO_FILTER:      kv.MatchAll,
	rrdb.FilterType_FT_MATCH_ANYWHERE: kv.MatchAnywhere,
	rrdb.FilterType_FT_MATCH_PREFIX:   kv.MatchPrefix,
	rrdb.FilterType_FT_MATCH_POSTFIX:  kv.MatchSuffix,
}

// ScanEncoders are those that GetScannerQuery chooses from. Their order is sent between servers.
var ScanEncoders = []kv.Encoder{nil, keyValues, keyValuesWithExpiry}

// GetScannerQuery is a get_scanner: it opens a scan and returns the first batch. It
// refuses unknown filters and a start key that claims a hash key it does not hold.
//
// The protocol uses this one call both for scans within a hash key and for scans of a partition,
// and clients mark the difference in different ways. ConfinedTo decides which is meant.
func GetScannerQuery(req *rrdb.GetScannerRequest, l Limits, partition key.Slots) (kv.Query, error) {
	hashKeys, ok1 := filterOf(req.HashKeyFilterType, req.HashKeyFilterPattern)
	sortKeys, ok2 := filterOf(req.SortKeyFilterType, req.SortKeyFilterPattern)
	hashKey, ok3 := ConfinedTo(req, req.StartKey.Bytes(), req.StopKey.Bytes())
	if !ok1 || !ok2 || !ok3 {
		return nil, nil
	}
	span, err := overHashKeys(req, partition)
	if hashKey != nil {
		span, err = withinHashKey(req, hashKey), nil
	}
	if err != nil {
		return nil, err
	}
	q := &kv.Range{
		Span: span, HashKeys: hashKeys, SortKeys: sortKeys, KeyFrom: key.SlotLen,
		MaxExamined: l.ScanRows, Open: true,
		Want: kv.Want{HashKey: hashKey, NoValues: req.NoValue, MaxRows: lower(l.ScanRows, req.BatchSize)},
	}
	if !req.OnlyReturnCount {
		q.As, q.MaxBytes = keyValues, l.ScanBytes
		if req.GetReturnExpireTs() {
			q.As = keyValuesWithExpiry
		}
	}
	return q, nil
}

// withinHashKey returns the span of stored keys that the request's bounds select within one hash
// key. Clients send keys without the slot that storage puts in front. All records of a hash key
// share that slot, so prefixing both bounds with it keeps their order.
func withinHashKey(req *rrdb.GetScannerRequest, hashKey []byte) kv.Span {
	s := kv.Span{Lower: from(req.StartKey.Bytes(), req.StartInclusive), Upper: key.Successor(key.Append(nil, hashKey, nil))}
	// python ends a scan of one hash key by a stop key that lacks the length
	// prefix. Such a stop says nothing about key order: the hash key ends the scan.
	stop := req.StopKey.Bytes()
	if _, _, malformed := key.Decode(stop); malformed == nil {
		s = s.And(kv.Span{Upper: UpTo(stop, req.StopInclusive)})
	}
	slot := binary.BigEndian.AppendUint16(nil, key.SlotOf(key.Hash(hashKey, nil)))
	return kv.Span{Lower: slices.Concat(slot, s.Lower), Upper: slices.Concat(slot, s.Upper)}
}

// overHashKeys returns the span of a partition scan. A start key of 00 00 or less means the
// beginning, and a stop key that is not a valid key, such as ff ff, the end. Other keys are
// positions in storage order, as when a client resumes a scan. A start key in another partition
// gives kv.ErrForeign, since the client's partition count must be outdated.
func overHashKeys(req *rrdb.GetScannerRequest, partition key.Slots) (kv.Span, error) {
	s := SpanOf(partition)
	if start := req.StartKey.Bytes(); len(start) >= 2 {
		place := key.AppendPlaced(nil, start)
		switch {
		case len(place) == 0:
			return s, fmt.Errorf("%w: the start key is malformed", kv.ErrInvalid)
		case partition.Owns(place):
			s.Lower = from(place, req.StartInclusive)
		case !bytes.Equal(start, first):
			return s, kv.ErrForeign
		}
	}
	if stop := key.AppendPlaced(nil, req.StopKey.Bytes()); len(stop) > 0 {
		s = s.And(kv.Span{Upper: UpTo(stop, req.StopInclusive)})
	}
	return s, nil
}

// first is the least encoded key.
var first = []byte{0, 0}

// ConfinedTo returns the hash key that the scan stays within: that of the start key,
// whatever the stop key says; nil if the scan goes over hash keys.
func ConfinedTo(req *rrdb.GetScannerRequest, start, stop []byte) (hashKey []byte, ok bool) {
	if req.GetFullScan() || len(start) < 2 {
		return nil, true
	}
	hashKey, _, err := key.Decode(start)
	if err != nil || len(hashKey) == 0 || resumesFullScan(req, hashKey, stop) {
		return nil, err == nil
	}
	return hashKey, true
}

// resumesFullScan recognises how go and java go on with a broken scan of a
// partition: from the last key, exclusive, to ff ff, and without full_scan. Only
// a python scan of the hash key whose successor is ff ff looks alike, and that
// one starts inclusive.
func resumesFullScan(req *rrdb.GetScannerRequest, hashKey, stop []byte) bool {
	if !bytes.Equal(stop, key.End) {
		return false
	}
	return !req.StartInclusive || !bytes.Equal(key.Successor(hashKey), stop)
}
