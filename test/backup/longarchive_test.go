package backup_test

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"io"
	"iter"
	"path"
	"slices"
	"sort"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

var busyShards = flag.Int("archive.busy", 2, "how many of the 64 shards in TestLongArchive have a page every five seconds; the others have one an hour")

const (
	archiveShards  = 64
	day            = 24 * time.Hour
	archiveSpan    = 14 * day
	requestTime    = 100 * time.Millisecond
	namesPerList   = 1000
	timePerVersion = 10 * time.Millisecond
)

// longArchive is a distant bucket whose archived pages are computed on demand.
type longArchive struct {
	bucket
	requests atomic.Int64
	series   map[string]*longSeries // by directory
	lost     atomic.Value           // the name of a page that is missing
}

type longSeries struct {
	backup.Series
	dir   string
	first uint64 // version
	began time.Time
	every time.Duration
}

func (s *longSeries) pages() int { return int(archiveSpan / s.every) }

func (s *longSeries) version(page int) uint64 {
	return s.first + uint64(page)*uint64(s.every/timePerVersion)
}

func (s *longSeries) name(page int) string {
	return fmt.Sprintf("%s%016x-%016x", s.dir, s.version(page), s.version(page+1))
}

// after returns the first page with a greater name.
func (s *longSeries) after(name string) int {
	return sort.Search(s.pages(), func(i int) bool { return s.name(i) > name })
}

func (a *longArchive) request(ctx context.Context, step, name string) error {
	if step == "put" && strings.HasPrefix(name, "changes/") { // the table's own archive must not replace the heads
		<-ctx.Done()
	}
	if step != stepBody && step != stepReply && ctx.Err() == nil {
		a.requests.Add(1)
		wait.Sleep(ctx, requestTime)
	}
	return ctx.Err()
}

func (a *longArchive) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	s := a.series[path.Dir(name)+"/"]
	if s == nil || path.Base(name) == "head" {
		return a.bucket.Get(ctx, name)
	}
	end := s.after(name)
	change := feed.Change{Kind: feed.Remove, Key: bytes.Repeat([]byte{1}, 8), TimeMS: uint64(s.began.Add(time.Duration(end) * s.every).UnixMilli())}
	one := newBucket()
	if err := s.Append(ctx, one, s.version(end-1), s.version(end), change.AppendTo(nil, s.version(end))); err != nil {
		return nil, err
	}
	one.step = a.request
	return one.Get(ctx, name)
}

// List takes the time of all pages below prefix, but does not return them: no command can wait that long.
func (a *longArchive) List(ctx context.Context, prefix string) ([]store.Object, error) {
	for dir, s := range a.series {
		for i := 0; strings.HasPrefix(dir, prefix) && i < s.pages(); i += namesPerList {
			if err := a.request(ctx, "list", prefix); err != nil {
				return nil, err
			}
		}
	}
	return a.bucket.List(ctx, prefix)
}

func (a *longArchive) Dirs(ctx context.Context, dir string) (dirs []string, _ error) {
	for _, o := range a.below(dir) {
		if name, _, ok := strings.Cut(o.Name[len(dir):], "/"); ok {
			dirs = append(dirs, dir+name+"/")
		}
	}
	return slices.Compact(dirs), a.request(ctx, "list", dir)
}

func (a *longArchive) Objects(ctx context.Context, dir, after string) iter.Seq2[store.Object, error] {
	return func(yield func(store.Object, error) bool) {
		s := a.series[dir]
		first := s.after(after)
		for i := first; i == first || i < s.pages(); i++ {
			if (i-first)%namesPerList == 0 && a.request(ctx, "list", dir) != nil {
				yield(store.Object{}, ctx.Err())
				return
			}
			if name := s.name(i); i < s.pages() && name != a.lost.Load() && !yield(store.Object{Name: name, Size: 100}, nil) {
				return
			}
		}
	}
}

// grow gives the one backup in near an archive that begins with it, and adds a backup for each further
// day. These have the files of the first, so they are fit for everything but a replay.
func (a *longArchive) grow(f *fixture, near bucket) (oldest string, busy *longSeries) {
	oldest, err := backup.Latest(f.ctx, near)
	require.NoError(f, err)
	m, err := backup.Read(f.ctx, near, oldest)
	require.NoError(f, err)
	table := &m.Tables[0]
	for i, saved := range table.Shards {
		s := &longSeries{Series: backup.Series{Table: table.Number, Shard: saved.Number, History: saved.At.History}, first: saved.At.Version, began: m.Ended, every: time.Hour}
		s.dir = fmt.Sprintf("changes/%x/%x-%x/", uint64(s.Table), s.Shard, s.History)
		if i < *busyShards {
			s.every, busy = 5*time.Second, s
		}
		a.series[s.dir] = s
		end := s.version(s.pages())
		require.NoError(f, s.SetHead(f.ctx, near, backup.Head{Slots: saved.Slots, Begin: s.first, Page: end, Version: end, UntilMS: uint64(s.began.Add(archiveSpan).UnixMilli())}))
	}
	for range int(archiveSpan/day) - 1 {
		m.Ended = m.Ended.Add(day)
		m.ID = m.Ended.UTC().Format("20060102-150405") + "-once"
		for i := range table.Shards {
			table.Shards[i].At.Version += uint64(day/timePerVersion) + 1
			table.Shards[i].UntilMS = uint64(m.Ended.UnixMilli())
		}
		require.NoError(f, m.Write(f.ctx, near))
	}
	return oldest, busy
}

// TestLongArchive measures, in virtual time, how long commands take and how many requests they make.
func TestLongArchive(t *testing.T) {
	skip.IfShort(t)
	near := newBucket()
	far := &longArchive{bucket: near, series: map[string]*longSeries{}}
	far.step = far.request
	serveBuckets(t, map[string]store.Store{"near": near, "far": far})
	cluster.Virtual(t, cluster.Options{Metas: 3, Replicas: 1}, func(t *testing.T, c *cluster.Cluster) {
		f := fixtureOf(t, c)
		f.must(fmt.Sprint("create t -r 1 -e storage.shards=", archiveShards))
		f.must("backup create s3://near t --wait")
		oldest, busy := far.grow(f, near)
		newest, err := backup.Latest(f.ctx, near)
		require.NoError(t, err)
		until := func(d time.Duration) string { return " --until " + busy.began.Add(d).UTC().Format(time.RFC3339Nano) }
		measure := func(line, want string, perShard, perBusyShard int) {
			t.Helper()
			began, before := time.Now(), far.requests.Load()
			out, _ := f.try(line)
			requests := int(far.requests.Load() - before)
			t.Logf("%5.1f s %6d requests: %s", time.Since(began).Seconds(), requests, line)
			assert.Regexp(t, want, out, line)
			assert.Less(t, time.Since(began), 30*time.Second, line)
			assert.Less(t, requests, perShard*archiveShards+perBusyShard**busyShards, line)
		}
		const restore, begun = "backup restore s3://far t --as copy", "job list shows the progress"
		abandon := func() {
			_, err := f.command("backup.abandon", "copy")
			assert.NoError(t, err)
			time.Sleep(5 * time.Second)
		}

		measure(restore+" --dry-run"+until(7*day+10*time.Minute), "and its archive", 6, 2)
		measure(restore+" --dry-run --until latest --backup "+newest, "and its archive", 14, 25)

		far.lost.Store(busy.name(int((5*day + 12*time.Hour) / busy.every)))
		measure(restore+until(5*day+13*time.Hour), path.Base(far.lost.Load().(string)), 14, 35)
		far.lost.Store("")
		measure(restore+" --dry-run"+until(5*day+13*time.Hour), "and its archive", 14, 35)

		measure(restore, begun, 7, 2)
		abandon()
		measure(restore+until(10*time.Minute), begun, 7, 4)
		abandon()

		// The scan of three days takes longer than doctor waits.
		for _, manifest := range near.below("backups/")[12:] {
			near.objects.Delete(manifest.Name)
		}
		f.must("envs set changes.archive s3://far --table t")
		time.Sleep(20 * time.Second) // until each shard has read its head, and waits to replace it
		far.lost.Store(busy.name(busy.pages() - 2))
		measure("doctor", "still being checked", 4, 25)
		time.Sleep(5 * time.Second)
		measure("doctor", path.Base(far.lost.Load().(string)), 1, 0)
		far.lost.Store("")

		measure(restore+" --until latest --backup "+oldest, "(?s)% of the archive.*"+begun, 14, 130)
		c.Eventually("progress of the replay", func() error {
			if out := f.must("job list"); !strings.Contains(out, "% of the archived changes") {
				return fmt.Errorf("job list: %s", out)
			}
			return nil
		})
	})
}
