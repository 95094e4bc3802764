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

// from returns the inclusive lower bound of a range that starts at k. An exclusive start is converted by
// appending a zero byte, which gives the smallest key greater than k.
func from(k []byte, inclusive bool) []byte {
	if inclusive {
		return k
	}
	return append(k[:len(k):len(k)], 0)
}

// UpTo returns the exclusive upper bound of a range that ends at key k. The Boolean argument specifies whether
// the range includes k.
func UpTo(k []byte, inclusive bool) []byte { return from(k, !inclusive) }

// filterOf converts a Pegasus filter to a kv.Filter. It returns false if the filter type is unknown.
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

// ScanEncoders lists the encoders that GetScannerQuery can choose. Servers exchange indexes into this list,
// so its order must not change.
var ScanEncoders = []kv.Encoder{nil, keyValues, keyValuesWithExpiry}

// GetScannerQuery returns the query for a get_scanner request, which opens a scan and returns its first
// batch. It rejects unknown filter types, and a start key that is shorter than the hash key length it
// declares.
//
// The protocol uses the same call to scan one hash key and to scan a whole partition, and each client
// indicates the difference in its own way. ConfinedTo determines which is intended.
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

// withinHashKey returns the span of stored keys that the request's bounds select within one hash key. Stored
// keys begin with a slot, which the client's keys lack. All records of a hash key have the same slot, so
// adding it to both bounds preserves their order.
func withinHashKey(req *rrdb.GetScannerRequest, hashKey []byte) kv.Span {
	s := kv.Span{Lower: from(req.StartKey.Bytes(), req.StartInclusive), Upper: key.Successor(key.Append(nil, hashKey, nil))}
	// When scanning one hash key, the Python client sends a stop key without a length prefix. Such a key is not
	// a valid bound, so it is ignored and the scan runs to the end of the hash key.
	stop := req.StopKey.Bytes()
	if _, _, malformed := key.Decode(stop); malformed == nil {
		s = s.And(kv.Span{Upper: UpTo(stop, req.StopInclusive)})
	}
	slot := binary.BigEndian.AppendUint16(nil, key.SlotOf(key.Hash(hashKey, nil)))
	return kv.Span{Lower: slices.Concat(slot, s.Lower), Upper: slices.Concat(slot, s.Upper)}
}

// overHashKeys returns the span of a partition scan. A start key of 00 00 or less means the start of the
// partition, and a stop key that is not a valid key, such as ff ff, means its end. Any other key is a
// position in storage order, which clients send when they resume a scan. A start key in another partition
// returns kv.ErrForeign, because the client's partition count must be out of date.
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

// first is the smallest possible encoded key.
var first = []byte{0, 0}

// ConfinedTo returns the hash key that a scan is limited to, or nil if the scan covers multiple hash keys.
// The hash key is taken from the start key, even if the stop key has a different one. ok is false if the
// start key is malformed.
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

// resumesFullScan reports whether req is the request with which the Go and Java clients resume an interrupted
// partition scan. That request runs from the last key (exclusive) to ff ff, and does not set full_scan. The
// only similar request is the Python client's scan of a hash key whose successor is ff ff, but that has an
// inclusive start.
func resumesFullScan(req *rrdb.GetScannerRequest, hashKey, stop []byte) bool {
	if !bytes.Equal(stop, key.End) {
		return false
	}
	return !req.StartInclusive || !bytes.Equal(key.Successor(hashKey), stop)
}
