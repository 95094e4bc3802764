// Package typed reads and writes records with string keys and values of a Go type.
//
//	users := typed.New(c.Table("users"), typed.JSON[User]())
//	err := users.Set(ctx, "ada", "profile", User{Name: "Ada"})
//	user, err := users.Get(ctx, "ada", "profile")
//
// It is the API for JSON documents. [Table.Find] and [Aggregate] run a [Query], [Table.UpdateFields] and
// [Table.UpdateWhere] change fields at the servers, [Table.Transact] changes several records at once, and
// [Table.Consume] follows the changes. Store times as [Time], so that they sort.
//
// Errors are those of package client, and ErrCodec. Except for loops and feeds, each call of a Table has a form that
// ends in Async. It encodes its arguments before it returns, and client.Client.Drain waits for it.
package typed

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/arionkv/arion/client"
)

// ErrCodec means that a value could not be encoded or decoded. Nothing has been written then, except by UpdateFields.
var ErrCodec = errors.New("the value does not fit the codec")

// Table is a table of the model records whose values are of type V. It is safe for concurrent use.
// Several Tables with different types may share one table, each for its own keys.
type Table[V any] struct {
	raw   *client.Table
	codec Codec[V]
}

// New returns a handle on t that converts values with codec. It does no I/O.
func New[V any](t *client.Table, codec Codec[V]) *Table[V] { return &Table[V]{t, codec} }

// Raw returns the table for the operations that this package lacks.
func (t *Table[V]) Raw() *client.Table { return t.raw }

// Get reads a value. A record that does not exist is client.ErrNotFound.
func (t *Table[V]) Get(ctx context.Context, hashKey, sortKey string) (value V, err error) {
	data, err := t.raw.Get(ctx, []byte(hashKey), []byte(sortKey))
	if err != nil {
		return value, err
	}
	return t.decode(hashKey, sortKey, data)
}

// Set writes a value that never expires, unless the table has a default TTL.
func (t *Table[V]) Set(ctx context.Context, hashKey, sortKey string, value V) error {
	return t.SetTTL(ctx, hashKey, sortKey, value, 0)
}

// SetTTL writes a value that expires after ttl, rounded up to whole seconds.
func (t *Table[V]) SetTTL(ctx context.Context, hashKey, sortKey string, value V, ttl time.Duration) error {
	data, err := t.encode(hashKey, sortKey, value)
	if err != nil {
		return err
	}
	return t.raw.SetTTL(ctx, []byte(hashKey), []byte(sortKey), data, ttl)
}

// Del deletes a record. It is no error if there is none.
func (t *Table[V]) Del(ctx context.Context, hashKey, sortKey string) error {
	return t.raw.Del(ctx, []byte(hashKey), []byte(sortKey))
}

// Record is what Scan, All and ParallelScan deliver.
type Record[V any] struct {
	HashKey, SortKey string
	Value            V
}

// Range selects records of a hash key. The zero value selects all, in ascending order of their sort keys.
type Range struct {
	From    string // the lowest sort key
	Below   string // the sort key above the last; empty = no bound
	Prefix  string // with which the sort keys begin
	Reverse bool   // the highest sort key comes first
	Limit   int    // the most records; 0 = all
}

// maxPage is the most records that a scan fetches at a time.
const maxPage = 500

// Scan iterates over records of a hash key. A record that cannot be decoded comes with its keys and
// ErrCodec, and the iteration may go on. Any other error ends it.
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

// All iterates over the whole table. The records of a hash key come together and in order, and the hash keys
// in no useful order. Errors are as with Scan.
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

// ParallelScan divides All into at most n parts, to be iterated on goroutines of their own. Each record belongs to
// exactly one part, together with the other records of its hash key. A part can be iterated once, and holds no
// resources before or after that. Errors are as with Scan.
func (t *Table[V]) ParallelScan(ctx context.Context, n int) ([]iter.Seq2[Record[V], error], error) {
	scanners, err := t.raw.UnorderedScanners(ctx, n, client.ScanOptions{})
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

// deliver decodes the rows of s, at most limit of them unless that is 0.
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
