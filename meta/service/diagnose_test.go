package service

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/meta/catalog"
)

// leaderless asks for all shards without a leader, as ddd_diagnose does.
func (l *leader) leaderless() []*admin.DddPartitionInfo {
	r, err := l.diagnose(l.ctx, &admin.DddDiagnoseRequest{})
	require.NoError(l.t, err)
	return r.Partitions
}

// The child of a split starts its raft terms from the beginning. An operator compares the ballot of
// a missing replica with that of its partition, so both must count on from the parent's.
func TestBallotOfAMissingReplicaIsThatOfTheRoutes(t *testing.T) {
	l := newLeader(t, 1)
	l.create("a", 1)
	l.must(&catalog.ConfirmLeaders{Events: []catalog.LeaderEvent{{TableID: 1, Term: 40, ReplicaID: 1}}})
	l.must(&catalog.SplitShard{TableID: 1})
	l.must(&catalog.CutShard{TableID: 1})
	l.must(&catalog.SpawnChild{TableID: 1, Attempt: 1, Replicas: []int64{1}})
	l.report() // in term 2
	l.silence(1)

	child := l.leaderless()[1]
	require.EqualValues(t, 42, child.Config.Ballot)
	require.EqualValues(t, 42, child.Dropped[0].Ballot)
	require.EqualValues(t, 1, child.Config.Pid.PartitionIndex, "the upper half begins with the first odd partition")
}
