package overload

import (
	"context"
	"strconv"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/bench/load"
)

type operation int

const (
	opGet operation = iota
	opRange
	opCount
	opPut
)

// kind is a kind of call, with the records that it reads or writes.
type kind struct {
	name      string
	op        operation
	hashKeys  int // the calls go to them in turn
	records   int // that each hash key has beforehand
	valueSize int
	callers   int  // calls in flight that saturate the servers
	cheap     bool // it costs a server little more than a client
	uncached  bool // the row cache would make it cheap
}

var (
	gets      = kind{name: "get", op: opGet, hashKeys: 1000, records: 1, valueSize: 100, callers: 512, cheap: true}
	ranges    = kind{name: "range", op: opRange, hashKeys: 100, records: 100, valueSize: 100, callers: 64, cheap: true}
	counts    = kind{name: "count", op: opCount, hashKeys: 1, records: 5000, valueSize: 100, callers: 16, uncached: true}
	puts      = kind{name: "put", op: opPut, hashKeys: 10_000, valueSize: 100, callers: 512, cheap: true}
	largePuts = kind{name: "large", op: opPut, hashKeys: 1000, valueSize: 32 << 10, callers: 64}

	kinds = []kind{gets, ranges, counts, puts, largePuts}
)

// firstSortKey is the sort key of gets and puts.
var firstSortKey = sortKey(0)

func sortKey(n int) []byte { return strconv.AppendInt([]byte("s"), int64(n), 10) }

func (k kind) keys() [][]byte {
	keys := make([][]byte, k.hashKeys)
	for i := range keys {
		keys[i] = []byte(k.name + strconv.Itoa(i))
	}
	return keys
}

// value returns random bytes, which cannot be compressed.
func (k kind) value() []byte { return load.Value(k.valueSize) }

// fill stores the records that the calls read.
func (k kind) fill(ctx context.Context, t *client.Table) error {
	if k.records == 0 {
		return nil
	}
	records := make([]client.Record, k.records)
	for i := range records {
		records[i] = client.Record{SortKey: sortKey(i), Value: k.value()}
	}
	keys := k.keys()
	_, err := load.Plan{Callers: k.callers, Calls: len(keys)}.Repeat(ctx, func(n int) error { return t.MultiSet(ctx, keys[n], records) })
	return err
}
