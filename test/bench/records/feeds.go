//go:build linux

package records

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/bench/load"
)

// A feed is a hash key whose records were added over time. A set of its records is a bit mask.
const (
	feedRecords = 50
	passRecords = 5 // that each feed gets in one pass of the load
	pageRecords = 10
	valueBytes  = 100
	// stampBytes at the start of a value change with every put, since MongoDB skips a write that changes nothing.
	stampBytes = 8
	// batchRecords are loaded by one call.
	batchRecords = 1000
)

var (
	feedPrefix = []byte("user-")
	sortKeys   = func() (all [feedRecords][]byte) {
		for i := range all {
			all[i] = load.SortKey(nil, i)
		}
		return all
	}()
)

type operation int

const (
	opGet operation = iota
	opFirst
	opNewest
	opWhole
	opCount
	opPut
)

// feedClient makes the calls of one caller.
type feedClient interface {
	// read passes each record of the answer to r.add.
	read(ctx context.Context, r *reading) error
	count(ctx context.Context, hashKey []byte) (int64, error)
	put(ctx context.Context, hashKey, sortKey, value []byte) error
}

// feedLoader is a client that can fill its store.
type feedLoader interface {
	load(ctx context.Context, rows []client.Row) error
}

// reading is a read of one feed, and the check of its answer.
type reading struct {
	op      operation
	hashKey []byte
	sortKey []byte // of opGet

	feed      int
	want, got uint64
	wrong     int // records that came twice or with another value
}

// reset prepares the next read.
func (r *reading) reset(op operation, feed int) {
	const page = 1<<pageRecords - 1
	*r = reading{op: op, feed: feed, hashKey: load.HashKey(r.hashKey[:0], feed)}
	switch op {
	case opGet:
		record := rand.IntN(feedRecords)
		r.want, r.sortKey = 1<<record, sortKeys[record]
	case opFirst:
		r.want = page
	case opNewest:
		r.want = page << (feedRecords - pageRecords)
	default:
		r.want = 1<<feedRecords - 1
	}
}

func (r *reading) add(sortKey, value []byte) {
	record := numberOf(sortKey)
	if !isValueOf(r.feed, record, value) || r.got&(1<<record) != 0 {
		r.wrong++
	}
	r.got |= 1 << record
}

func (r *reading) check() error {
	if r.got != r.want || r.wrong > 0 {
		return fmt.Errorf("%s: wanted the records %b, and got %b, with %d wrong or repeated", r.hashKey, r.want, r.got, r.wrong)
	}
	return nil
}

// numberOf returns the number in the last ten bytes of a key.
func numberOf(key []byte) (n int) {
	for _, digit := range key[max(0, len(key)-10):] {
		n = n*10 + int(digit-'0')
	}
	return n
}

func valueOf(feed, record int) []byte { return load.ValueOf(feed*feedRecords+record, valueBytes) }

func isValueOf(feed, record int, value []byte) bool {
	return record < feedRecords && len(value) == valueBytes && bytes.Equal(value[stampBytes:], valueOf(feed, record)[stampBytes:])
}

// call makes one call on a feed, and checks the answer. r is reused from call to call.
func call(ctx context.Context, c feedClient, r *reading, op operation, feed int) error {
	r.reset(op, feed)
	switch op {
	case opPut:
		record := rand.IntN(feedRecords)
		return c.put(ctx, r.hashKey, sortKeys[record], slices.Concat(load.Value(stampBytes), valueOf(feed, record)[stampBytes:]))
	case opCount:
		n, err := c.count(ctx, r.hashKey)
		if err == nil && n != feedRecords {
			err = fmt.Errorf("%s: counted %d records of %d", r.hashKey, n, feedRecords)
		}
		return err
	}
	if err := c.read(ctx, r); err != nil {
		return err
	}
	return r.check()
}

// scatter maps the numbers below n to each other, so that a load is not in the order of its keys.
func scatter(i, n int) int {
	const prime = 2654435761
	return i * prime % n
}

// feedRow returns record i of a load. The feeds grow in passes, so that the records of each are written far apart.
func feedRow(i, feeds int) client.Row {
	visit := i / passRecords
	feed, record := scatter(visit%feeds, feeds), visit/feeds*passRecords+i%passRecords
	return client.Row{HashKey: load.HashKey(nil, feed), SortKey: sortKeys[record], Value: valueOf(feed, record)}
}

// loadRows passes so many rows to store, in batches. The callers are numbered from 0.
func (c *contest) loadRows(ctx context.Context, rows int, row func(int) client.Row, store func(caller int, batch []client.Row) error) error {
	_, err := load.Flawless(load.Plan{Callers: min(c.callers, 4), Calls: (rows-1)/batchRecords + 1}.Run(ctx, func(caller *load.Caller) error {
		var batch []client.Row
		return caller.Repeat(func(n int) error {
			batch = batch[:0]
			for i := n * batchRecords; i < min(rows, (n+1)*batchRecords); i++ {
				batch = append(batch, row(i))
			}
			return store(caller.Number, batch)
		})
	}))
	return err
}
