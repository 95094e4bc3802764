package ops

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
)

func TestDoctorSaysWhatTakesTheSpace(t *testing.T) {
	c := healthy(t, time.Now())
	n := c.Nodes[0]
	n.Capacity, n.Free, c.DroppedTables = 1000<<20, 100<<20, map[int32]string{2: "old"}
	n.Replicas = []*arion.ReplicaReport{{TableID: 1, SizeBytes: 50 << 20}, {TableID: 1, Shard: 1, SizeBytes: 50 << 20}, {TableID: 2, SizeBytes: 400 << 20}}
	told(t, &n.Server, "arion_replica_disk_full 1", "arion_replica_trash_bytes 209715200", "arion_replica_raft_log_bytes 52428800",
		"arion_replica_compactions_without_space 2")
	found := Findings(c, c)
	require.Len(t, found, 2)
	require.Contains(t, found[0].Evidence,
		"used by the dropped table old 400 MB, the trash 200 MB, other files 150 MB, table temp 100 MB, the raft log 50 MB")
	require.Contains(t, found[1].What, "compactions do not have enough disk space")
}

func TestDoctorNamesTheFeedsAndIndexesThatTakeTheSpace(t *testing.T) {
	c := healthy(t, time.Now())
	n := c.Nodes[0]
	n.Capacity, n.Free = 1000<<20, 10<<20
	space := &arion.SpaceReport{
		FeedBytes: 600 << 20, BookkeepingBytes: 20 << 20, IndexBytes: map[string]int64{"x": 300 << 20},
	}
	n.Replicas = []*arion.ReplicaReport{{TableID: 1, SizeBytes: 390 << 20, Space: space}}
	found := Findings(c, c)
	require.Len(t, found, 1)
	require.Contains(t, found[0].Evidence, "used by the feed of table temp 600 MB, index x of table temp 300 MB, "+
		"table temp 70 MB, the locks, receipts and timers of table temp 20 MB")
	require.EqualValues(t, 990<<20, Sizes(c.Nodes[:1])[1].Total().AllBytes)
}

func TestDoctorReportsSlotsThatNobodyServes(t *testing.T) {
	c := healthy(t, time.Now())
	for i, obstacle := range []string{"", "nobody serves slots c000-ffff: why"} {
		condition := ShardCondition{Phase: ShardSplitting, Obstacle: obstacle}
		c.Shards = append(c.Shards, Shard{Name: []string{"1.0", "1.1"}[i], State: condition.String(), Condition: condition})
	}
	found := Findings(c, c)
	require.Len(t, found, 1)
	require.Equal(t, []any{Critical, "shard temp.1", "nobody serves slots c000-ffff: why"}, []any{found[0].Severity, found[0].Subject, found[0].Evidence})
	require.Len(t, Splits(c.Shards), 2)
}

func TestOnlyWaitingCompactionsOfTheTableCount(t *testing.T) {
	shards := []Shard{{Name: "1.0"}}
	require.Empty(t, WaitingCompaction("no compaction is waiting for disk space", shards))
	require.Empty(t, WaitingCompaction("11.0: full", shards))
	require.Contains(t, WaitingCompaction("11.0: other\n1.0: full: very", shards),
		"shard 1.0 is waiting for disk space and will retry automatically: full: very")
}

func TestOneFullDiskOfSeveralIsOneFinding(t *testing.T) {
	c := healthy(t, time.Now())
	n := c.Nodes[0]
	n.Capacity, n.Free = 200<<30, 90<<30
	n.Disks = []Disk{{Tag: "a", State: DiskOK, Capacity: 100 << 30, Free: 90 << 30}, {Tag: "b", State: DiskFull, Capacity: 100 << 30}}
	for metric, want := range map[string]Severity{"arion_replica_disk_full 0": Warning, "arion_replica_disk_full 1": Critical} {
		told(t, &n.Server, metric)
		found := Findings(c, c)
		require.Len(t, found, 1)
		require.Equal(t, []any{want, "disk b is full"}, []any{found[0].Severity, found[0].What})
	}

	n.Disks[0].State = DiskFull
	told(t, &n.Server, "arion_replica_disk_full 1")
	found := Findings(c, c)
	require.Len(t, found, 3)
	require.Equal(t, "it rejects writes because it is out of disk space", found[2].What)
}

func TestFailedDiskIsOneFindingWithItsConsequences(t *testing.T) {
	const why = "disk b has failed: not mounted"
	degraded := Placement{Leader: "n2", Followers: []string{"n3"}, Replicas: 3}
	n := &Node{Server: Server{Addr: "n1"}, Alive: true, Disks: []Disk{{Tag: "b", State: DiskFailed, Trouble: why}}}
	n.Replicas = []*arion.ReplicaReport{{TableID: 1, State: arion.ReplicaState_FAILED, Error: why}}
	c := &Cluster{
		Nodes:  []*Node{n, {Server: Server{Addr: "n2"}, Alive: true}, {Server: Server{Addr: "n3"}, Alive: true}},
		Tables: []Table{{ID: 1, Name: "users", Replicas: 3, Places: []Placement{degraded}}},
	}
	found := Findings(c, c)
	require.Len(t, found, 1)
	require.Equal(t, why+". It holds replicas of users.0. All data can be read and written without it. Replicas are missing in users", found[0].Evidence)

	c.Tables = append(c.Tables, Table{ID: 2, Name: "orders", Replicas: 3, Places: []Placement{degraded}})
	n.Replicas = append(n.Replicas, &arion.ReplicaReport{TableID: 2, State: arion.ReplicaState_FAILED, Error: "block 7 is damaged"})
	require.Len(t, Findings(c, c), 3, "a failure with another cause is still reported, for its node and its table")
}

func TestAdviceFitsTheDiskThatIsFull(t *testing.T) {
	for _, tc := range []struct{ tag, refusing, advice string }{
		{"b", "1", "node add_disk n1 DIRECTORY"},
		{"b", "0", "node remove_disk n1 b"},
		{LogDisk, "1", "move the raft log"},
	} {
		n := &Node{Server: Server{Addr: "n1"}, Disks: []Disk{{Tag: "a", State: DiskOK, Capacity: 100, Free: 90}, {Tag: tc.tag, State: DiskFull, Capacity: 100}}}
		told(t, &n.Server, refusingMetric+" "+tc.refusing)
		d := doctor{now: new(Cluster)}
		d.eachDisk(n)
		require.Len(t, d.found, 1)
		require.Contains(t, d.found[0].Next, tc.advice)
	}
}
