package raft

import (
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/raft/proto"
	"github.com/arionkv/arion/internal/raft/wal"
	"github.com/arionkv/arion/test/memdisk"
	"github.com/arionkv/arion/test/ports"
	"github.com/arionkv/arion/test/skip"
)

// openFiles returns a host that has opened its directory and does nothing else. Close its wal.
func openFiles(dir, clusterName string, self Target) (h *Host, err error) {
	h = &Host{o: Options{Dir: dir, Cluster: clusterName}, self: self}
	h.wal, err = h.openLog(wal.Options{})
	return h, err
}

// simulatedDir mounts a disk in memory, and returns it with the path of a raft directory on it.
func simulatedDir(t *testing.T, seed uint64) (*memdisk.Disk, string) {
	root := filepath.Join("/simulated", t.Name())
	d := memdisk.New(root, seed)
	t.Cleanup(fsys.Mount(root, d))
	return d, filepath.Join(root, "raft")
}

// atEveryCrash runs work once for each of its changes and syncs, which a crash or a power failure
// then precedes. check is given what that has left.
func atEveryCrash(t *testing.T, prepare, work, check func(t *testing.T, dir string)) {
	for name, crash := range map[string]func(*memdisk.Disk){"crash": (*memdisk.Disk).Crash, "power failure": (*memdisk.Disk).PowerOff} {
		for step, reached := int64(1), true; reached && !t.Failed(); step++ {
			t.Run(fmt.Sprint(name, " at ", step), func(t *testing.T) {
				d, dir := simulatedDir(t, uint64(step))
				prepare(t, dir)
				var steps atomic.Int64
				d.Watch(func(string, error) {
					if steps.Add(1) == step {
						crash(d)
					}
				})
				work(t, dir)
				d.Watch(nil)
				if reached = steps.Load() >= step; !reached {
					crash(d)
				}
				d.Resume()
				check(t, dir)
			})
		}
	}
}

func reopen(t *testing.T, o Options) *Host {
	t.Helper()
	h, err := Open(o)
	require.NoError(t, err)
	require.NoError(t, h.Close())
	require.NoError(t, h.Close(), "twice")
	return h
}

func logFiles(t *testing.T, dir string) []string {
	files, err := filepath.Glob(filepath.Join(dir, hostDir, "*", LogDir, "*.log"))
	require.NoError(t, err)
	return files
}

// The address may change too: members are named by node id.
func TestAddressMayChange(t *testing.T) {
	dir := t.TempDir()
	reopen(t, testOptions(t, dir, ports.Address(t)))
	reopen(t, testOptions(t, dir, ports.Address(t)))

	o := testOptions(t, dir, ports.Address(t))
	o.NodeID = 6
	_, err := Open(o)
	require.ErrorContains(t, err, "belongs to another server", "another node's directory")
	o = testOptions(t, dir, ports.Address(t))
	o.Cluster = "other"
	_, err = Open(o)
	require.ErrorContains(t, err, `belongs to a different cluster than "other"`)
	require.Len(t, logFiles(t, dir), 1)
}

func TestFirstStartCanBeRepeatedAfterACrash(t *testing.T) {
	skip.IfShort(t)
	start := func(t *testing.T, dir string) {
		h, err := openFiles(dir, "test", NodeTarget(5))
		require.NoError(t, err)
		require.NoError(t, h.wal.Close())
	}
	atEveryCrash(t, func(*testing.T, string) {}, start, start)
}

func TestRemovedReplicaStaysMarked(t *testing.T) {
	d, dir := simulatedDir(t, 1)
	h, err := openFiles(dir, "test", NodeTarget(5))
	require.NoError(t, err)
	require.NoError(t, h.wal.Close())
	gone, kept := proto.ID{ShardID: 7, ReplicaID: 1}, proto.ID{ShardID: 7, ReplicaID: 10}
	files := h.deployment()
	for _, path := range []string{files.snapshotFile(gone, ".state"), files.indexedFile(gone, 9, ".gbsnap"), files.snapshotFile(kept, ".state")} {
		require.NoError(t, fsys.WriteFile(path, []byte("x"), 0o600))
	}

	require.NoError(t, h.removeFiles(gone))

	left, err := fsys.ReadDir(files.path(snapshotsDir))
	require.NoError(t, err)
	require.Len(t, left, 1)
	require.Equal(t, "7-10.state", left[0].Name())
	d.PowerOff()
	d.Resume()
	require.True(t, h.wasRemoved(gone))
	require.False(t, h.wasRemoved(kept))
}

func TestBadSettings(t *testing.T) {
	for name, content := range map[string]string{
		"newer format": `{"format":4}`,
		"no owner":     `{"format":3,"started":true}`,
		"849759f":      `{"format":2}`,
		"no format":    `{"started":true}`,
		"not json":     `log`,
	} {
		t.Run(name, func(t *testing.T) {
			o := testOptions(t, t.TempDir(), ports.Address(t))
			require.NoError(t, os.WriteFile(filepath.Join(o.Dir, settingsFile), []byte(content), 0o644))
			_, err := Open(o)
			require.ErrorContains(t, err, settingsFile)
			require.False(t, NeedsConversion(o.Dir))
		})
	}
}

func TestAddressInUse(t *testing.T) {
	addr := ports.Address(t)
	h, err := Open(testOptions(t, t.TempDir(), addr))
	require.NoError(t, err)
	defer h.Close()
	_, err = Open(testOptions(t, t.TempDir(), addr))
	require.ErrorContains(t, err, "address already in use")
}

func TestOptionsAreChecked(t *testing.T) {
	for name, change := range map[string]func(*Options){
		"address":        func(o *Options) { o.Address = "nowhere" },
		"port":           func(o *Options) { o.Address = "127.0.0.1:0" },
		"listen":         func(o *Options) { o.Listen = "x" },
		"tick":           func(o *Options) { o.Tick = time.Microsecond },
		"election":       func(o *Options) { o.ElectionTicks = 3 },
		"few heartbeats": func(o *Options) { o.ElectionTicks, o.HeartbeatTicks = 6, 3 },
	} {
		t.Run(name, func(t *testing.T) {
			o := testOptions(t, t.TempDir(), "127.0.0.1:1234")
			change(&o)
			_, err := Open(o)
			require.Error(t, err)
		})
	}
}

// A log that was there is not made anew.
func TestMissingLogIsRefused(t *testing.T) {
	o := testOptions(t, t.TempDir(), ports.Address(t))
	reopen(t, o)
	for _, f := range logFiles(t, o.Dir) {
		require.NoError(t, os.RemoveAll(filepath.Dir(f)))
	}
	_, err := Open(o)
	require.ErrorIs(t, err, wal.ErrDamaged)
}

// Without its settings the directory would pass for a new one, in which a missing log is no error.
func TestLostSettingsAreNotMadeAnew(t *testing.T) {
	o := testOptions(t, t.TempDir(), ports.Address(t))
	reopen(t, o)
	require.NoError(t, os.Remove(filepath.Join(o.Dir, settingsFile)))
	for range 2 {
		_, err := Open(o)
		require.ErrorContains(t, err, "holds a raft log but no settings.json")
	}
}
