package reconcile

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/track"
)

func TestDamagedReplicaIsGivenUpOnlyBesideASoundOne(t *testing.T) {
	cluster := &clusterState{broken: func(int32, int32, int64) bool { return true }}
	const failed, lost = arion.ReplicaState_FAILED, arion.ReplicaState_LOST
	for leadersError, want := range map[string]arion.ReplicaState{"": lost, "damaged": failed} {
		q := &shardView{table: &catalog.Table{}}
		q.Replicas = []track.Replica{
			{Replica: catalog.Replica{Voting: true}, State: arion.ReplicaState_SERVING, Error: leadersError},
			{Replica: catalog.Replica{Voting: true}, State: failed, Error: "damaged"},
		}
		cluster.judge(q, &q.Replicas[1])
		require.Equal(t, want, q.Replicas[1].State)
	}
}

func TestTwoDamagedFollowersAreReplacedByWayOfASpareNode(t *testing.T) {
	f := restingFleet(t, 4, 1)
	f.rewrite(func(r *arion.ReplicaReport) {
		if r.ReplicaID == 2 || r.ReplicaID == 3 {
			r.State, r.Error = arion.ReplicaState_FAILED, "damaged"
		}
	})
	f.settle(f.w.check)
	require.Equal(t, []int64{1, 4, 5}, f.replicaIDs())
}

func TestFailedReplicaStaysUntilTheLeaderHasReadAllItsData(t *testing.T) {
	for answer, want := range map[string][]int64{
		`[{"checksum": "00"}]`:                     {1, 2, 4},
		`[{"error": "context deadline exceeded"}]`: {1, 2, 4},
		`[{"error": "Input/output error"}]`:        {1, 2, 3},
		"error: no open replica":                   {1, 2, 3},
	} {
		f := restingFleet(t, 3, 1)
		f.checksum = answer
		f.rewrite(func(r *arion.ReplicaReport) {
			if r.ReplicaID == 3 {
				r.State, r.Error = arion.ReplicaState_FAILED, "damaged"
			}
		})
		f.run(900) // seconds
		require.Equal(t, want, f.replicaIDs(), answer)
	}
}

// oneShard is a View of a shard and of a disk.
type oneShard struct {
	View
	shard track.View
	disk  arion.DiskStat
}

func (v oneShard) Shard(*catalog.Table, int32) track.View { return v.shard }
func (v oneShard) Disk(int64) arion.DiskStat              { return v.disk }

func TestRemovedReplicaIsNeededUntilItIsReplaced(t *testing.T) {
	s := restingFleet(t, 3, 1).State()
	for name, c := range map[string]struct {
		replaced, tight, leaderless, open, needed bool
		leadersError                              string
	}{
		"the replacement is behind":        {needed: true},
		"the replacement votes":            {replaced: true},
		"it is a copy of a damaged leader": {replaced: true, leadersError: "damaged", needed: true},
		"the replacement needs the room":   {tight: true},
		"no room, and a damaged leader":    {tight: true, leadersError: "damaged", needed: true},
		"no room, and no leader":           {tight: true, leaderless: true, needed: true},
		"the node has yet to close it":     {open: true},
	} {
		leader := catalog.Replica{ID: 1, Voting: true}
		v := oneShard{disk: arion.DiskStat{CapacityBytes: 100, AvailableBytes: 50}}
		v.shard = track.View{Leader: leader, LeaderUp: !c.leaderless, SizeBytes: 30, Replicas: []track.Replica{
			{Replica: leader, Error: c.leadersError},
			{Replica: catalog.Replica{ID: 2, Voting: true}},
			{Replica: catalog.Replica{ID: 4, Voting: c.replaced}},
		}}
		r := &arion.ReplicaReport{TableID: 1, Group: s.Shard(1, 0).Group, ReplicaID: 3, State: arion.ReplicaState_KEPT}
		if c.tight {
			v.disk.AvailableBytes = 35
		}
		if c.open {
			r.State = arion.ReplicaState_FAILED
		}
		require.Equal(t, c.needed, StillNeeded(s, v, 3, r), name)
	}
}
