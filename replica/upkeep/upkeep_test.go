package upkeep

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/compact"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/shard"
	"github.com/arionkv/arion/replica/storage"
	"github.com/arionkv/arion/replica/table"
	"github.com/arionkv/arion/test/ports"
)

func openRaft(t *testing.T, dir string) *raft.Host {
	h, err := raft.Open(raft.Options{Dir: filepath.Join(dir, "raft"), Cluster: "test", NodeID: 1, Address: ports.Address(t),
		Tick: 5 * time.Millisecond, ElectionTicks: 5, HeartbeatTicks: 1, MaxInMemLogBytes: 64 << 20, Log: obs.Discard()})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, h.Close()) })
	return h
}

// leaders opens so many shards of table 1, each with one replica.
func leaders(t *testing.T, n int32, faults *faulty.Plan) (all []*Replica) {
	metrics, err := shard.NewMetrics(nil)
	require.NoError(t, err)
	raftHost, tbl := openRaft(t, t.TempDir()), &table.Table{ID: 1}
	for i := range n {
		dir := t.TempDir()
		p, err := shard.Open(t.Context(), shard.Options{
			Assignment: &arion.ReplicaAssignment{
				TableID: 1, Shard: i, Group: 100 + int64(i), ReplicaID: 1, MadeEnd: key.SlotCount,
				InitialMembers: []*arion.ReplicaMember{{ReplicaID: 1, NodeID: 1, Voting: true}},
			},
			Dir: dir, Raft: raftHost, Opener: faulty.Opener{Base: mem.Opener{}, Plan: faults},
			CompareRate: jobs.New(jobs.Options{}).Pacer(jobs.Compare), Metrics: metrics, Log: obs.Discard(),
		})
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, p.Close()) })
		require.Eventually(t, func() bool { return put(p, 0) == nil }, time.Minute, time.Millisecond)
		all = append(all, &Replica{
			Shard: p, ID: compact.ID{Table: 1, Shard: i}, Dir: dir, Disk: storage.NewDisk(dir, 0, obs.Discard()), Table: func() *table.Table { return tbl },
		})
	}
	return all
}

func working(t *testing.T) (*Work, *Replica) {
	r := leaders(t, 1, new(faulty.Plan))[0]
	w := New(Options{Jobs: jobs.New(jobs.Options{}), Now: time.Now, LogDisk: r.Disk, Log: obs.Discard()})
	t.Cleanup(w.Close)
	return w, r
}

func put(p *shard.Shard, hashKey byte) error {
	return wait.Callback(context.Background(), func(done func(error)) {
		p.Write(&kv.Put{Key: key.AppendStored(nil, []byte{hashKey}, nil)}, func(_ kv.Outcome, err error) { done(err) })
	})
}

func TestFullDiskHasEachReplicaCompactedOnceAndAfterWrites(t *testing.T) {
	n, r := working(t)
	later := func() *Replica { return n.nextToRelieve([]*Replica{r}, time.Now().Add(time.Hour)) }
	require.Nil(t, later())
	require.Equal(t, setting.ScenarioNormal, n.tuning(r, r.Table()).Scenario)

	r.Disk.SetLowWater(1 << 60)
	r.Disk.Measure()
	require.Equal(t, setting.ScenarioBulkLoad, n.tuning(r, r.Table()).Scenario, "the engine's own compactions need much room")
	require.Nil(t, later(), "it is only noted")
	for key := range byte(2) {
		require.Same(t, r, later())
		n.compactForRelief(t.Context(), r)
		require.Nil(t, later())
		require.NoError(t, put(r.Shard, key))
		require.Nil(t, n.nextToRelieve([]*Replica{r}, r.relief.ended), "more deletes are likely to follow")
	}
}

// The engine's own compaction fills the disk, fails and gives the space back, again and again.
func TestEngineStaysPausedUntilTheReplicaIsCompacted(t *testing.T) {
	n, r := working(t)
	for _, lowWater := range []int64{1 << 60, 0} {
		r.Disk.SetLowWater(lowWater)
		r.Disk.Measure()
		n.nextToRelieve([]*Replica{r}, time.Now())
		require.Equal(t, setting.ScenarioBulkLoad, n.tuning(r, r.Table()).Scenario)
	}
	require.Same(t, r, n.nextToRelieve([]*Replica{r}, time.Now()))
	n.compactForRelief(t.Context(), r)
	require.Nil(t, n.nextToRelieve([]*Replica{r}, time.Now()))
	require.Equal(t, setting.ScenarioNormal, n.tuning(r, r.Table()).Scenario)
}

func TestBackgroundWorkOfALeader(t *testing.T) {
	n, r := working(t)
	tbl := new(table.Table)
	work := func() (all targets) {
		n.maintainLeader(r, tbl, &all)
		return all
	}
	require.Zero(t, work())
	s := &tbl.Settings
	s.Changes.Archive = "file:."
	require.Zero(t, work(), "no changes are kept that could be archived")

	s.Changes.Keep, s.Model, s.Duplicates = time.Hour, setting.ModelBins, []setting.Duplication{{ID: 1}, {ID: 2}}
	all := work()
	require.Equal(t, []int{1, 2, 1}, []int{len(all.archives), len(all.duplicates), len(all.indexes)})
	require.False(t, all.indexes[0].DiskLow())
	r.Disk.SetLowWater(1 << 60)
	require.True(t, all.indexes[0].DiskLow())
	require.False(t, all.duplicates[0].Ends)
	s.Deny.Writes = true
	require.True(t, work().duplicates[0].Ends)
	s.BulkLoad = setting.BulkLoad{ID: 1, State: setting.LoadIngesting}
	require.False(t, work().duplicates[0].Ends, "a load brings records though writes are denied")

	tbl.Dropped = true
	all = work()
	require.True(t, all.archives[0].Dropped)
	require.Equal(t, targets{archives: all.archives}, all, "a dropped table stays as it is")
}

// A stopping server does not wait for its turn to compact, and its next start finds the work undone.
func TestReclaimingThatWasCutShortStaysDue(t *testing.T) {
	n, r := working(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	n.o.Jobs.SetLimit(jobs.Reclaim, 0)
	n.Reclaim(ctx, r, key.SlotCount/2)
	require.True(t, r.PurgePending(key.SlotCount/2))
}
