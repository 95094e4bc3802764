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
