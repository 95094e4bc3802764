package system

// This file tests replica servers with several disks.

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/metrics"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/memdisk"
	"github.com/arionkv/arion/test/skip"
)

// server is the one that has several disks.
const server = "replica1"

// rig is a cluster with the table t, which has four shards.
type rig struct {
	*cluster.Cluster
	t       *testing.T
	admin   *admin.Admin
	table   *client.Table
	written map[string][]byte
	timeout time.Duration // of await
}

func newRig(t *testing.T, c *cluster.Cluster) *rig {
	conn := c.Connect()
	r := &rig{
		Cluster: c, t: t, admin: admin.New(conn), table: conn.Table("t"), written: map[string][]byte{},
		timeout: time.Minute,
	}
	_, err := r.admin.CreateTable(t.Context(), "t", admin.CreateOptions{Partitions: 16, Replicas: len(c.Replicas()), Envs: map[string]string{setting.Shards: "4"}})
	require.NoError(t, err)
	return r
}

func quiet() io.Writer {
	if os.Getenv("ARION_TEST_LOG") != "" {
		return nil
	}
	return io.Discard
}

// simulated starts a cluster in which server has the disks a and b.
func simulated(t *testing.T, w *cluster.World, replicas int) (_ *rig, dirs [2]string, disks [2]*memdisk.Disk) {
	c := w.Start(cluster.Options{Replicas: replicas, Log: quiet(), Change: func(_ string, cfg *config.Config) { cfg.Meta.ReplaceAfter = time.Minute }})
	c.Stop(server)
	for i, tag := range []string{"a", "b"} {
		dirs[i], disks[i] = c.AddDisk(server, tag)
		c.Config(server).Replica.DataDirs = config.PathsOf(append(c.Config(server).Replica.DataDirs.List(), tag+":"+dirs[i])...)
	}
	c.Restart(server)
	c.WaitReady()
	r := newRig(t, c)
	r.timeout = 3 * time.Minute // more than the repair delay
	r.await("a=2 b=2")
	r.write(40, 10)
	return r, dirs, disks
}

func (r *rig) shell(words ...string) string {
	r.t.Helper()
	out, errs, status := r.Shell(r.t.Context(), words...)
	require.Zero(r.t, status, "%v: %s%s", words, out, errs)
	return out
}

func (r *rig) refused(why string, words ...string) {
	r.t.Helper()
	out, errs, status := r.Shell(r.t.Context(), words...)
	require.NotZero(r.t, status, "%v", words)
	require.Contains(r.t, out+errs, why)
}

func noise(size int) []byte {
	b := make([]byte, size)
	for i := range b {
		b[i] = byte(rand.Uint32())
	}
	return b
}

func (r *rig) write(n, size int) {
	r.t.Helper()
	for range n {
		k, v := fmt.Sprint(len(r.written)), noise(size)
		r.Eventually("a write", func() error { return r.table.Set(r.t.Context(), []byte(k), nil, v) })
		r.written[k] = v
	}
}

func (r *rig) verify() {
	r.t.Helper()
	for k, want := range r.written {
		var v []byte
		r.Eventually("a read", func() (err error) { v, err = r.table.Get(r.t.Context(), []byte(k), nil); return err })
		require.Equal(r.t, want, v)
	}
}

// state describes the disks of server by the number of open replicas, or by their trouble.
func (r *rig) state() (string, error) {
	disks, err := r.admin.QueryDisks(r.t.Context(), r.Addr(server), "")
	var texts []string
	for _, d := range disks {
		if d.Tag == ops.LogDisk {
			continue
		}
		text := fmt.Sprint(d.Tag, "=", d.Leaders+d.Followers)
		if d.State != ops.DiskOK {
			text += "," + d.State
		}
		texts = append(texts, text)
	}
	return strings.Join(texts, " "), err
}

func (r *rig) await(want string) {
	r.t.Helper()
	cluster.Eventually(r.t, r.timeout, want, func() error {
		got, err := r.state()
		if err == nil && got != want {
			time.Sleep(200 * time.Millisecond)
			return errors.New(got)
		}
		return err
	})
}

// gauge returns a metric of server, summed over the series that have the labels.
func (r *rig) gauge(name string, labels ...string) float64 {
	r.t.Helper()
	return r.gaugeOf(server, name, labels...)
}

func (r *rig) gaugeOf(node, name string, labels ...string) float64 {
	r.t.Helper()
	reply, err := r.Connect().HTTPGet(r.t.Context(), r.Addr(node), "/metrics")
	require.NoError(r.t, err)
	defer reply.Body.Close()
	set, err := metrics.Parse(time.Now(), reply.Body)
	require.NoError(r.t, err)
	require.True(r.t, set.Has(name), name)
	return set.Sum(name, labels...)
}

func replicasIn(dir string) (names []string) {
	for _, path := range durable.Glob(dir, "shards/*") {
		names = append(names, filepath.Base(path))
	}
	return names
}

// shardIn names a shard with a replica in dir.
func shardIn(dir string) string { return "t." + strings.Split(replicasIn(dir)[0], ".")[1] }

func TestUnmountedDiskCostsOnlyItsReplicasAndOnlyUntilItReturns(t *testing.T) {
	skip.IfShort(t)
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		r, dirs, _ := simulated(t, w, 1)
		r.Stop(server)
		mountPoint := memdisk.New(dirs[0], 0)
		remount := fsys.Mount(dirs[0], mountPoint)
		r.Restart(server)
		r.await("a=0,failed b=2")
		r.refused("not mounted", "doctor")
		r.refused("It holds replicas of t.", "doctor")
		require.EqualValues(t, 1, r.gauge("arion_replica_disk_failed", "disk", "a"))
		require.Zero(t, r.gauge("arion_replica_disk_failed", "disk", "b"))
		require.Zero(t, r.gauge("arion_replica_disk_free_bytes", "disk", "a"))
		require.Positive(t, r.gauge("arion_replica_disk_free_bytes", "disk", "b"))
		r.refused("--give-up", "node", "remove_disk", r.Addr(server), "a")
		time.Sleep(90 * time.Second)
		require.Zero(t, mountPoint.Used())
		require.Len(t, replicasIn(dirs[1]), 2)
		remount()
		r.await("a=2 b=2")
		r.verify()
	})
}

func TestReplicasOfAFailedDiskAreRebuiltOnAnother(t *testing.T) {
	for _, giveUp := range []bool{false, true} {
		cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
			r, dirs, disks := simulated(t, w, 3)
			kept, began := replicasIn(dirs[1]), time.Now()
			disks[0].Fail(syscall.EIO)
			r.await("a=0,failed b=2")
			r.write(20, 10)
			if giveUp {
				r.shell("node", "remove_disk", r.Addr(server), "a", "--give-up")
				r.await("b=4")
			} else {
				r.await("a=0,failed b=4")
			}
			require.Equal(t, giveUp, time.Since(began) < time.Minute)
			require.Subset(t, replicasIn(dirs[1]), kept)
			time.Sleep(30 * time.Second) // the new replicas catch up and get their votes
			r.Stop("replica2")
			r.verify()
			if disks[0].Fail(nil); !giveUp {
				r.await("a=0 b=4")
				r.Eventually("the old replicas go", func() error {
					if left := replicasIn(dirs[0]); len(left) > 0 {
						return fmt.Errorf("%v are left", left)
					}
					return nil
				})
			}
		})
	}
}

func TestMoveSurvivesAPowerFailureAtEachStep(t *testing.T) {
	skip.IfShort(t)
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		r, dirs, _ := simulated(t, w, 1)
		name := replicasIn(dirs[0])[0]
		for step := 1; ; step += 2 {
			to := "b"
			if _, err := fsys.Stat(filepath.Join(dirs[0], "shards", name)); err != nil {
				to = "a"
			}
			r.write(4, 10)
			r.PowerOffAfter(server, step)
			_, err := r.admin.RemoteCommand(t.Context(), r.Addr(server), ops.MoveToDiskCommand, name[:strings.LastIndexByte(name, '.')], to)
			time.Sleep(500 * time.Millisecond)
			if r.PowerOffAfter(server, 0); r.Running(server) {
				require.NoError(t, err)
				require.Greater(t, step, 30)
				break
			}
			r.Restart(server)
			r.WaitReady()
			require.Len(t, append(replicasIn(dirs[0]), replicasIn(dirs[1])...), 4, "step %d", step)
			require.Empty(t, append(durable.Glob(dirs[0], "moving"), durable.Glob(dirs[1], "moving")...))
		}
		r.verify()
	})
}

func TestDisksAreAddedAndRemovedAndSplitsStayOnTheirs(t *testing.T) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		c := w.Start(cluster.Options{Replicas: 1, Log: quiet()})
		r, node := newRig(t, c), c.Addr(server)
		r.write(40, 10)
		dir, _ := c.AddDisk(server, "new")
		r.refused("last disk", "node", "remove_disk", node, "data")
		r.refused("no disk", "node", "move_to_disk", node, "t.0", "new")
		r.shell("node", "add_disk", node, "new:"+dir)
		r.shell("node", "move_to_disk", node, "t.0", "new")
		r.await("data=3 new=1")
		r.shell("shard", "split", "t.0")
		r.await("data=3 new=2")
		r.shell("shard", "split", "t.1")
		r.shell("node", "remove_disk", node, "data")
		r.await("new=6")
		r.PowerOff(server)
		r.Restart(server)
		r.verify()
		require.Empty(t, replicasIn(c.Dir(server)))
	})
}

func TestFreeSpaceIsEvenedOut(t *testing.T) {
	skip.IfShort(t)
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		r, dirs, disks := simulated(t, w, 1)
		r.write(160, 50<<10)
		r.shell("node", "move_to_disk", r.Addr(server), shardIn(dirs[1]), "a")
		r.shell("node", "move_to_disk", r.Addr(server), shardIn(dirs[1]), "a")
		r.await("a=4 b=0")
		r.Stop(server) // the engines flush
		disks[0].SetCapacity(16 << 20)
		disks[1].SetCapacity(16 << 20)
		r.Restart(server)
		time.Sleep(time.Minute)
		settled := replicasIn(dirs[1])
		time.Sleep(time.Minute)
		require.Equal(t, settled, replicasIn(dirs[1]))
		require.InDelta(t, disks[0].Used(), disks[1].Used(), 5<<20)
		r.verify()
	})
}
