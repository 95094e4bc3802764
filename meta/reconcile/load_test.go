package reconcile

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/placement"
	"github.com/arionkv/arion/meta/track"
	"github.com/arionkv/arion/test/skip"
)

func TestReadsSplitAShardOnlyIfThatHelps(t *testing.T) {
	for name, c := range map[string]struct {
		readMS, slot int32
		others       float64 // their utilisation
		seconds      int
		splits       bool
	}{
		"lasting reads":   {900, 0x8000, 0.1, 70, true},
		"a burst":         {900, 0x8000, 0.1, 50, false},
		"one hot key":     {900, 0, 0.1, 200, false},
		"no node is idle": {900, 0x8000, 0.6, 200, false},
		"background work": {5, 0x8000, 0.1, 200, false},
	} {
		f := splittable(t)
		f.w.must(&catalog.SetLevel{Level: catalog.LevelLively})
		for i, used := range []float64{1, c.others, c.others} {
			f.servers[i].sync.Usage = &arion.NodeUsage{Capacity: 1, Used: used}
		}
		f.rewrite(func(r *arion.ReplicaReport) {
			if r.ReplicaID == r.LeaderReplicaID {
				r.ReadMs, r.BusySlot = c.readMS, c.slot
			}
		})
		f.run(c.seconds)
		f.rewrite(nil)
		f.run(100)
		require.Equal(t, c.splits, f.w.s.Table(1).Splitting(), name)
		require.Zero(t, f.transfers, name)
	}
}

func TestElectionsDoNotPutOffASplit(t *testing.T) {
	f := splittable(t)
	f.w.must(&catalog.SetLevel{Level: catalog.LevelLively})
	f.rewrite(func(r *arion.ReplicaReport) {
		if r.ReplicaID == r.LeaderReplicaID {
			r.ReadMs, r.BusySlot = 900, 0x8000
		}
	})
	for turn := range int64(4) {
		for _, n := range f.servers {
			n.sync.Usage = &arion.NodeUsage{Capacity: 1}
		}
		f.leadAllOn(1 + turn%3)
		f.run(9)
		f.servers[turn%3].sync.Usage.Used = 1
		f.run(11)
	}
	require.True(t, f.w.s.Table(1).Splitting())
}

func TestNodeThatAnswersLateKeepsItsLeadersIfItIsBusy(t *testing.T) {
	for used, transfers := range map[float64]int{0.1: 1, 1: 0} {
		f := restingFleet(t, 3, 1)
		f.servers[0].sync.Usage = &arion.NodeUsage{Capacity: 1, Used: used}
		f.servers[1].sync.Links = []*arion.PeerLink{{NodeID: 1, TripMicros: 250_000}, {NodeID: 3, TripMicros: 100}}
		f.run(10)
		require.Equal(t, transfers, f.transfers)
	}
}

func TestLoadIsRememberedWhileRatesMislead(t *testing.T) {
	whole := &catalog.Shard{Slots: key.Slots{To: key.SlotCount}}
	before := []shardView{{p: whole, load: placement.Load{Lead: 1}}}
	child := shardView{index: 1, p: &catalog.Shard{Base: 1, Slots: key.Slots{From: 1, To: key.SlotCount}}}
	child.weigh(before, 100)
	require.Equal(t, 0.5, child.load.Lead)
	for i, want := range []float64{1, 1, 0.1} {
		moved := shardView{p: whole, View: track.View{Term: 2, Work: track.Work{Reads: 100 * time.Millisecond}}}
		moved.weigh(before, 100+int64(i)*remeasureSec/2)
		require.Equal(t, want, moved.load.Lead)
		before[0] = moved
	}
}

func TestLargeReplicaIsCopiedFromItsOwnZone(t *testing.T) {
	w := newWorld(t, 1, 6, "a", "b", "c")
	w.create("t", [][]int64{{1, 2, 3}})
	w.settle(10, 0)
	w.must(&catalog.AddReplica{TableID: 1, NodeID: 6, Replaces: 3, Why: catalog.ForOperator})
	moves := func(bytes int64, leaderZones ...string) []Move {
		var p Plan
		cluster := newPicture(w.s, w, Input{})
		q := cluster.active[0]
		q.SizeBytes, q.planned.LeaderZones, q.Replicas[3].Heard = bytes, leaderZones, false
		p.members(cluster, Input{})
		return p.Moves
	}
	require.EqualValues(t, 3, moves(1 << 30)[0].To.NodeID)
	require.Empty(t, moves(1<<20))
	require.Empty(t, moves(1<<30, w.s.Node(1).Zone))
}

// TestSimulateSkewedLoad gives nodes of three sizes equal numbers of shards, whose loads follow a power law.
func TestSimulateSkewedLoad(t *testing.T) {
	skip.IfShort(t)
	s := simulation{newFleet(t, *simNodes), t}
	s.populate(*simNodes)
	for i, n := range s.servers {
		n.sync.Usage = &arion.NodeUsage{Capacity: float64(int(4) << (i % 3))}
		n.sync.Disk.CapacityBytes = 100 << 30 << (i / 3 % 3)
	}
	s.rewrite(func(r *arion.ReplicaReport) {
		if r.ReplicaID == r.LeaderReplicaID {
			r.ReadMs, r.WriteMs = skewedWork(shardID{r.TableID, r.Shard})
		}
	})
	before := s.measureUse()
	s.w.must(&catalog.SetOption{Name: "balance_moves", Value: int64(*simNodes / 4)})
	s.w.must(&catalog.SetLevel{Level: catalog.LevelLively})
	began := s.w.now
	s.settle(func() { s.measureUse() })
	after := s.measureUse()
	t.Logf("at rest after %v; copied %d GB, %d leaders moved\nthe busiest node used %.0f %% of its processors, and now %.0f %%; the mean is %.0f %%\n"+
		"the fullest disk was %.0f %% full, and now %.0f %%\n%s", time.Duration(s.lastStep-began)*time.Second, s.copied>>30, s.transfers,
		100*before.busiest, 100*after.busiest, 100*after.mean, 100*before.fullest, 100*after.fullest, s.costs())
	require.Greater(t, before.busiest, 1.0)
	require.Less(t, after.busiest, 0.65)
	require.Less(t, after.fullest, 0.8*before.fullest)
	s.tally = tally{}
	s.run(300)
	require.Zero(t, s.commands+s.transfers)
}

// skewedWork is a hundred times as much for the busiest of every hundred shards as for the idlest.
func skewedWork(id shardID) (readMS, writeMS int32) {
	rank := 1 + (int64(id.table)*31+int64(id.shard))*7919%101
	return int32(3200 / rank), int32(800 / rank)
}

// use has shares of the nodes' processors and disks.
type use struct{ busiest, mean, fullest float64 }

// measureUse has each node report what its replicas take.
func (s simulation) measureUse() (u use) {
	var used, capacity float64
	for _, n := range s.servers {
		usage, disk := n.sync.Usage, n.sync.Disk
		usage.Used, disk.AvailableBytes = 0, disk.CapacityBytes-n.stored()
		for id, r := range n.reports {
			_, writeMS := skewedWork(id)
			usage.Used += float64(r.ReadMs+max(r.WriteMs, writeMS/2)) / 1000
		}
		used += usage.Used
		capacity += usage.Capacity
		u.busiest = max(u.busiest, usage.Used/usage.Capacity)
		u.fullest = max(u.fullest, 1-float64(disk.AvailableBytes)/float64(disk.CapacityBytes))
	}
	u.mean = used / capacity
	return u
}

func TestNodesOnOneMachineAreIdleOnlyWithQuotas(t *testing.T) {
	for usage, splits := range map[arion.NodeUsage]bool{
		{Capacity: 8}: false, {Capacity: 1, Confined: true}: true, {Capacity: 8, Confined: true}: true,
	} {
		capacity := usage.Capacity
		f := splittable(t)
		for i, n := range f.servers {
			node := *f.w.s.Node(int64(i + 1))
			node.RPCAddress = fmt.Sprint("127.0.0.1:", 34801+i)
			f.w.must(&catalog.RegisterNode{Node: node})
			f.addresses[node.RPCAddress] = n
			n.sync.Usage = new(usage)
		}
		f.servers[0].sync.Usage.Used = capacity
		f.w.must(&catalog.SetLevel{Level: catalog.LevelLively})
		f.rewrite(func(r *arion.ReplicaReport) {
			if r.ReplicaID == r.LeaderReplicaID {
				r.ReadMs, r.BusySlot = int32(900*capacity), 0x8000
			}
		})
		f.run(100)
		require.Equal(t, splits, f.w.s.Table(1).Splitting())
	}
}

func TestNodeOfAnEarlierReleaseDoesNotAttractLeaders(t *testing.T) {
	f := balancedFleet(t)
	for _, n := range f.servers[:2] {
		n.sync.Usage = &arion.NodeUsage{Capacity: 8, Used: 2}
	}
	f.rewrite(func(r *arion.ReplicaReport) {
		earlier, _ := f.w.s.Shard(r.TableID, r.Shard).On(3)
		if r.ReplicaID == r.LeaderReplicaID && r.ReplicaID != earlier.ID {
			r.ReadMs = 900
		}
	})
	f.run(100)
	require.Zero(t, f.transfers)
}

func TestNewMetaLeaderHearsANodeBeforeItCallsItSlow(t *testing.T) {
	f := restingFleet(t, 3, 1)
	f.w.now++
	f.tracker.Lead()
	f.servers[1].sync.Links = []*arion.PeerLink{{NodeID: 1, TripMicros: 250_000}, {NodeID: 3, TripMicros: 100}}
	f.sync(f.servers[1])
	require.Empty(t, f.tracker.Network(f.w.s).Impaired)
	f.run(1)
	require.Len(t, f.tracker.Network(f.w.s).Impaired, 1)
}
