//go:build linux

package records

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/test/bench/load"
	"github.com/arionkv/arion/test/bench/report"
	"github.com/arionkv/arion/test/bench/rig"
)

const (
	diskKeyBytes = 18
	// hotRecords fit in any server's cache.
	hotRecords = 1000
	// fewWriters is the number of callers that write beside gets at full speed.
	fewWriters = 16
	// mergesOver is how long a server must have written nothing before its merges count as finished.
	mergesOver = 5 * time.Second
)

// diskContest is a case on a table that outgrows the cache. All stores are called through Redis's protocol.
type diskContest struct {
	*contest
	records, valueBytes, depth int
	pageCache                  bool
	overwriting                time.Duration
}

// Disk declares the comparison with Kvrocks and fio on a table that is larger than memory.
func Disk(l *rig.Lab) func(context.Context) error {
	d := &diskContest{contest: newContest(l)}
	var chosen []string
	names := []string{"arion", "kvrocks", "fio"}
	l.IntVar(&d.records, "records", 6<<20, "records of the table")
	l.IntVar(&d.valueBytes, "value-size", 1024, "bytes of a value")
	l.IntVar(&d.depth, "depth", 8, "calls that each caller keeps in flight")
	l.BoolVar(&d.pageCache, "page-cache", false, "let the page cache hold the table's files")
	l.DurationVar(&d.overwriting, "overwrites", 20*time.Minute, "length of the overwrites at full speed; 0 = none")
	rig.List(l, &chosen, "stores", "*", fmt.Sprint("columns, among ", names), rig.Among(names...))
	replicas := l.Int("replicas", 1, "replica servers of Arion")
	kvrocks := l.String("kvrocks", "kvrocks", "the kvrocks binary")
	return func(ctx context.Context) error {
		if d.valueBytes > load.MaxValue {
			return fmt.Errorf("-value-size must be at most %d", load.MaxValue)
		}
		defer d.finish()
		data := fmt.Sprintf("disk-%dx%d", d.records, d.valueBytes)
		var servers []*server
		if slices.Contains(chosen, "arion") {
			servers = append(servers, d.newArion("Arion", fmt.Sprint(data, "-", *replicas), *replicas, 1))
		}
		if slices.Contains(chosen, "kvrocks") {
			servers = append(servers, d.newServer("Kvrocks", data, d.kvrocks(*kvrocks)))
		}
		if len(servers) == 0 {
			return fmt.Errorf("-stores must include %s or %s", names[0], names[1])
		}
		if err := d.run(ctx, servers); err != nil || !slices.Contains(chosen, "fio") {
			return err
		}
		return d.measureFio(ctx)
	}
}

const uncachedGets = "gets of all records"

func (d *diskContest) run(ctx context.Context, servers []*server) error {
	for _, s := range servers {
		s.uncached = !d.pageCache
		if err := d.start(ctx, s); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
		if s.uncached {
			defer s.Watch(true).Stop()
		}
		err := s.fill(ctx, func() error { return d.write(ctx, s, "load", load.Plan{Calls: d.records}) })
		if err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	for _, r := range []struct {
		title  string
		run    func(context.Context, *server, time.Duration) (*load.Result, error)
		writes bool
	}{
		{"gets of cached records", d.getsAmong(min(hotRecords, d.records)), false},
		{uncachedGets, d.getsAmong(d.records), false},
		{fmt.Sprint("puts of ", fewWriters, " callers beside those gets"), d.putsBesideGets, true},
	} {
		h := heat{title: r.title, writes: r.writes}
		for _, s := range servers {
			run := func(length time.Duration) (*load.Result, error) { return r.run(ctx, s, length) }
			h.entries = append(h.entries, entry{s.name, s, run})
		}
		if err := d.measure(ctx, h); err != nil {
			return err
		}
	}
	// Merges continue after a run, so the overwrites cannot alternate between the servers.
	for i := 0; i < len(servers) && d.overwriting > 0; i++ {
		if err := d.write(ctx, servers[i], "overwrites", load.Plan{Records: d.records, Length: d.overwriting}); err != nil {
			return fmt.Errorf("%s: %w", servers[i].name, err)
		}
	}
	return nil
}

// appendDiskKey writes the digits backwards, so that a load is not in the order of its keys.
func appendDiskKey(dst []byte, record int) []byte {
	dst = append(dst, "key:"...)
	for range diskKeyBytes - len("key:") {
		dst, record = append(dst, byte('0'+record%10)), record/10
	}
	return dst
}

// drive runs gets or puts. Unless the plan has its own callers, the flags determine the calls in flight.
func (d *diskContest) drive(ctx context.Context, s *server, puts bool, p load.Plan) (*load.Result, error) {
	if p.Callers == 0 {
		p.Callers, p.InFlight = d.callers, d.callers*d.depth
	}
	return load.Flawless(p.Pipeline(ctx, s.Addrs[:1], load.Redis(puts, appendDiskKey, d.valueBytes)))
}

func (d *diskContest) getsAmong(records int) func(context.Context, *server, time.Duration) (*load.Result, error) {
	return func(ctx context.Context, s *server, length time.Duration) (*load.Result, error) {
		return d.drive(ctx, s, false, load.Plan{Records: records, Length: length})
	}
}

func (d *diskContest) putsBesideGets(ctx context.Context, s *server, length time.Duration) (*load.Result, error) {
	var gets errgroup.Group
	gets.Go(func() error {
		_, err := d.getsAmong(d.records)(ctx, s, length)
		return err
	})
	r, err := d.drive(ctx, s, true, load.Plan{Callers: fewWriters, Records: d.records, Length: length})
	return r, cmp.Or(err, gets.Wait())
}

// write runs puts at full speed and waits for the merges that they cause. It reports their speed and their use of
// the disk.
func (d *diskContest) write(ctx context.Context, s *server, title string, p load.Plan) error {
	watch := s.Watch(false)
	defer watch.Stop()
	r, err := d.drive(ctx, s, true, p)
	if err == nil {
		err = watch.AwaitRest(ctx, mergesOver)
	}
	if err != nil {
		return err
	}
	per := func(bytes, records int64) string {
		return fmt.Sprintf("×%.2f", float64(bytes)/float64(records*int64(diskKeyBytes+d.valueBytes)))
	}
	disk := watch.Latest()
	d.rates.Set(title, s.name, fmt.Sprintf("%s, p99 %.1f ms", report.Count(r.PerSecond), r.P99/1000))
	d.rates.Set(title+": bytes written ÷ bytes put", s.name, per(disk.Written, r.Operations))
	d.rates.Set(title+": most disk space ÷ data", s.name, per(disk.MostUsed, int64(d.records)))
	d.rates.Set(title+": disk space at rest ÷ data", s.name, per(disk.Used, int64(d.records)))
	return nil
}

// measureFio reads random blocks that can hold a value, as many at a time as there were gets in flight.
func (d *diskContest) measureFio(ctx context.Context) error {
	const page, leastBytes, mostBytes = 4096, 16 << 20, 1 << 30
	size, block := min(max(d.records*d.valueBytes, leastBytes), mostBytes), (d.valueBytes+page-1)/page*page
	out, _, err := rig.Output(ctx, "fio", "--name=read", "--directory="+d.Dir, "--rw=randread", "--direct=1",
		"--ioengine=libaio", "--output-format=json", "--time_based", "--unlink=1",
		fmt.Sprintf("--runtime=%dms", d.duration.Milliseconds()), fmt.Sprint("--size=", size),
		fmt.Sprint("--bs=", block), fmt.Sprint("--iodepth=", d.callers*d.depth))
	if err != nil {
		return err
	}
	var result struct {
		Jobs []struct{ Read struct{ IOPS float64 } }
	}
	if err := json.Unmarshal(out, &result); err != nil || len(result.Jobs) != 1 {
		return fmt.Errorf("fio printed no report: %.200s", out)
	}
	d.rates.Set(uncachedGets, "fio", report.Count(result.Jobs[0].Read.IOPS))
	return nil
}
