package reconcile

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/track"
	"github.com/arionkv/arion/ops"
)

// troubleAfter returns what an operator is told of the one shard of a scene.
func troubleAfter(t *testing.T, events ...event) string {
	s := newScene(t, 1)
	for _, happen := range events {
		happen(s)
	}
	all := Troubles(s.s, s, s.in.Knobs, s.now)
	require.Len(t, all, 1)
	return all[0].Text
}

// Each reason for a missing replica asks something else of the operator: to wait, to mount a disk,
// or to read a log.
func TestWhyAReplicaIsNotAtWork(t *testing.T) {
	third := func(edit func(*track.Replica)) event {
		return reports(func(v *track.View) {
			v.Replicas[2].CaughtUp = false
			edit(&v.Replicas[2])
		})
	}
	emptyFor := func(seconds int64) event {
		return func(s *scene) {
			s.nodes[3].alive = false
			s.must(&catalog.RegisterNode{Node: catalog.Node{ID: 9, RPCAddress: "node3", RegisteredUnixSec: s.now - seconds}})
		}
	}
	for want, happens := range map[string]event{
		"catching up":                            lags(3),
		"not reported yet":                       third(func(r *track.Replica) { r.Heard = false }),
		"opening":                                third(func(r *track.Replica) { r.State = arion.ReplicaState_OPENING }),
		"closed after a failure; .* for 1m0s .*": third(func(r *track.Replica) { r.State = arion.ReplicaState_FAILED }),
		`missing .*disk mounted.* \(1s left\)`:   emptyFor(59),
		"lost together with its node's disk":     emptyFor(60),
	} {
		require.Regexp(t, "^replica 3 on node3 is "+want+"$", troubleAfter(t, happens))
	}
}

// Whether to wait or to recover depends on how many voters are there, and how many can come back.
func TestAdviceForAShardWithoutALeader(t *testing.T) {
	noLeader := func(s *scene) { s.groups[shardID{1, 0}].leader = 0 }
	dead := func(id int64) event { return func(s *scene) { s.nodes[id].alive = false } }
	putBack := func(id int64) event {
		return func(s *scene) { s.must(&catalog.RegisterNode{Node: *s.s.Node(id), Outdated: true}) }
	}
	add := commits(&catalog.AddReplica{TableID: 1, NodeID: 4})
	promote := commits(&catalog.PromoteReplica{TableID: 1, ReplicaID: 4})
	for _, r := range []rule{
		{"a learner does not count", []event{add, dead(1), dead(2)}, "1 of 3 .* once 2 are running"},
		{"half is no majority", []event{add, raftHas(4, true), promote, dead(1), dead(2)}, "2 of 4 .* once 3 are running"},
		{"one older copy", []event{putBack(1), dead(2)}, "once 2 are running"},
		{"two older copies", []event{putBack(1), putBack(2)}, "first restore the most recent directories"},
	} {
		require.Regexp(t, r.want, troubleAfter(t, append(r.events, noLeader)...), r.name)
	}
}

// Scripts give up on a drain that is stuck, so the word must be neither early nor missing.
func TestDrainIsStuckOnlyWithoutAPlaceToGo(t *testing.T) {
	f := restingFleet(t, 4, 1)
	disk := f.servers[3].sync.Disk
	*disk = arion.DiskStat{CapacityBytes: 100, AvailableBytes: ops.RoomPercent - 1}
	f.w.must(&catalog.SetNodeState{NodeID: 3, State: catalog.NodeDraining})
	f.run(1)
	require.Equal(t, 1, Nodes(f.w.s, f.tracker)[2].Stuck, "the only free node is full")

	disk.AvailableBytes = ops.RoomPercent
	f.settle(func() { require.Zero(t, Nodes(f.w.s, f.tracker)[2].Stuck, "%+v", f.w.s.Shard(1, 0).Replicas) })
	require.Zero(t, f.w.on(3))
}

func TestSplitWaitsForAMoveAndSaysSo(t *testing.T) {
	s := newScene(t, 1)
	asksForSplits(s)
	require.Empty(t, SplitTrouble(s.s.Table(1), 0, s))
	s.must(&catalog.RetireReplica{TableID: 1, ReplicaID: 3})
	require.Equal(t, "its membership is changing", SplitTrouble(s.s.Table(1), 0, s))
	require.Equal(t, "REMOVE:3", s.steps())
}
