package system

import (
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// These tests follow "A disk is full" in docs/operating/alerts.md.

const lowWater = 16 << 20

// smallRig is a rig in which server has its data on a small file system.
type smallRig struct {
	*rig
	dir string
	// stored is what the files took at the last reopen. In a running server, a merge may hold a second copy of them.
	stored int64
}

func newSmallRig(t *testing.T, replicas int, settings ...func(*config.Config)) *smallRig {
	t.Parallel()
	dir := volume(t, "a")
	change := func(name string, cfg *config.Config) {
		for _, set := range settings {
			set(cfg)
		}
		if name == server {
			cfg.Replica.DataDirs, cfg.Replica.DiskLowWater = config.PathsOf(dir), lowWater
		}
	}
	r := newRig(t, cluster.Start(t, cluster.Options{Replicas: replicas, Log: quiet(), Change: change}))
	// A load that timed out and was repeated would be in the feed twice.
	r.table = r.Connect(client.WithTimeouts(client.Timeouts{Read: time.Minute, Write: time.Minute})).Table("t")
	return &smallRig{rig: r, dir: dir}
}

func (r *smallRig) capacity() int64 {
	capacity, _, err := fsys.Space(r.dir)
	require.NoError(r.t, err)
	return capacity
}

func (r *smallRig) free() int64 {
	_, available, err := fsys.Space(r.dir)
	require.NoError(r.t, err)
	return available
}

// run runs a command of the shell on the table.
func (r *smallRig) run(line string) {
	r.shell(append(strings.Fields(line), "--table", "t", "--yes")...)
}

// reopen has the engines write their files, and the server begin with the present settings.
func (r *smallRig) reopen() {
	r.Stop(server)
	r.stored = r.capacity() - r.free()
	r.Restart(server)
	r.await("a=4")
}

func (r *smallRig) set(hashKey string, n int, value []byte) {
	r.Eventually("a write", func() error { return r.table.Set(r.t.Context(), []byte(hashKey), fmt.Append(nil, n), value) })
}

func (r *smallRig) doctorSays(text string) {
	r.t.Helper()
	r.says(text, "doctor")
}

// says waits until the output of a command has a text.
func (r *smallRig) says(text string, words ...string) {
	r.t.Helper()
	cluster.Eventually(r.t, time.Minute, text, func() error {
		out, _, _ := r.Shell(r.t.Context(), append(words, "-o", "json")...)
		if !strings.Contains(out, text) {
			return errors.New(out)
		}
		return nil
	})
}

// becomesFull shrinks the disk of a reopened server, and expects doctor to name what takes it.
func (r *smallRig) becomesFull(cause string) {
	size := fmt.Sprint("size=", r.stored+lowWater*3/4)
	r.Eventually("the disk shrinks, once no merge needs the space", func() error {
		err := syscall.Mount("tmpfs", r.dir, "tmpfs", syscall.MS_REMOUNT, size)
		if err == nil && r.free() < lowWater/4 {
			return errors.New("a merge that began on the larger disk holds the reserve")
		}
		return err
	})
	r.await("a=4,full")
	require.ErrorIs(r.t, r.table.Set(r.t.Context(), []byte("refused"), nil, nil), client.ErrDiskFull)
	r.doctorSays(cause)
}

// regains waits until so many bytes are free. Meanwhile reads go on, and the reserve stays.
func (r *smallRig) regains(bytes int64) {
	r.t.Helper()
	cluster.Eventually(r.t, time.Minute, "the space comes back", func() error {
		_, err := r.table.Exist(r.t.Context(), []byte("large"), nil)
		require.NoError(r.t, err)
		free := r.free()
		require.GreaterOrEqual(r.t, free, int64(lowWater/4))
		if free < bytes {
			return fmt.Errorf("%d of %d bytes are free", free, bytes)
		}
		return nil
	})
	r.write(4, 10)
	r.verify()
}

func (r *smallRig) growFeed() {
	r.run("envs set changes.keep 86400")
	r.reopen()
	for range 40 {
		r.set("large", 0, noise(500<<10))
	}
}

// writeDocuments makes 10 MB of records, and as much for an index or for timers.
func (r *smallRig) writeDocuments() {
	var rows []client.Row
	for n := range 5000 {
		rows = append(rows, client.Row{HashKey: fmt.Append(nil, "doc", n%50), SortKey: noise(2000), Value: []byte(`{"a":1}`)})
		rows[n].Expires = time.Now().Add(time.Hour)
	}
	r.Eventually("a load", func() error {
		_, err := r.table.SetRows(r.t.Context(), rows)
		return err
	})
}

var byA = admin.Index{Name: "by_a", Paths: []string{"a"}}

func (r *smallRig) growIndex() {
	r.writeDocuments()
	require.NoError(r.t, r.admin.CreateIndex(r.t.Context(), "t", byA))
}

func (r *smallRig) growTimers() {
	r.run("envs set changes.keep 86400 changes.expiries true")
	r.reopen()
	r.writeDocuments()
}

func TestRemovedStateGivesItsSpaceBack(t *testing.T) {
	t.Parallel()
	const feed, index = "the feed of table t", "index by_a of table t"
	for _, c := range []struct {
		grow          func(*smallRig)
		cause, remedy string // without a cause, the disk has room
	}{
		{(*smallRig).growFeed, feed, "envs set changes.max_bytes 1048576"},
		{(*smallRig).growFeed, feed, "envs set changes.keep 1"},
		{(*smallRig).growFeed, feed, "envs del changes.keep"},
		{(*smallRig).growFeed, "", "envs set changes.max_bytes 1048576"},
		{(*smallRig).growIndex, index, "index drop t by_a"},
		{(*smallRig).growTimers, "timers of table t", "envs del changes.expiries"},
		{(*smallRig).growTimers, "", "envs del changes.expiries"},
	} {
		t.Run(c.remedy, func(t *testing.T) {
			r := newSmallRig(t, 1)
			c.grow(r)
			r.reopen()
			r.write(4, 10)
			if c.cause != "" {
				r.becomesFull(c.cause)
			}
			r.run(c.remedy)
			r.regains(r.capacity() - r.stored + 8<<20)
		})
	}
}

func TestAFeedThatIsShortenedDuringAStopGivesItsSpaceBack(t *testing.T) {
	r := newSmallRig(t, 1)
	r.growFeed()
	r.reopen()
	r.Stop(server)
	r.run("envs set changes.max_bytes 1048576")
	r.Restart(server)
	r.await("a=4")
	r.regains(r.capacity() - r.stored + 8<<20)
}

func TestADeleteWithOldValuesFreesAFullDisk(t *testing.T) {
	skip.IfShort(t)
	r := newSmallRig(t, 1)
	for n := range 60 {
		r.set("large", n, noise(500<<10))
	}
	r.run("envs set changes.keep 86400 changes.old_values true changes.expiries true")
	r.reopen()
	r.becomesFull("table t")
	require.NoError(t, r.table.ClearRange(t.Context(), []byte("large"), client.Range{}))
	r.regains(lowWater * 2)
}

func TestABuildWaitsForTheDiskOfAFollower(t *testing.T) {
	skip.IfShort(t)
	r := newSmallRig(t, 3)
	r.shell("node", "drain", r.Addr(server), "--leaders", "--wait", "--yes")
	r.writeDocuments()
	r.reopen()
	empty := fillVolume(t, r.dir, lowWater*3/4)
	r.await("a=4,full")
	r.doctorSays("table t")
	built := make(chan error, 1)
	go func() { built <- r.admin.CreateIndex(t.Context(), "t", byA) }()
	r.doctorSays("an index build is waiting for disk space")
	require.Empty(t, built)
	empty()
	require.NoError(t, <-built)
}

func TestAPassLeavesTheReserveOfAFollowerAlone(t *testing.T) {
	skip.IfShort(t)
	r := newSmallRig(t, 3)
	r.shell("node", "drain", r.Addr(server), "--leaders", "--wait", "--yes")
	r.run("envs set changes.keep 86400")
	large := []byte("large")
	rows := make([]client.Row, 5000)
	for n := range rows {
		rows[n] = client.Row{HashKey: large, SortKey: fmt.Append(nil, n)}
	}
	empty := fillVolume(t, r.dir, lowWater/4)
	r.await("a=4,full")
	r.Eventually("the leader hears of the disk, and refuses the write that needs the pass", func() error {
		_, err := r.table.SetRows(t.Context(), rows)
		if errors.Is(err, client.ErrDiskFull) {
			return nil
		}
		return errors.Join(errors.New("not refused"), err, r.table.ClearRange(t.Context(), large, client.Range{}))
	})
	exists, err := r.table.Exist(t.Context(), large, rows[0].SortKey)
	require.NoError(t, err)
	require.False(t, exists)
	r.write(40, 10)
	empty()
	r.set("large", 0, nil)
	r.verify()
}

func TestARestoreWaitsForSpace(t *testing.T) {
	skip.IfShort(t)
	r := newSmallRig(t, 1)
	r.write(40, 500<<10)
	r.shell("backup", "create", "file:saved", "t", "--wait", "--yes")
	empty := fillVolume(t, r.dir, lowWater*5/4)
	r.shell("backup", "restore", "file:saved", "t", "--as", "restored", "--yes")
	r.says("waiting for disk space", "job", "list")
	require.GreaterOrEqual(t, r.free(), int64(lowWater))
	empty()
	r.table = r.Connect().Table("restored")
	r.verify()
}

func TestASnapshotLeavesTheReserveAlone(t *testing.T) {
	skip.IfShort(t)
	r := newSmallRig(t, 3, func(cfg *config.Config) { cfg.Raft.SnapshotEntries = 100 })
	r.await("a=4")
	r.Stop(server)
	for n := range 400 {
		r.set("large", n, noise(60<<10))
	}
	// A truncation waits for a flush. Until then, the replica could catch up from the log, and would need no snapshot.
	r.Eventually("the other replicas truncate their logs", func() error {
		const metric = "arion_raft_log_live_bytes"
		if live := max(r.gaugeOf("replica2", metric), r.gaugeOf("replica3", metric)); live > 200*60<<10 {
			return fmt.Errorf("a log still has %.0f bytes", live)
		}
		return nil
	})
	empty := fillVolume(t, r.dir, lowWater*5/4)
	r.Restart(server)
	r.doctorSays("its disk has no room for the snapshot")
	require.GreaterOrEqual(t, r.free(), int64(lowWater))
	empty()
	r.Stop("replica2") // the next write needs the replica that was behind
	r.set("large", 0, nil)
}
