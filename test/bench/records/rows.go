//go:build linux

package records

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/test/bench/load"
)

// circumstance says on which keys a row is measured, and beside what.
type circumstance int

const (
	allKeys circumstance = iota
	hotKeys
	knownKeys // all keys, after each has been read once
	besideWriters
	largeKeyGrowing
)

const (
	hotFeeds = 1000
	// The writers beside a read have fixed rates, so that a store gains nothing by starving them.
	writers          = 16
	putsPerSecond    = 2000
	appendsPerSecond = 200
)

// feedsRow is a row of the cases on feeds.
type feedsRow struct {
	name, title string
	op          operation
	when        circumstance
}

func (r feedsRow) String() string { return r.name }

// feedsRows lists the rows. Those that write come last, so that the others read the data as it was loaded.
func feedsRows() []feedsRow {
	reads := []feedsRow{
		{"get", "one record", opGet, allKeys},
		{"named", "five named records", opNamed, allKeys},
		{"first", "the first ten", opFirst, allKeys},
		{"newest", "the newest ten", opNewest, allKeys},
		{"whole", "all fifty", opWhole, allKeys},
		{"filter", "five by a filter", opFilter, allKeys},
		{"count", "count", opCount, allKeys},
	}
	var hot, beside []feedsRow
	for _, r := range reads {
		if slices.Contains([]operation{opGet, opNewest, opWhole, opCount}, r.op) {
			hot = append(hot, feedsRow{"hot-" + r.name, "hot keys: " + r.title, r.op, hotKeys})
		}
		beside = append(beside, feedsRow{"mixed-" + r.name, "beside writers: " + r.title, r.op, besideWriters})
	}
	return slices.Concat(reads, hot, []feedsRow{
		{"recount", "count, of keys that were counted before", opCount, knownKeys},
		{"scan", "records of a full scan", opScan, allKeys},
		{"large", "time to count a large, growing key", opCount, largeKeyGrowing},
	}, beside, []feedsRow{{"put", "put", opPut, allKeys}, {"increment", "increment", opIncrement, allKeys}})
}

// runRow measures a row on one store, once.
func (f *feedsContest) runRow(ctx context.Context, r feedsRow, s *feedStore, length time.Duration) (*load.Result, error) {
	plan := load.Plan{Callers: f.callers, Records: f.feeds, Length: length}
	var writing errgroup.Group
	switch {
	case r.op == opScan:
		return perRecord(ctx, length, func() (int, error) { return scanFeeds(ctx, s.clients[0].(feedScanner), f.feeds) })
	case r.when == largeKeyGrowing:
		return s.countLargeKey(ctx, length)
	case r.when == hotKeys:
		plan.Records = min(hotFeeds, f.feeds)
	case r.when == besideWriters:
		writing.Go(func() error {
			_, err := f.drive(ctx, load.Plan{Callers: writers, Records: f.feeds, Length: length, Rate: putsPerSecond}, opPut, s.clients[f.callers:])
			return err
		})
	}
	began := time.Now()
	result, err := f.drive(ctx, plan, r.op, s.clients)
	if r.when == besideWriters { // the time that they need to catch up counts
		err = cmp.Or(err, writing.Wait())
		result.Seconds = time.Since(began).Seconds()
		result.PerSecond = float64(result.Operations) / result.Seconds
	}
	return result, err
}

func (f *feedsContest) drive(ctx context.Context, plan load.Plan, op operation, clients []feedClient) (*load.Result, error) {
	calling := context.WithoutCancel(ctx) // the plan watches ctx, which spares each call the cost
	return plan.Run(ctx, func(c *load.Caller) error {
		var r reading
		return c.Repeat(func(n int) error { return call(calling, clients[c.Number], &r, op, n*(f.feeds/plan.Records)) })
	})
}

// visitAll makes one call on each feed.
func (f *feedsContest) visitAll(ctx context.Context, op operation, s *feedStore) error {
	_, err := load.Flawless(f.drive(ctx, load.Plan{Callers: f.callers, Records: f.feeds, Calls: f.feeds}, op, s.clients))
	return err
}

// scanFeeds reads a whole table, and checks that every record of the feeds comes once.
func scanFeeds(ctx context.Context, s feedScanner, feeds int) (records int, err error) {
	seen, right, wrong := make([]uint64, feeds), 0, 0
	err = s.scan(ctx, func(hashKey, sortKey, value []byte) {
		records++
		if !bytes.HasPrefix(hashKey, feedPrefix) {
			return
		}
		feed, record := numberOf(hashKey), numberOf(sortKey)
		if feed >= feeds || !isValueOf(feed, record, value) || seen[feed]&(1<<record) != 0 {
			wrong++
			return
		}
		seen[feed] |= 1 << record
		right++
	})
	if err == nil && (wrong > 0 || right != feeds*feedRecords) {
		err = fmt.Errorf("scanned %d records of %d, and %d wrong or repeated ones", right, feeds*feedRecords, wrong)
	}
	return records, err
}

// countLargeKey has one caller count the large key while another appends to it.
func (s *feedStore) countLargeKey(ctx context.Context, length time.Duration) (*load.Result, error) {
	counter, appender := s.clients[0], s.clients[1]
	first, err := counter.count(ctx, largeKey) // earlier runs have appended too
	if err != nil {
		return nil, err
	}
	var acknowledged atomic.Int64
	acknowledged.Store(first)
	var appending errgroup.Group
	appending.Go(func() error {
		_, err := load.Plan{Callers: 1, Length: length, Rate: appendsPerSecond}.Repeat(ctx, func(int) error {
			defer acknowledged.Add(1)
			return appender.put(ctx, largeKey, load.SortKey(nil, int(acknowledged.Load())), load.Value(valueBytes))
		})
		return err
	})
	r, err := load.Plan{Callers: 1, Length: length}.Repeat(ctx, func(int) error {
		least := acknowledged.Load()
		n, err := counter.count(ctx, largeKey)
		if most := acknowledged.Load() + 1; err == nil && (n < least || n > most) {
			err = fmt.Errorf("counted %d records, while there were %d to %d", n, least, most)
		}
		return err
	})
	return r, cmp.Or(appending.Wait(), err)
}
