package reads

import (
	"context"
	"slices"
	"sync"

	"github.com/apache/thrift/lib/go/thrift"

	"github.com/arionkv/arion/idl/pegasus/binproto"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// MultiGet is a pooled multi_get request. Its sort keys are decoded directly into a kv.Lookup and alias the
// request's frame. This avoids the generated decoder's allocation for each key.
type MultiGet struct {
	rrdb.MultiGetRequest // its SortKeys field is unused; the keys are in lookup
	lookup               kv.Lookup
}

// maxIdleKeys is the largest sort key capacity that a request may have and still be returned to the pool.
const maxIdleKeys = 4096

var multiGets = sync.Pool{New: func() any { return new(MultiGet) }}

// NewMultiGet returns an empty request to decode into.
func NewMultiGet() *MultiGet { return multiGets.Get().(*MultiGet) }

// Release returns the request to the pool. Neither the request nor the result of its Query method may be used
// afterwards.
func (q *MultiGet) Release() {
	if cap(q.lookup.Keys) > maxIdleKeys {
		return
	}
	q.reset()
	multiGets.Put(q)
}

// NamesKeys reports whether the request lists individual sort keys instead of a range.
func (q *MultiGet) NamesKeys() bool { return len(q.lookup.Keys) > 0 }

// reset clears the request and drops its references to the frame.
func (q *MultiGet) reset() {
	clear(q.lookup.Keys)
	*q = MultiGet{lookup: kv.Lookup{Keys: q.lookup.Keys[:0]}}
}

// Query translates the request to a lookup if it lists sort keys, and otherwise to a range within the hash
// key. It returns nil if the filter is invalid or the hash key is too long.
//
// Clients keep requesting pages as long as the status is Incomplete. The reply must therefore have that
// status if, and only if, a limit left some records unexamined.
func (q *MultiGet) Query(l Limits, partition key.Slots) kv.Query {
	hashKey := q.HashKey.Bytes()
	sortKeys, ok := filterOf(q.SortKeyFilterType, q.SortKeyFilterPattern)
	if !ok || len(hashKey) > key.MaxHashKeyLen {
		return nil
	}
	want := kv.Want{
		HashKey: hashKey, As: keyValues, NoValues: q.NoValue,
		MaxRows: lower(l.Rows, q.MaxKvCount), MaxBytes: lower(l.Bytes, q.MaxKvSize),
	}
	if len(hashKey) == 0 {
		return q.unhashed(l, want, sortKeys, partition)
	}
	prefix := key.AppendStored(nil, hashKey, nil)
	if len(q.lookup.Keys) > 0 {
		q.lookup.Prefix, q.lookup.Want = prefix, want
		return &q.lookup
	}
	r := &kv.Range{
		Span: q.span(hashKey), SortKeys: sortKeys, Reverse: q.Reverse, MaxExamined: l.Examined, KeyFrom: len(prefix), Want: want,
	}
	if sortKeys.Match == kv.MatchPrefix { // narrow the range, so that rows without the prefix are never examined
		r.Span, r.SortKeys = r.And(kv.SpanOf(hashKey, sortKeys.Pattern)), kv.Filter{}
	}
	return r
}

// span returns the requested range of sort keys, which never extends beyond hashKey. An empty stop key means
// the end of the hash key.
func (q *MultiGet) span(hashKey []byte) kv.Span {
	s := kv.SpanOf(hashKey, nil)
	s.Lower = from(key.AppendStored(nil, hashKey, q.StartSortkey.Bytes()), q.StartInclusive)
	if stop := q.StopSortkey.Bytes(); len(stop) > 0 {
		s.Upper = UpTo(key.AppendStored(nil, hashKey, stop), q.StopInclusive)
	}
	return s
}

// unhashed builds the query for an empty hash key. Such records are placed by the hash of their
// sort key, so a range of sort keys requires a filtered scan of the whole partition.
func (q *MultiGet) unhashed(l Limits, want kv.Want, sortKeys kv.Filter, partition key.Slots) kv.Query {
	head := len(key.AppendStored(nil, nil, nil))
	if len(q.lookup.Keys) > 0 {
		for i, sortKey := range q.lookup.Keys {
			q.lookup.Keys[i] = key.AppendStored(nil, nil, sortKey)
		}
		q.lookup.KeyFrom, q.lookup.Want = head, want
		return &q.lookup
	}
	among := &kv.SortKeys{From: from(q.StartSortkey.Bytes(), q.StartInclusive)}
	if stop := q.StopSortkey.Bytes(); len(stop) > 0 {
		among.To = UpTo(stop, q.StopInclusive)
	}
	return &kv.Range{
		Span: SpanOf(partition), Unhashed: among, SortKeys: sortKeys, Reverse: q.Reverse, MaxExamined: l.Examined,
		KeyFrom: head, Want: want,
	}
}

// multiGetFields maps field IDs to decoders for all fields of a multi_get request except the sort keys.
var multiGetFields = map[int16]struct {
	tag  thrift.TType
	read func(*rrdb.MultiGetRequest, context.Context, thrift.TProtocol) error
}{
	1:  {thrift.STRUCT, (*rrdb.MultiGetRequest).ReadField1},
	3:  {thrift.I32, (*rrdb.MultiGetRequest).ReadField3},
	4:  {thrift.I32, (*rrdb.MultiGetRequest).ReadField4},
	5:  {thrift.BOOL, (*rrdb.MultiGetRequest).ReadField5},
	6:  {thrift.STRUCT, (*rrdb.MultiGetRequest).ReadField6},
	7:  {thrift.STRUCT, (*rrdb.MultiGetRequest).ReadField7},
	8:  {thrift.BOOL, (*rrdb.MultiGetRequest).ReadField8},
	9:  {thrift.BOOL, (*rrdb.MultiGetRequest).ReadField9},
	10: {thrift.I32, (*rrdb.MultiGetRequest).ReadField10},
	11: {thrift.STRUCT, (*rrdb.MultiGetRequest).ReadField11},
	12: {thrift.BOOL, (*rrdb.MultiGetRequest).ReadField12},
}

// Read decodes the request, replacing the generated decoder. p must be a *binproto.Reader.
func (q *MultiGet) Read(ctx context.Context, p thrift.TProtocol) error {
	r, ok := p.(*binproto.Reader)
	if !ok {
		return errCodec
	}
	for {
		tag, id, err := r.FieldHeader()
		if err != nil || tag == thrift.STOP {
			return err
		}
		f := multiGetFields[id]
		switch {
		case id == 2 && tag == thrift.LIST:
			err = q.readSortKeys(ctx, r)
		case f.read != nil && f.tag == tag:
			err = f.read(&q.MultiGetRequest, ctx, r)
		default:
			err = r.Skip(ctx, tag)
		}
		if err != nil {
			return err
		}
	}
}

// readSortKeys decodes the list of sort keys. It first checks the declared count against the remaining bytes,
// so that a forged count cannot cause a huge allocation.
func (q *MultiGet) readSortKeys(ctx context.Context, r *binproto.Reader) error {
	const least = 4 // minimum size of an encoded blob
	_, n, err := r.ReadListBegin(ctx)
	if err != nil {
		return err
	}
	if n > r.Remaining()/least {
		return binproto.ErrSize
	}
	q.lookup.Keys = slices.Grow(q.lookup.Keys[:0], n)[:n]
	for i := range q.lookup.Keys {
		if q.lookup.Keys[i], err = r.Blob(); err != nil {
			return err
		}
	}
	return nil
}
