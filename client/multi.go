package client

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/arionkv/arion/client/internal/wire"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/kv/key"
)

var (
	opMultiGet      = opSpec{name: "multi-get", class: classRead, hedge: true}
	opMultiGetRange = opSpec{name: "multi-get-range", class: classRead, hedge: true}
	opGetSortKeys   = opSpec{name: "get-sort-keys", class: classRead, hedge: true}
	opMultiSet      = opSpec{name: "multi-set", class: classWrite, write: true}
	opMultiDel      = opSpec{name: "multi-del", class: classWrite, write: true}
)

// Record is one record under a hash key.
type Record struct{ SortKey, Value []byte }

// Records is the answer to a MultiGet. Complete is false if a limit, given or
// the server's, left records out: ask again from behind the last one.
type Records struct {
	Records  []Record
	Complete bool
}

// MultiGetOptions limits a MultiGet. The zero value asks for as much as the
// server gives: 30 MiB, and 3000 records unless the table raises replica.multi_get_max_rows.
type MultiGetOptions struct {
	MaxCount int  // records; 0 = the server's limit
	MaxBytes int  // of keys and values; 0 = the server's limit
	NoValue  bool // leave the values empty
}

// FilterType says where a filter's pattern must occur.
type FilterType int

// The filters compare bytes; there are no wildcards.
const (
	NoFilter FilterType = iota
	MatchAnywhere
	MatchPrefix
	MatchPostfix
)

// Filter passes keys that match. An empty pattern matches all. A pattern without a type is ErrInvalidArgument.
type Filter struct {
	Type    FilterType
	Pattern []byte
}

func (f Filter) check() error {
	switch {
	case f.Type < NoFilter || f.Type > MatchPostfix:
		return fmt.Errorf("unknown filter type %d", f.Type)
	case f.Type == NoFilter && len(f.Pattern) > 0:
		return fmt.Errorf("the filter has the pattern %.64q, but no type; set its Type, for example to MatchPrefix", f.Pattern)
	}
	return nil
}

// Range selects sort keys of one hash key. The zero value selects them all: from
// Start, inclusive, to Stop, exclusive, as in a slice expression.
type Range struct {
	Start, Stop    []byte // an empty Stop is the end of the hash key
	StartExclusive bool
	StopInclusive  bool // of no meaning with an empty Stop
	Filter         Filter
}

// RangeOptions is a Range with limits. Reverse takes records from the end of the
// range; they still come in ascending order. ScanOptions.Reverse gives them in descending order.
//
// The server's limit of 3,000 counts the records that it examines, including those that have expired or
// fail the filter. An answer that is not Complete may therefore have few records.
type RangeOptions struct {
	Range
	MultiGetOptions
	Reverse bool
}

// MultiGet reads several records of a hash key. Those that do not exist are left
// out; the others come in the order asked for.
func (t *Table) MultiGet(ctx context.Context, hashKey []byte, sortKeys [][]byte, o MultiGetOptions) (Records, error) {
	return t.multiGet(hashKey, sortKeys, o).wait(ctx)
}

// MultiGetAsync is MultiGet without waiting.
func (t *Table) MultiGetAsync(ctx context.Context, hashKey []byte, sortKeys [][]byte, o MultiGetOptions) *Deferred[Records] {
	return t.multiGet(hashKey, sortKeys, o).async(ctx, t.c)
}

func (t *Table) multiGet(hashKey []byte, sortKeys [][]byte, o MultiGetOptions) prepared[Records] {
	if len(sortKeys) == 0 {
		// To the server no keys would mean all keys.
		return prepared[Records]{err: invalid(opMultiGet.name, t.name,
			"no sort keys were given; use MultiGetRange to read all records")}
	}
	if err := checkKey(opMultiGet.name, t.name, hashKey, true); err != nil {
		return prepared[Records]{err: err}
	}
	c := newOp(t, &opMultiGet, key.Hash(hashKey, nil), decodeRecords)
	c.c.frame = wire.AppendMultiGet(c.into(), hashKey, sortKeys,
		wire.MultiGetLimits{Count: clamp(o.MaxCount), Bytes: clamp(o.MaxBytes), NoValue: o.NoValue})
	return prepared[Records]{op: c}
}

// MultiGetRange reads a range of the records of a hash key, in ascending order.
func (t *Table) MultiGetRange(ctx context.Context, hashKey []byte, o RangeOptions) (Records, error) {
	return t.multiGetRange(&opMultiGetRange, hashKey, o).wait(ctx)
}

// MultiGetRangeAsync is MultiGetRange without waiting.
func (t *Table) MultiGetRangeAsync(ctx context.Context, hashKey []byte, o RangeOptions) *Deferred[Records] {
	return t.multiGetRange(&opMultiGetRange, hashKey, o).async(ctx, t.c)
}

func (t *Table) multiGetRange(spec *opSpec, hashKey []byte, o RangeOptions) prepared[Records] {
	if err := o.Filter.check(); err != nil {
		return prepared[Records]{err: invalid(spec.name, t.name, "%w", err)}
	}
	if err := checkKey(spec.name, t.name, hashKey, true); err != nil {
		return prepared[Records]{err: err}
	}
	return prepare(t, spec, key.Hash(hashKey, nil), frame.RPCMultiGet, &rrdb.MultiGetRequest{
		HashKey: base.BlobOf(hashKey), MaxKvCount: clamp(o.MaxCount), MaxKvSize: clamp(o.MaxBytes), NoValue: o.NoValue,
		StartSortkey: base.BlobOf(o.Start), StopSortkey: base.BlobOf(o.Stop),
		StartInclusive: !o.StartExclusive, StopInclusive: o.StopInclusive,
		SortKeyFilterType: rrdb.FilterType(o.Filter.Type), SortKeyFilterPattern: base.BlobOf(o.Filter.Pattern),
		Reverse: o.Reverse,
	}, decodeRecords)
}

// SortKeys is the answer to GetSortKeys; Complete as in Records.
type SortKeys struct {
	SortKeys [][]byte
	Complete bool
}

// GetSortKeys reads the sort keys of a hash key without the values.
func (t *Table) GetSortKeys(ctx context.Context, hashKey []byte, o MultiGetOptions) (SortKeys, error) {
	r, err := t.getSortKeys(hashKey, o).wait(ctx)
	return sortKeysOf(r), err
}

// GetSortKeysAsync is GetSortKeys without waiting.
func (t *Table) GetSortKeysAsync(ctx context.Context, hashKey []byte, o MultiGetOptions) *Deferred[SortKeys] {
	d := t.getSortKeys(hashKey, o).async(ctx, t.c)
	return Then(d, func(r Records) (SortKeys, error) { return sortKeysOf(r), nil })
}

func (t *Table) getSortKeys(hashKey []byte, o MultiGetOptions) prepared[Records] {
	o.NoValue = true
	return t.multiGetRange(&opGetSortKeys, hashKey, RangeOptions{MultiGetOptions: o})
}

func sortKeysOf(r Records) SortKeys {
	out := SortKeys{Complete: r.Complete}
	if len(r.Records) > 0 {
		out.SortKeys = make([][]byte, len(r.Records))
	}
	for i := range r.Records {
		out.SortKeys[i] = r.Records[i].SortKey
	}
	return out
}

func clamp(n int) int32 { return int32(min(max(n, 0), math.MaxInt32)) }

// decodeRecords makes records that are parts of the body, or of one copy of it.
func decodeRecords(c *pendingCall, body []byte) (Records, error) {
	in := wire.ReadRows(c.keep(body))
	var list []Record
	if in.Len() > 0 {
		list = make([]Record, 0, in.Len())
	}
	for r := (wire.Row{}); in.Next(&r); {
		list = append(list, Record{SortKey: r.Key, Value: r.Value})
	}
	rows, err := in.End()
	if err != nil {
		return Records{}, c.badDecode(err)
	}
	if rows.Status != 0 && rows.Status != statusIncomplete {
		return Records{}, c.badStatus(rows.Status)
	}
	return Records{Records: list, Complete: rows.Status == 0}, nil
}

// MultiSet writes several records of a hash key in one atomic step. Of equal sort
// keys the last one counts.
func (t *Table) MultiSet(ctx context.Context, hashKey []byte, records []Record) error {
	return t.MultiSetTTL(ctx, hashKey, records, 0)
}

// MultiSetTTL is MultiSet with a time to live for all the records; 0 is the table's default TTL, or else none.
func (t *Table) MultiSetTTL(ctx context.Context, hashKey []byte, records []Record, ttl time.Duration) error {
	_, err := t.multiSet(hashKey, records, ttl).wait(ctx)
	return err
}

// MultiSetAsync is MultiSet without waiting.
func (t *Table) MultiSetAsync(ctx context.Context, hashKey []byte, records []Record) *Deferred[struct{}] {
	return t.multiSet(hashKey, records, 0).async(ctx, t.c)
}

// MultiSetTTLAsync is MultiSetTTL without waiting.
func (t *Table) MultiSetTTLAsync(ctx context.Context, hashKey []byte, records []Record, ttl time.Duration) *Deferred[struct{}] {
	return t.multiSet(hashKey, records, ttl).async(ctx, t.c)
}

func (t *Table) multiSet(hashKey []byte, records []Record, ttl time.Duration) prepared[nothing] {
	at, err := checkTTL(opMultiSet.name, t.name, ttl)
	if err != nil {
		return prepared[nothing]{err: err}
	}
	return t.multiSetAt(hashKey, records, at)
}

// multiSetAt is multiSet with the protocol's moment of expiry.
func (t *Table) multiSetAt(hashKey []byte, records []Record, e expiry) prepared[nothing] {
	if err := checkKey(opMultiSet.name, t.name, hashKey, true); err != nil {
		return prepared[nothing]{err: err}
	}
	if len(records) == 0 {
		return prepared[nothing]{err: invalid(opMultiSet.name, t.name, "no records were given")}
	}
	if e.permanent {
		return t.setPermanent(&opMultiSet, hashKey, records...)
	}
	req := &rrdb.MultiPutRequest{HashKey: base.BlobOf(hashKey), Kvs: make([]*rrdb.KeyValue, len(records)), ExpireTsSeconds: e.at}
	for i, r := range records {
		req.Kvs[i] = &rrdb.KeyValue{Key: base.BlobOf(r.SortKey), Value: base.BlobOf(r.Value)}
	}
	return prepare(t, &opMultiSet, key.Hash(hashKey, nil), frame.RPCMultiPut, req, decodeNothing).living(e.addTo(nil))
}

// MultiDel deletes several records of a hash key in one atomic step; those that
// do not exist are fine.
func (t *Table) MultiDel(ctx context.Context, hashKey []byte, sortKeys [][]byte) error {
	_, err := t.multiDel(hashKey, sortKeys).wait(ctx)
	return err
}

// MultiDelAsync is MultiDel without waiting.
func (t *Table) MultiDelAsync(ctx context.Context, hashKey []byte, sortKeys [][]byte) *Deferred[struct{}] {
	return t.multiDel(hashKey, sortKeys).async(ctx, t.c)
}

func (t *Table) multiDel(hashKey []byte, sortKeys [][]byte) prepared[nothing] {
	if err := checkKey(opMultiDel.name, t.name, hashKey, true); err != nil {
		return prepared[nothing]{err: err}
	}
	if len(sortKeys) == 0 {
		return prepared[nothing]{err: invalid(opMultiDel.name, t.name, "no sort keys were given")}
	}
	req := &rrdb.MultiRemoveRequest{HashKey: base.BlobOf(hashKey), SortKeys: blobs(sortKeys)}
	return prepare(t, &opMultiDel, key.Hash(hashKey, nil), frame.RPCMultiRemove, req, decodeNothing)
}

func blobs(list [][]byte) []*base.Blob {
	out := make([]*base.Blob, len(list))
	for i, b := range list {
		out[i] = base.BlobOf(b)
	}
	return out
}
