package reconcile

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
)

// lopsidedFleet has three nodes with six shards each, all of which the first node leads.
func lopsidedFleet(t *testing.T) *fleet {
	f := restingFleet(t, 3, 4)
	f.create("u", [][]int64{{1, 2, 3}, {1, 2, 3}})
	f.settle(f.w.check)
	return f
}

// balancedFleet is lopsidedFleet after it has balanced at level lively.
func balancedFleet(t *testing.T) *fleet {
	f := lopsidedFleet(t)
	f.w.must(&catalog.SetLevel{Level: catalog.LevelLively})
	f.settle(f.w.check)
	require.Equal(t, []int{2, 2, 2}, f.leaders())
	f.tally = tally{}
	return f
}

func (f *fleet) leaders() []int {
	counts := make([]int, len(f.servers))
	for i := range counts {
		counts[i] = f.loop.cluster.carried[int64(i+1)].leaders
	}
	return counts
}

// leadAllOn elects the replicas of one node, without the loop.
func (f *fleet) leadAllOn(node int64) {
	for id, g := range f.w.groups {
		r, _ := f.w.s.Shard(id.table, id.shard).On(node)
		g.leader = r.ID
		g.term++
	}
	f.reportAll()
}

func TestNodesThatJoinTogetherAreBalancedOnce(t *testing.T) {
	f := balancedFleet(t)
	f.join()
	f.run(20)
	f.join()
	f.run(20)
	require.Zero(t, f.w.on(4)+f.w.on(5))
	f.settle(f.w.check)
	require.Equal(t, []int{3, 3}, []int{f.w.on(4), f.w.on(5)})
}

func TestNodeThatKeepsCrashingGetsNoLeaders(t *testing.T) {
	f := balancedFleet(t)
	for range 5 {
		f.setAlive(3, false)
		f.run(8)
		f.reportAll()
		f.setAlive(3, true)
		f.run(20)
	}
	require.Zero(t, f.transfers)
	require.Zero(t, f.leaders()[2])
	f.settle(f.w.check)
	require.Equal(t, []int{2, 2, 2}, f.leaders())
}

func TestManualMovePausesBalancing(t *testing.T) {
	f := balancedFleet(t)
	f.tracker.NoteManualMove()
	f.leadAllOn(1)
	f.run(590)
	require.Equal(t, []int{6, 0, 0}, f.leaders())
	f.run(20)
	require.Equal(t, []int{2, 2, 2}, f.leaders())
}

func TestSwitchingBalancingOnEndsAnyPause(t *testing.T) {
	f := lopsidedFleet(t)
	f.tracker.NoteManualMove()
	f.run(1)
	f.w.must(&catalog.SetLevel{Level: catalog.LevelLively})
	f.run(3)
	require.Equal(t, []int{2, 2, 2}, f.leaders())
}

// Even numbers of leaders say nothing about load: the two of one node may be the only busy ones.
func TestBusyLeadersAreSpreadAndThenStay(t *testing.T) {
	f := balancedFleet(t)
	var busy []shardID
	for id, g := range f.w.groups {
		if g.leader == 1 {
			busy = append(busy, id)
		}
	}
	require.Len(t, busy, 2)
	f.rewrite(func(r *arion.ReplicaReport) {
		if slices.Contains(busy, shardID{r.TableID, r.Shard}) {
			r.WritesPerSec = 5000
		}
	})
	f.run(60)
	require.NotEqual(t, f.w.groups[busy[0]].leader, f.w.groups[busy[1]].leader)
	require.Equal(t, []int{2, 2, 2}, f.leaders())
	f.run(120)
	require.Equal(t, 2, f.transfers, "a busy leader, and an idle one in exchange")
}
