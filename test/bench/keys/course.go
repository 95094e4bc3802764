package keys

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/bench/report"
)

const (
	kept    = 1000 // items in the queue and the feed
	batch   = 100  // items that one call appends
	read    = 10   // items that one call reads
	windows = 20   // into which a run is divided
	// seriesTTL is short, so that most of the series has expired for most of the run.
	seriesTTL = 3 * time.Second
)

var hashKey = []byte("key")

// calls are what a workload does to its key in each round. Items are numbered from 0.
type calls struct {
	add  func(ctx context.Context, s *store, from int) error
	trim func(ctx context.Context, s *store, below int) error // nil = the items expire
	// read asks for the old end, or for all if the new end is what matters. Either meets what is gone.
	read func(ctx context.Context, s *store) error
}

// workloads has the calls for Arion and for Kvrocks, which has lists and sorted sets but no TTLs for their items.
var workloads = map[string]struct {
	reads          string
	arion, kvrocks calls
}{
	"queue": {
		"the first ten items",
		calls{addRecords(0), deleteBatch, readRecords(read, read, false)},
		calls{addItems("RPUSH", false), trimWith("LTRIM", strconv.Itoa(-kept), "-1"), readItems(read, "LRANGE", "0", strconv.Itoa(read-1))},
	},
	"feed": {
		"the whole feed, from its newest item",
		calls{addRecords(0), clearBelow, readRecords(2*kept, kept, true)},
		calls{addItems("ZADD", true), trimWith("ZREMRANGEBYRANK", "0", strconv.Itoa(-kept-1)), readItems(kept, "ZREVRANGE", "0", "-1")},
	},
	"series": {reads: "the oldest ten points", arion: calls{add: addRecords(seriesTTL), read: readRecords(read, read, false)}},
}

func sortKey(item int) []byte { return fmt.Appendf(nil, "%012d", item) }

// value has 100 bytes, and does not compress to less than half.
func value() (v []byte) {
	for len(v) < 100 {
		v = fmt.Appendf(v, "%010x", rand.Uint64()>>24)
	}
	return v
}

func addRecords(ttl time.Duration) func(context.Context, *store, int) error {
	return func(ctx context.Context, s *store, from int) error {
		records := make([]client.Record, batch)
		for i := range records {
			records[i] = client.Record{SortKey: sortKey(from + i), Value: value()}
		}
		return s.table.MultiSetTTL(ctx, hashKey, records, ttl)
	}
}

func deleteBatch(ctx context.Context, s *store, below int) error {
	keys := make([][]byte, batch)
	for i := range keys {
		keys[i] = sortKey(below - batch + i)
	}
	return s.table.MultiDel(ctx, hashKey, keys)
}

func clearBelow(ctx context.Context, s *store, below int) error {
	return s.table.ClearRange(ctx, hashKey, client.Range{Stop: sortKey(below)})
}

func readRecords(most, want int, reverse bool) func(context.Context, *store) error {
	o := client.RangeOptions{MultiGetOptions: client.MultiGetOptions{MaxCount: most}, Reverse: reverse}
	return func(ctx context.Context, s *store) error {
		got, err := s.table.MultiGetRange(ctx, hashKey, o)
		if err == nil && len(got.Records) != want {
			return fmt.Errorf("a read has found %d records, not %d", len(got.Records), want)
		}
		return err
	}
}

func addItems(command string, scores bool) func(context.Context, *store, int) error {
	return func(_ context.Context, s *store, from int) error {
		words := []string{command, string(hashKey)}
		for i := range batch {
			if scores {
				words = append(words, strconv.Itoa(from+i))
			}
			words = append(words, string(value()))
		}
		_, err := s.redis.do(words...)
		return err
	}
}

func trimWith(command, from, to string) func(context.Context, *store, int) error {
	return func(_ context.Context, s *store, _ int) error {
		_, err := s.redis.do(command, string(hashKey), from, to)
		return err
	}
}

func readItems(want int, command, from, to string) func(context.Context, *store) error {
	return func(_ context.Context, s *store) error {
		return s.redis.expect("*"+strconv.Itoa(want), command, string(hashKey), from, to)
	}
}

// window is what a twentieth of a run has measured.
type window struct {
	reads, writes []time.Duration
	disk          int64 // of one replica, at its end
}

// course is a run of one workload on one store.
type course struct {
	name    string
	items   int
	windows [windows]window
	// afterMove are the first reads at a new leader, which Arion gets in the middle of the run.
	afterMove []time.Duration
}

func timed(into *[]time.Duration, call func() error) error {
	began := time.Now()
	err := call()
	*into = append(*into, time.Since(began))
	return err
}

func (c *course) round(ctx context.Context, s *store, do calls, w *window) error {
	err := timed(&w.writes, func() error { return do.add(ctx, s, c.items) })
	if c.items += batch; err == nil && do.trim != nil && c.items > kept {
		err = timed(&w.writes, func() error { return do.trim(ctx, s, c.items-kept) })
	}
	if err != nil || c.items < kept {
		return err
	}
	return timed(&w.reads, func() error { return do.read(ctx, s) })
}

func (c *course) run(ctx context.Context, o *options, s *store, do calls) (err error) {
	began, pace := time.Now(), time.NewTicker(time.Second*batch/time.Duration(o.rate))
	defer pace.Stop()
	for i := 0; i < windows && err == nil; i++ {
		w := &c.windows[i]
		if i == windows/2 && s.Admin != nil {
			err = c.move(ctx, s, do)
		}
		for end := began.Add(o.length * time.Duration(i+1) / windows); err == nil && time.Now().Before(end); <-pace.C {
			err = errors.Join(c.round(ctx, s, do, w), ctx.Err())
		}
		w.disk = s.DiskBytes() / int64(len(s.Addrs))
	}
	return err
}

// move changes the leader. A write lets the client find the new one, so that the reads show the store alone.
func (c *course) move(ctx context.Context, s *store, do calls) error {
	err := s.moveLeader(ctx)
	if err == nil {
		err = s.table.Set(ctx, []byte("other"), nil, nil)
	}
	for i := 0; i < read && err == nil; i++ {
		err = timed(&c.afterMove, func() error { return do.read(ctx, s) })
	}
	return err
}

func measureCourse(ctx context.Context, o *options, name string) ([]*course, error) {
	w, all := workloads[name], []*course{{name: "Arion"}}
	var beside errgroup.Group
	if o.kvrocks != "" && w.kvrocks.add != nil {
		all = append(all, &course{name: "Kvrocks"})
		beside.Go(func() error { return withKvrocks(o, func(s *store) error { return all[1].run(ctx, o, s, w.kvrocks) }) })
	}
	err := withArion(ctx, o, 0, func(s *store) error { return all[0].run(ctx, o, s, w.arion) })
	return all, errors.Join(err, beside.Wait())
}

func reportCourses(o *options, name string, all []*course) {
	t := report.NewTable("store | items | first reads | worst reads | last reads | first read at a new leader | worst writes | most disk | last disk")
	for _, c := range all {
		var reads, writes []time.Duration
		var most int64
		for _, w := range c.windows {
			reads, writes, most = append(reads, report.Quantile(w.reads, 0.5)), append(writes, report.Quantile(w.writes, 0.5)), max(most, w.disk)
		}
		ms, moved := report.Milliseconds, ""
		if len(c.afterMove) > 0 {
			moved = ms(c.afterMove[0])
		}
		t.Addf("%s | %d | %s | %s | %s | %s | %s | %s | %s", c.name, c.items, ms(reads[0]), ms(slices.Max(reads)),
			ms(reads[windows-1]), moved, ms(slices.Max(writes)),
			report.Bytes(float64(most)), report.Bytes(float64(c.windows[windows-1].disk)))
	}
	fmt.Printf("## %s, %v\n\nA read asks for %s. Times are medians of a twentieth of the run.\n\n%s\n", name, o.length, workloads[name].reads, t)
}
