// Package typed reads and writes records with string keys and values of a Go type.
//
//	users := typed.New(c.Table("users"), typed.JSON[User]())
//	err := users.Set(ctx, "ada", "profile", User{Name: "Ada"})
//	user, err := users.Get(ctx, "ada", "profile")
//
// It is the API for working with JSON documents. [Table.Find] and [Aggregate] run a [Query],
// [Table.UpdateFields] and [Table.UpdateWhere] change fields on the servers, [Table.Transact] changes several
// records atomically, and [Table.Consume] processes the change feed. A [Time] sorts correctly even as
// text.
//
// Calls return the errors of package client, or ErrCodec. Each method of Table, except for iterators and
// feeds, has an asynchronous version whose name ends in Async. That version encodes its arguments before it
// returns, and client.Client.Drain waits for it.
package typed

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/arionkv/arion/client"
)

// ErrCodec means that a value could not be encoded or decoded. Nothing has been written in that case, unless
// the call was UpdateFields.
var ErrCodec = errors.New("the value does not fit the codec")

// Table is a handle on a table of model records whose values have type V. It is safe for concurrent use.
// Several Tables with different value types may share one underlying table, as long as each uses its own
// keys.
type Table[V any] struct {
	raw   *client.Table
	codec Codec[V]
}

// New returns a handle on t that converts values with codec. It does no I/O.
func New[V any](t *client.Table, codec Codec[V]) *Table[V] { return &Table[V]{t, codec} }

// Raw returns the underlying client.Table, for operations that this package does not provide.
func (t *Table[V]) Raw() *client.Table { return t.raw }

// Get reads a value. It returns client.ErrNotFound if the record does not exist.
func (t *Table[V]) Get(ctx context.Context, hashKey, sortKey string) (value V, err error) {
	data, err := t.raw.Get(ctx, []byte(hashKey), []byte(sortKey))
	if err != nil {
		return value, err
	}
	return t.decode(hashKey, sortKey, data)
}

// Set writes a value without a TTL. The table's default TTL applies, if it has one.
func (t *Table[V]) Set(ctx context.Context, hashKey, sortKey string, value V) error {
	return t.SetTTL(ctx, hashKey, sortKey, value, 0)
}

// SetTTL writes a value that expires after ttl, rounded up to whole seconds. The ttl may be client.Permanent.
func (t *Table[V]) SetTTL(ctx context.Context, hashKey, sortKey string, value V, ttl time.Duration) error {
	data, err := t.encode(hashKey, sortKey, value)
	if err != nil {
		return err
	}
	return t.raw.SetTTL(ctx, []byte(hashKey), []byte(sortKey), data, ttl)
}

// Del deletes a record. It is not an error if the record does not exist.
func (t *Table[V]) Del(ctx context.Context, hashKey, sortKey string) error {
	return t.raw.Del(ctx, []byte(hashKey), []byte(sortKey))
}

// Incr adds by to a counter, which starts at 0, and returns the sum; see client.Table.Incr. The counter is stored as
// decimal text, whatever the table's codec. To read it with Get, use a Table with the codec JSON[int64].
func (t *Table[V]) Incr(ctx context.Context, hashKey, sortKey string, by int64) (int64, error) {
	return t.raw.Incr(ctx, []byte(hashKey), []byte(sortKey), by)
}

// IncrTTL is like Incr, but also sets the counter's TTL; see client.Table.IncrTTL. With client.Permanent, a sequence
// counter outlives the table's default TTL.
func (t *Table[V]) IncrTTL(ctx context.Context, hashKey, sortKey string, by int64, ttl time.Duration) (int64, error) {
	return t.raw.IncrTTL(ctx, []byte(hashKey), []byte(sortKey), by, ttl)
}

// Record is a decoded record, as returned by Scan, All and ParallelScan.
type Record[V any] struct {
	HashKey, SortKey string
	Value            V
}

// Range selects records under one hash key. The zero value selects all records, in ascending order of sort
// key.
type Range struct {
	From    string // the inclusive lower bound of the sort keys
	Below   string // the exclusive upper bound of the sort keys; empty means no bound
	Prefix  string // the prefix that sort keys must have
	Reverse bool   // return the records in descending order
	Limit   int    // the maximum number of records; 0 means no limit
}

// maxPage is the maximum number of records that a scan fetches in one request.
const maxPage = 500

// Scan returns an iterator over the records under a hash key. A record that cannot be decoded is yielded with
// its keys and ErrCodec, and the iteration can continue. Any other error stops the iteration.
func (t *Table[V]) Scan(ctx context.Context, hashKey string, r Range) iter.Seq2[Record[V], error] {
	return func(yield func(Record[V], error) bool) {
		if r.Limit < 0 {
			yield(Record[V]{}, fmt.Errorf("scan %s: %w: the limit %d is negative", t.raw.Name(), client.ErrInvalidArgument, r.Limit))
			return
		}
		bounds := client.Range{Start: []byte(r.From), Stop: []byte(r.Below), Filter: client.Filter{Type: client.MatchPrefix, Pattern: []byte(r.Prefix)}}
		s := t.raw.Scan([]byte(hashKey), bounds, client.ScanOptions{Reverse: r.Reverse, PageSize: min(r.Limit, maxPage), NoPrefetch: r.Limit > 0})
		defer s.Close()
		t.deliver(ctx, s, r.Limit, yield)
	}
}

// All returns an iterator over the whole table. The records of each hash key are contiguous and sorted, but
// the hash keys are in no particular order. It reports errors in the same way as Scan.
func (t *Table[V]) All(ctx context.Context) iter.Seq2[Record[V], error] {
	return func(yield func(Record[V], error) bool) {
		parts, err := t.ParallelScan(ctx, 1)
		if err != nil {
			yield(Record[V]{}, err)
			return
		}
		parts[0](yield)
	}
}

// ParallelScan splits a scan of the whole table into at most n iterators, which can run on separate
// goroutines. Each record belongs to exactly one iterator, together with the other records of its hash key.
// An iterator can be used only once, and holds resources only while it is running. Errors are reported in the
// same way as by Scan.
func (t *Table[V]) ParallelScan(ctx context.Context, n int) ([]iter.Seq2[Record[V], error], error) {
	return t.ParallelScanPrefix(ctx, n, "")
}

// ParallelScanPrefix is like ParallelScan, but returns only the records whose sort key starts with prefix. The servers
// apply the filter, so other records may have values of another type.
func (t *Table[V]) ParallelScanPrefix(
	ctx context.Context, n int, prefix string,
) ([]iter.Seq2[Record[V], error], error) {
	var o client.ScanOptions
	if prefix != "" {
		o.SortKeys = client.Filter{Type: client.MatchPrefix, Pattern: []byte(prefix)}
	}
	scanners, err := t.raw.UnorderedScanners(ctx, n, o)
	if err != nil {
		return nil, err
	}
	parts := make([]iter.Seq2[Record[V], error], len(scanners))
	for i, s := range scanners {
		parts[i] = func(yield func(Record[V], error) bool) {
			defer func() { _ = s.Close() }()
			t.deliver(ctx, s, 0, yield)
		}
	}
	return parts, nil
}

// deliver decodes and yields the rows of s. It stops after limit rows, unless limit is 0.
func (t *Table[V]) deliver(ctx context.Context, s *client.Scanner, limit int, yield func(Record[V], error) bool) {
	n := 0
	for row, err := range s.Rows(ctx) {
		r := Record[V]{HashKey: string(row.HashKey), SortKey: string(row.SortKey)}
		if err == nil {
			r.Value, err = t.decode(r.HashKey, r.SortKey, row.Value)
		}
		if n++; !yield(r, err) || n == limit {
			return
		}
	}
}

func (t *Table[V]) encode(hashKey, sortKey string, value V) ([]byte, error) {
	data, err := t.codec.Marshal(value)
	if err != nil {
		return nil, fmt.Errorf("encode %s %q %q: %w: %w", t.raw.Name(), hashKey, sortKey, ErrCodec, err)
	}
	return data, nil
}

func (t *Table[V]) decode(hashKey, sortKey string, data []byte) (zero V, _ error) {
	value, err := t.codec.Unmarshal(data)
	if err != nil {
		return zero, fmt.Errorf("decode %s %q %q: %w: %w", t.raw.Name(), hashKey, sortKey, ErrCodec, err)
	}
	return value, nil
}
