package service

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/meta/catalog"
)

func TestBallotDoesNotGoBackWhenTheRecordedLeaderIsRemoved(t *testing.T) {
	l := newLeader(t, 3)
	l.create("a", 1, 2, 3) // the last reports are of term 2
	l.must(&catalog.ConfirmLeaders{Events: []catalog.LeaderEvent{{TableID: 1, Term: 7, ReplicaID: 3}}})
	l.must(&catalog.RemoveReplica{TableID: 1, ReplicaID: 3})
	require.EqualValues(t, 7, l.shardConfig(l.state, l.state.Table(1), 0).Ballot)
}
