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
