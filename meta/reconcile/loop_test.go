package reconcile

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/track"
)

// restingFleet has one table, with so many shards on nodes 1 to 3 and their leaders on the first.
func restingFleet(t *testing.T, nodes, shards int) *fleet {
	f := newFleet(t, nodes)
	f.create("t", slices.Repeat([][]int64{{1, 2, 3}}, shards))
	f.settle(func() {})
	f.tally = tally{}
	return f
}

// reelect has another meta server lead for some seconds, which does nothing.
func (f *fleet) reelect(seconds int) {
	f.follows = true
	f.run(seconds)
	f.follows = false
}

// rewrite changes what replicas report from now on.
func (f *fleet) rewrite(edit func(*arion.ReplicaReport)) {
	f.edit = edit
	f.reportAll()
}

func (f *fleet) replicaIDs() (ids []int64) {
	for _, r := range f.w.s.Shard(1, 0).Replicas {
		ids = append(ids, r.ID)
	}
	return ids
}

func TestRepairDelayOutlastsTheMetaLeader(t *testing.T) {
	f := restingFleet(t, 4, 1)
	f.setAlive(2, false)
	f.run(40)
	f.reelect(1)
	f.run(19)
	require.Equal(t, []int64{1, 2, 3}, f.replicaIDs())
	f.run(10)
	require.Equal(t, []int64{1, 2, 3, 4}, f.replicaIDs())
}

func TestFollowerDoesNothing(t *testing.T) {
	f := restingFleet(t, 4, 1)
	f.setAlive(2, false)
	f.w.must(&catalog.SetNodeState{NodeID: 1, State: catalog.NodeDraining})
	f.reelect(200)
	require.Zero(t, f.commands+f.transfers)
}

func TestNextLeaderFinishesAMoveFromAnyStep(t *testing.T) {
	for second := range 30 {
		f := restingFleet(t, 4, 1)
		f.w.must(&catalog.SetNodeState{NodeID: 1, State: catalog.NodeDraining})
		f.run(second)
		o := f.loop.o
		o.Tracker = track.New(5*time.Second, o.Now)
		f.loop, f.tracker = New(o), o.Tracker
		f.settle(f.w.check)
		require.Equal(t, []int64{2, 3, 4}, f.replicaIDs(), "after %d s", second)
		require.Equal(t, sizeOf(shardID{1, 0}), f.copied)
	}
}

func TestNewReplicaGoesElsewhereWhenItsNodeDies(t *testing.T) {
	f := restingFleet(t, 5, 1)
	f.w.must(&catalog.SetNodeState{NodeID: 3, State: catalog.NodeDraining})
	f.run(4)
	require.Equal(t, 1, f.w.on(4))
	f.setAlive(4, false)
	f.run(45)
	require.Equal(t, []int{1, 0, 1}, []int{f.w.on(3), f.w.on(4), f.w.on(5)}, "sooner than the repair delay")
}

func TestResumeCallsADrainOff(t *testing.T) {
	f := restingFleet(t, 4, 1)
	f.w.must(&catalog.SetNodeState{NodeID: 3, State: catalog.NodeDraining})
	f.run(4)
	require.Len(t, f.replicaIDs(), 4)
	f.w.must(&catalog.SetNodeState{NodeID: 3, State: catalog.NodeActive})
	f.settle(f.w.check)
	require.Equal(t, []int64{1, 2, 3}, f.replicaIDs())
	require.Len(t, f.w.groups[shardID{1, 0}].members, 3)
}

// The report stays the same all the time, so it is time alone that must bring the shard to the planner's notice.
func TestReplicaIsReplacedWhenItHasFailedForTheWholeDelay(t *testing.T) {
	f := restingFleet(t, 3, 1)
	fails := func(r *arion.ReplicaReport) {
		if r.ReplicaID == 2 {
			r.State = arion.ReplicaState_FAILED
		}
	}
	f.rewrite(fails)
	f.run(50)
	f.rewrite(nil)
	f.run(1)
	f.rewrite(fails)
	f.run(50)
	require.Zero(t, f.commands)
	f.settle(f.w.check)
	require.Equal(t, []int64{1, 3, 4}, f.replicaIDs())
}

func TestReplicaThatDiffersGoesOnlyByAMajority(t *testing.T) {
	for sums, want := range map[string][]int64{"aab": {1, 2, 4}, "baa": {2, 3, 4}, "abc": {1, 2, 3}, "aaa": {1, 2, 3}} {
		f := restingFleet(t, 3, 1)
		f.rewrite(func(r *arion.ReplicaReport) { r.MarkerIndex, r.MarkerSum = 50, string((sums + "a")[r.ReplicaID-1]) })
		f.run(60)
		require.Equal(t, want, f.replicaIDs(), sums)
		require.Equal(t, sums == "abc", len(Troubles(f.w.s, f.tracker, Knobs{}, f.w.now)) > 0, sums)
	}
}

func TestCopiesKeepToTheirLimits(t *testing.T) {
	for _, option := range []string{"copies", "copies_per_node", "balance_moves"} {
		f := restingFleet(t, 8, 16)
		f.w.must(&catalog.SetOption{Name: option, Value: 3})
		if option == "balance_moves" {
			f.w.must(&catalog.SetLevel{Level: catalog.LevelLively})
		} else {
			f.setAlive(2, false)
		}
		most := 0
		f.settle(func() { most = max(most, len(f.copying)) })
		require.Equal(t, 3, most, option)
	}
}

func TestFullDiskTakesNothingAndHoldsNobodyUp(t *testing.T) {
	f := restingFleet(t, 5, 8)
	*f.servers[3].sync.Disk = arion.DiskStat{CapacityBytes: 100 << 30, AvailableBytes: 9 << 30}
	f.w.must(&catalog.SetLevel{Level: catalog.LevelLively})
	f.settle(f.w.check)
	require.Equal(t, []int{0, 6, 2}, []int{f.w.on(4), f.w.on(5), f.loop.cluster.carried[5].leaders})
	f.setAlive(2, false)
	f.settle(f.w.check)
	require.Zero(t, f.w.on(4))

	f.servers[3].sync.Disk.AvailableBytes = 50 << 30
	f.settle(f.w.check)
	require.Equal(t, 6, f.w.on(4))
}

func TestNoBalancingWhileANodeIsAway(t *testing.T) {
	f := restingFleet(t, 4, 8)
	f.setAlive(2, false)
	f.run(5)
	f.w.must(&catalog.SetLevel{Level: catalog.LevelLively})
	f.run(50)
	require.Zero(t, f.w.on(4)+f.transfers)
}

func TestBalancingCopiesWhatWasShown(t *testing.T) {
	f := restingFleet(t, 6, 16)
	shown, _ := Balance(f.w.s, f.tracker)
	require.Len(t, shown, 24, "half of 48 replicas")
	f.w.must(&catalog.SetLevel{Level: catalog.LevelLively})
	f.settle(f.w.check)
	added := int64(0)
	for _, p := range f.w.s.Table(1).Shards {
		added += p.NextReplicaID - 4
	}
	require.EqualValues(t, len(shown), added)
	replicas, leaders := Balance(f.w.s, f.tracker)
	require.Empty(t, append(replicas, leaders...))
}

func TestDroppedTablesAreRepairedLast(t *testing.T) {
	f := restingFleet(t, 4, 2)
	f.create("live", [][]int64{{1, 2, 3}, {1, 2, 3}})
	f.w.must(&catalog.DropTable{Name: "t"})
	f.w.must(&catalog.SetOption{Name: "copies", Value: 1})
	f.setAlive(2, false)
	var order []int32
	f.settle(func() {
		for id := range f.copying {
			order = append(order, id.table)
		}
	})
	require.Equal(t, []int32{2, 1}, slices.Compact(order))
}

func TestDroppedTableGoesByRunningTime(t *testing.T) {
	for name, tc := range map[string]struct {
		happens func(*fleet) // after 100 of 200 s
		left    int
	}{
		"nothing":         {func(*fleet) {}, 100},
		"the clock leaps": {func(f *fleet) { f.loop.o.Wall = func() time.Time { return time.Unix(f.w.now+1e9, 0) } }, 100},
		"nobody leads; only whole minutes were counted": {func(f *fleet) { f.reelect(500) }, 140},
		"it is recalled and dropped again": {func(f *fleet) {
			f.w.must(&catalog.RecallTable{TableID: 1})
			f.run(5)
			f.w.must(&catalog.DropTable{Name: "t", ReserveSec: 200})
		}, 200},
	} {
		f := restingFleet(t, 3, 1)
		f.w.must(&catalog.DropTable{Name: "t", ReserveSec: 200})
		f.run(100)
		tc.happens(f)
		f.run(tc.left)
		require.NotNil(t, f.w.s.Table(1), name)
		f.run(1)
		require.Nil(t, f.w.s.Table(1), name)
	}
}

func TestCreationIsGivenUpAfterAMinuteWithoutProgress(t *testing.T) {
	f := newFleet(t, 3)
	for name, envs := range map[string]map[string]string{"new": nil, "restored": {setting.RestoredFrom: "somewhere"}} {
		f.w.must(&catalog.CreateTable{Name: name, Number: catalog.DrawNumber(), PartitionCount: 1, ReplicaCount: 3, Envs: envs, Placement: [][]int64{{1, 2, 3}}})
	}
	f.run(50)
	f.reelect(1) // the new leader has not seen it stall
	f.run(50)
	require.Len(t, f.w.s.Tables(), 2)
	f.servers[1].changed = []*arion.ReplicaReport{{TableID: f.w.s.TableNamed("new").ID, ReplicaID: 2, State: arion.ReplicaState_SERVING}}
	f.run(60)
	require.Len(t, f.w.s.Tables(), 2)
	f.run(2)
	require.Nil(t, f.w.s.TableNamed("new"))
	require.NotNil(t, f.w.s.TableNamed("restored"))
}

// splittable is a fleet whose one shard has two partitions.
func splittable(t *testing.T) *fleet {
	f := restingFleet(t, 3, 1)
	f.w.must(&catalog.DoublePartitions{Name: "t", Count: 2})
	return f
}

func TestOnlyLastingLoadSplitsAShard(t *testing.T) {
	for processors, splits := range map[int32]bool{8: true, 0: false} {
		f := splittable(t)
		for _, n := range f.servers {
			n.sync.Disk.Processors = processors
		}
		busy := func(r *arion.ReplicaReport) { r.WritesPerSec, r.BusySlot = 10000, 0x8000 }
		f.rewrite(busy)
		f.run(50)
		f.rewrite(nil)
		f.run(1)
		f.rewrite(busy)
		f.run(50)
		require.False(t, f.w.s.Table(1).Splitting())
		f.run(15)
		require.Equal(t, splits, f.w.s.Table(1).Splitting())
	}
}

func TestLoadBeforeASplitCausesNoSecondOne(t *testing.T) {
	f := splittable(t)
	f.rewrite(func(r *arion.ReplicaReport) { r.WritesPerSec, r.BusySlot = 10000, 0x8000 })
	f.run(50)
	require.NotEmpty(t, f.loop.busy)
	f.run(15)
	require.True(t, f.w.s.Table(1).Splitting())
	require.Empty(t, f.loop.busy)
}

func TestLowerSizeLimitSplitsAnIdleShard(t *testing.T) {
	f := splittable(t)
	f.run(5)
	require.False(t, f.w.s.Table(1).Splitting())
	f.w.must(&catalog.SetOption{Name: "shard_size", Value: 1})
	f.run(1)
	require.True(t, f.w.s.Table(1).Splitting())
}

func TestEachSplitWaitsAnewForAMissingReplica(t *testing.T) {
	f := splittable(t)
	f.setAlive(3, false)
	f.run(5)
	f.w.must(&catalog.SplitShard{TableID: 1})
	f.run(25)
	f.w.must(&catalog.CancelSplit{TableID: 1})
	f.run(1)
	f.w.must(&catalog.SplitShard{TableID: 1})
	f.run(25)
	require.False(t, f.w.s.Shard(1, 0).Cut())
	f.run(10)
	require.True(t, f.w.s.Shard(1, 0).Cut())
}

func TestForgedTermIsNotRecorded(t *testing.T) {
	f := restingFleet(t, 3, 1)
	f.servers[1].changed = []*arion.ReplicaReport{{TableID: 1, ReplicaID: 2, LeaderReplicaID: 2, Term: 1 << 60, State: arion.ReplicaState_SERVING}}
	f.run(10)
	require.EqualValues(t, 1, f.w.s.Shard(1, 0).Term)
	f.setAlive(1, false)
	f.run(10)
	require.Equal(t, f.w.groups[shardID{1, 0}].term, f.w.s.Shard(1, 0).Term)
}

func TestTroublesSayWhatIsWaitedFor(t *testing.T) {
	dead := func(seconds int, nodes ...int64) func(*fleet) {
		return func(f *fleet) {
			for _, id := range nodes {
				f.setAlive(id, false)
			}
			f.run(seconds)
		}
	}
	for want, happens := range map[string]func(*fleet){
		`replica 2 .* its node is down, and will be replaced after 1m0s \(\d+s left\)`: func(f *fleet) {
			f.join()
			dead(10,
				2)(f)
		},
		"its node is down, and no other node can":                       dead(10, 2),
		"no other node can take its place":                              dead(100, 2),
		"1 of 3 voting .* once 2 are running, or after `shard recover`": dead(10, 1, 2),
		"3 replicas, 4 wanted: no node can " +
			"take": func(f *fleet) { f.w.must(&catalog.SetReplicaCount{Name: "t", Count: 4}) },
		"replica 3 .* is being " +
			"removed": func(f *fleet) { f.w.must(&catalog.RetireReplica{TableID: 1, ReplicaID: 3}) },
		`being added .* \(repair\): serving, index 0 of 100`: func(f *fleet) {
			f.join()
			dead(68,
				2)(f)
		},
		"an election is under way": func(f *fleet) {
			f.rewrite(func(r *arion.ReplicaReport) { r.LeaderReplicaID = 0 })
			f.run(1)
		},
		"too new; start them with the newest release, .* skip entry 7": func(f *fleet) {
			f.rewrite(func(r *arion.ReplicaReport) { r.State, r.StuckIndex, r.Error = arion.ReplicaState_FAILED, 7, "too new" })
			f.run(200)
		},
	} {
		f := restingFleet(t, 3, 1)
		happens(f)
		troubles := Troubles(f.w.s, f.tracker, f.loop.o.Knobs, f.w.now)
		require.Len(t, troubles, 1, want)
		require.Regexp(t, want, troubles[0].Text)
	}
}

// All replicas of the catalog are at work, and only raft's own membership tells that there is something to do.
func TestMemberLeftOverFromACancelledStepIsRemoved(t *testing.T) {
	f, id := restingFleet(t, 4, 1), shardID{1, 0}
	f.w.must(&catalog.AddReplica{TableID: 1, NodeID: 4})
	f.w.must(&catalog.RemoveReplica{TableID: 1, ReplicaID: 4})
	f.run(5)
	f.w.reconfigure(id, f.w.groups[id], Change{Op: arion.MemberOp_ADD_NONVOTING, Replica: catalog.Replica{ID: 4, NodeID: 4}}, nil)
	f.report(id)
	f.run(5)
	require.Nil(t, f.w.groups[id].find(4))
}
