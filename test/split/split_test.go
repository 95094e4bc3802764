// Package split splits tables of real clusters under load and under faults.
package split

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/metacmd"
	"github.com/arionkv/arion/test/chaos"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// patience bounds waits for conditions; no test decides by time.
const patience = 3 * time.Minute

type fixture struct {
	t     *testing.T
	ctx   context.Context
	admin *admin.Admin
	table *client.Table
	c     *client.Client
	view  chaos.View
}

func setUp(t *testing.T, s chaos.System, shards int, o ...client.Option) *fixture {
	t.Helper()
	return setUpCopies(t, s, shards, 3, o...)
}

// partitions that tables begin with.
const partitions = 64

func setUpCopies(t *testing.T, s chaos.System, shards, copies int, o ...client.Option) *fixture {
	t.Helper()
	return setUpTable(t, s, copies, map[string]string{setting.Shards: strconv.Itoa(shards)}, o...)
}

func setUpTable(t *testing.T, s chaos.System, copies int, envs map[string]string, o ...client.Option) *fixture {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 2*patience)
	t.Cleanup(cancel)
	if c, inProcess := s.(*cluster.Cluster); inProcess {
		o = append(c.ClientOptions(), o...)
	}
	f := &fixture{t: t, ctx: ctx, c: cluster.Connect(t, s.Metas(), o...)}
	f.admin = admin.New(f.c)
	_, err := f.admin.CreateTable(ctx, "t", admin.CreateOptions{
		Partitions: partitions, Replicas: copies, Envs: envs,
	})
	require.NoError(t, err)
	require.NoError(t, f.admin.WaitReady(ctx, "t"))
	f.table, f.view = f.c.Table("t"), chaos.View{System: s, Admin: f.admin}
	return f
}

func (f *fixture) eventually(what string, check func() error) {
	f.t.Helper()
	cluster.Eventually(f.t, patience, what, check)
}

// command says something to the meta leader by way of any of them.
func (f *fixture) command(name string, args ...string) (text string, err error) {
	for _, meta := range f.view.Metas() {
		if text, err = f.admin.RemoteCommand(f.ctx, meta, name, args...); err == nil && !strings.HasPrefix(text, "error: ") {
			return text, nil
		}
		err = errors.Join(err, errors.New(text))
	}
	return text, err
}

func (f *fixture) shards() ([]ops.Shard, error) {
	return admin.Call(f.ctx, f.admin, metacmd.ShardList, "t")
}

// split divides every shard, as soon as somebody takes the order.
func (f *fixture) split() {
	f.t.Helper()
	var before []ops.Shard
	f.eventually("list of shards", func() (err error) { before, err = f.shards(); return err })
	for _, s := range before {
		f.eventually("order to split "+s.Name, func() error {
			_, err := f.command("shard.split", s.Name)
			now, unknown := f.shards()
			if at := slices.IndexFunc(now, func(n ops.Shard) bool { return n.Name == s.Name }); unknown == nil && at >= 0 &&
				(now[at].Splitting() || now[at].LastSlot != s.LastSlot) {
				return nil // an earlier try, whose answer was lost
			}
			return err
		})
	}
}

// done waits until there are so many shards, and all serve.
func (f *fixture) done(count int) {
	f.t.Helper()
	f.eventually("end of the split", func() error {
		shards, err := f.shards()
		if err != nil {
			return err
		}
		if len(shards) != count || slices.ContainsFunc(shards, func(s ops.Shard) bool { return s.State != "serves" }) {
			return fmt.Errorf("%+v", shards)
		}
		return nil
	})
}

func (f *fixture) put(names ...string) {
	f.t.Helper()
	for _, n := range names {
		f.eventually("write of "+n, func() error { return f.table.Set(f.ctx, []byte(n), []byte("s"), []byte(n)) })
	}
}

func names(prefix string, n int) (out []string) {
	for i := range n {
		out = append(out, fmt.Sprintf("%s%05d", prefix, i))
	}
	return out
}

// scanned counts the records of a whole scan by hash key.
func scanned(ctx context.Context, table *client.Table, parallel int) (map[string]int, error) {
	scanners, err := table.UnorderedScanners(ctx, parallel, client.ScanOptions{PageSize: 20})
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex
	seen := map[string]int{}
	errs := make([]error, len(scanners))
	var wg sync.WaitGroup
	for i, s := range scanners {
		wg.Add(1)
		go func() {
			defer wg.Done()
			defer s.Close()
			for row, err := range s.Rows(ctx) {
				if err != nil {
					errs[i] = err
					return
				}
				mu.Lock()
				seen[string(row.HashKey)]++
				mu.Unlock()
			}
		}()
	}
	wg.Wait()
	return seen, errors.Join(errs...)
}

func requireOnce(t *testing.T, want []string, seen map[string]int) {
	t.Helper()
	lost, doubled := 0, 0
	for _, n := range want {
		switch {
		case seen[n] == 0:
			lost++
		case seen[n] > 1:
			doubled++
		}
	}
	require.Zero(t, lost, "records lost by a scan of %d", len(want))
	require.Zero(t, doubled, "records twice in a scan of %d", len(want))
}

// TestSplit: all shards of a table split twice, while its partitions double; every record
// is found by key and by scans, and everything is still there after a restart.
func TestSplit(t *testing.T) {
	c := cluster.Start(t, cluster.Options{})
	f := setUp(t, c, 4)
	all := names("k", 400)
	f.put(all...)
	for _, count := range []int{8, 16} {
		f.split()
		require.NoError(t, f.admin.DoublePartitions(f.ctx, "t", partitions*count/4))
		f.done(count)
		more := names(fmt.Sprintf("after%d-", count), 100)
		f.put(more...)
		all = append(all, more...)
		for _, n := range all {
			v, err := f.table.Get(f.ctx, []byte(n), []byte("s"))
			require.NoError(t, err, n)
			require.Equal(t, n, string(v))
		}
		seen, err := scanned(f.ctx, f.table, 3)
		require.NoError(t, err)
		requireOnce(t, all, seen)
		require.Len(t, seen, len(all))
	}
	f.eventually("agreement", func() error { return f.view.Agreement(f.ctx, 3) })
	for _, name := range c.Replicas() {
		c.Stop(name)
	}
	for _, name := range c.Replicas() {
		c.Restart(name)
	}
	c.WaitReady()
	for _, n := range all {
		f.eventually("read of "+n, func() error {
			v, err := f.table.Get(f.ctx, []byte(n), []byte("s"))
			if err == nil && string(v) != n {
				t.Fatalf("%s holds %q", n, v)
			}
			return err
		})
	}
}

// TestLinearizableDuringSplit: clients fight over few records while the table
// splits. In the first split a leader of a parent dies, in the second another and
// the meta leader with it; in the third one is paused until its partitions have
// other leaders, and wakes up with what it believed.
func TestLinearizableDuringSplit(t *testing.T) {
	skip.IfShort(t)
	p := cluster.StartProcesses(t, cluster.ProcessOptions{Metas: 3})
	f := setUp(t, p, 2)
	other := cluster.Connect(t, p.Metas(), client.WithKeepalive(time.Minute, time.Minute))
	load := chaos.NewLoad(uint64(time.Now().UnixNano()), 10, p.Metas(), f.table, other.Table("t"))
	ctx, stop := context.WithCancel(f.ctx)
	finished := make(chan struct{})
	go func() { defer close(finished); load.Run(ctx) }()

	f.admin = admin.New(cluster.Connect(t, p.Metas())) // apart from the load
	f.view.Admin = f.admin
	for i, count := range []int{4, 8, 16} {
		f.eventually("some load", func() error { return more(load, 500*(i+1)) })
		f.split()
		var leaders []chaos.Leader
		f.eventually("a leader", func() error {
			leaders = f.view.Leaders(f.ctx)
			if len(leaders) == 0 {
				return errors.New("none has answered")
			}
			return nil
		})
		victim := leaders[i%len(leaders)].Server
		if i == 2 {
			f.pause(p, victim, count/2)
			f.done(count)
			continue
		}
		down := []string{victim}
		if i == 1 {
			down = append(down, f.metaLeader(p))
		}
		require.NoError(t, p.Kill(down...))
		for _, name := range down {
			// The kernel may still be busy with what was killed.
			f.eventually("restart of "+name, func() error { return p.Restart(name) })
		}
		f.done(count)
	}
	f.eventually("load after the splits", func() error { return more(load, 3000) })
	stop()
	<-finished
	require.NoError(t, f.admin.WaitReady(f.ctx, "t"))
	require.NoError(t, load.Finish(f.ctx))
	t.Logf("%d operations, %d of unknown outcome", load.History.Len(), load.History.Unknown())
	dir, err := os.MkdirTemp("", "arion-history-")
	require.NoError(t, err)
	for _, violation := range load.History.Check(time.Minute, dir) {
		t.Error(violation.Error())
	}
	if !t.Failed() {
		os.RemoveAll(dir)
	}
	f.eventually("agreement", func() error { return f.view.Agreement(f.ctx, 3) })
}

// pause stops a server until others lead what it led.
func (f *fixture) pause(p *cluster.Processes, victim string, shards int) {
	f.t.Helper()
	require.NoError(f.t, p.Signal(victim, syscall.SIGSTOP))
	f.eventually("leaders elsewhere", func() error {
		led := map[int32]bool{}
		for _, l := range f.view.Leaders(f.ctx) {
			led[l.Shard] = led[l.Shard] || l.Server != victim
		}
		if len(led) < shards {
			return fmt.Errorf("%v of %d", led, shards)
		}
		return nil
	})
	require.NoError(f.t, p.Signal(victim, syscall.SIGCONT))
}

// metaLeader is the name of the meta server that leads.
func (f *fixture) metaLeader(p *cluster.Processes) (name string) {
	f.eventually("a meta leader", func() error {
		facts, err := f.admin.ClusterInfo(f.ctx)
		if err != nil {
			return err
		}
		for _, n := range p.MetaNames() {
			if facts.Get("primary_meta_server") == p.Addr(n) {
				name = n
				return nil
			}
		}
		return errors.New("none")
	})
	return name
}

func more(load *chaos.Load, n int) error {
	if have := load.History.Len(); have < n {
		return fmt.Errorf("%d operations", have)
	}
	return nil
}

// TestScansDuringSplit: scans that run while the table splits see every record
// that was there all the time, once.
func TestScansDuringSplit(t *testing.T) {
	c := cluster.Start(t, cluster.Options{})
	f := setUp(t, c, 4)
	fixed := names("fixed", 600)
	f.put(fixed...)
	var stop atomic.Bool
	var scans atomic.Int64
	var wg sync.WaitGroup
	for i := range 3 {
		wg.Add(1)
		go func() {
			defer wg.Done()
			table := cluster.Connect(t, c.Metas()).Table("t")
			for !stop.Load() {
				seen, err := scanned(f.ctx, table, 1+i)
				if err != nil {
					continue // the scan may be broken off, not wrong
				}
				scans.Add(1)
				for _, n := range fixed {
					if seen[n] != 1 {
						t.Errorf("scanner %d: %s seen %d times", i, n, seen[n])
						return
					}
				}
			}
		}()
	}
	for _, count := range []int{8, 16} {
		before := scans.Load()
		f.split()
		require.NoError(t, f.admin.DoublePartitions(f.ctx, "t", partitions*count/4))
		f.done(count)
		f.eventually("scans afterwards", func() error {
			if scans.Load() < before+3 && !t.Failed() {
				return errors.New("too few")
			}
			return nil
		})
	}
	stop.Store(true)
	wg.Wait()
	t.Logf("%d scans", scans.Load())
}

// TestOrders: a split can be called off until it is cut, and shards are never divided
// within a partition.
func TestOrders(t *testing.T) {
	cluster.Virtual(t, cluster.Options{}, func(t *testing.T, c *cluster.Cluster) {
		f := setUp(t, c, 1)
		all := names("k", 200)
		f.put(all...)
		for _, wrong := range [][]string{{"t.7"}, {"t"}, {"x.0"}, {"t.0", "z"}, {"t.0", "0"}, {"t.0", "0001"}, {"t.0", "cancel"}} {
			_, err := f.command("shard.split", wrong...)
			require.Error(t, err, wrong)
		}

		// Frozen, nothing is cut, so that the order stands.
		require.NoError(t, f.level(admin.LevelFrozen))
		_, err := f.command("shard.split", "t.0", "4000")
		require.NoError(t, err)
		f.eventually("the order is seen", func() error {
			shards, err := f.shards()
			if err == nil && (len(shards) != 1 || !shards[0].Splitting()) {
				err = fmt.Errorf("%+v", shards)
			}
			return err
		})
		f.put(all...)
		_, err = f.command("shard.split", "t.0", "cancel")
		require.NoError(t, err)
		f.done(1)

		require.NoError(t, f.level(admin.LevelSteady))
		_, err = f.command("shard.split", "t.0", "4000")
		require.NoError(t, err)
		f.done(2)
		shards, err := f.shards()
		require.NoError(t, err)
		require.Equal(t, []string{"0000-3fff", "4000-ffff"}, []string{shards[0].Slots(), shards[1].Slots()})
		f.reads(all)
		f.put(all...)
		seen, err := scanned(f.ctx, f.table, 2)
		require.NoError(t, err)
		requireOnce(t, all, seen)
	})
}

func (f *fixture) level(l admin.Level) error {
	_, err := f.admin.SetLevel(f.ctx, l)
	return err
}

func (f *fixture) reads(all []string) {
	f.t.Helper()
	for _, n := range all {
		v, err := f.table.Get(f.ctx, []byte(n), []byte("s"))
		require.NoError(f.t, err, n)
		require.Equal(f.t, n, string(v))
	}
}

// TestSpaceComesBack: after the split each half gives the other's space back
// without being asked.
func TestSpaceComesBack(t *testing.T) {
	skip.IfShort(t)
	c := cluster.Start(t, cluster.Options{Replicas: 1})
	f := setUpCopies(t, c, 2, 1)
	value := make([]byte, 10_000)
	_, _ = rand.Read(value) // not to be compressed
	const records = 1000
	for i := range records {
		require.NoError(t, f.table.Set(f.ctx, fmt.Appendf(nil, "k%d", i), nil, value))
	}
	f.split()
	f.done(4)
	share := float64(records*len(value)) / 4
	f.eventually("each shard has about a quarter of the bytes", func() error {
		status := f.view.Status(f.ctx)
		for _, s := range status {
			var sizes []int64
			for _, r := range s.Replicas {
				sizes = append(sizes, r.SizeBytes)
				if size := float64(r.SizeBytes); size < 0.7*share || size > 1.3*share {
					return fmt.Errorf("sizes %v, a quarter is %.0f", sizes, share)
				}
			}
			if len(sizes) == 4 {
				return nil
			}
		}
		return errors.New("no status")
	})
	f.eventually("the files hold each record once", func() error {
		var sum int64
		err := filepath.Walk(c.Dir("replica1"), func(path string, info fs.FileInfo, err error) error {
			if err == nil && filepath.Ext(path) == ".sst" {
				sum += info.Size()
			}
			return err
		})
		if ratio := float64(sum) / (4 * share); ratio < 0.7 || ratio > 1.3 {
			return fmt.Errorf("files take %.1f times the records", ratio)
		}
		return err
	})
	for i := range records {
		v, err := f.table.Get(f.ctx, fmt.Appendf(nil, "k%d", i), nil)
		require.NoError(t, err)
		require.Len(t, v, len(value))
	}
}
