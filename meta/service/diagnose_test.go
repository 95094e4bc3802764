package service

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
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

// The diagnosis tells a replica that was last seen at some index from one that this leader has
// never heard of. Zero would claim that the second is empty.
func TestDiagnosisSaysWhatIsKnownOfEachMissingReplica(t *testing.T) {
	l := newLeader(t, 3)
	l.create("a", 1, 2, 3)
	l.o.Tracker.Synced(syncOf(2, "c", nil)) // without a report
	l.must(&catalog.NoteAway{NodeID: 1, UnixSec: 500})
	l.silence(1, 2)

	require.Equal(t, []*admin.DddNodeInfo{
		{Node: at(1), HpNode: hostPort(address(1)), DropTimeMs: 500_000, IsCollected: true, Ballot: 2, LastCommittedDecree: 10, LastPreparedDecree: 10},
		{Node: at(2), HpNode: hostPort(address(2)), Ballot: -1, LastCommittedDecree: -1, LastPreparedDecree: -1},
	}, l.leaderless()[0].Dropped)
}

// A diagnosis invites a recovery that loses writes, so it must not be given lightly.
func TestShardsThatAreNotDiagnosed(t *testing.T) {
	t.Run("only a follower is missing", func(t *testing.T) {
		l := newLeader(t, 3)
		l.create("a", 1, 2, 3)
		l.silence(3)
		require.Empty(t, l.leaderless())
	})
	t.Run("the table is being created", func(t *testing.T) {
		l := newLeader(t, 1)
		l.stalled = true
		l.create("a", 1)
		l.silence(1)
		require.Empty(t, l.leaderless())
	})
	t.Run("the meta leader is new", func(t *testing.T) {
		l := newLeader(t, 1)
		l.createShards([]int64{1})
		require.Len(t, l.leaderless(), 1, "nothing is reported")
		l.o.Tracker.Lead()
		require.Empty(t, l.leaderless())
	})
}

func TestPartitionSelectsTheShardThatStoresIt(t *testing.T) {
	table := newLeader(t, 1).createShards([]int64{1}, []int64{1})
	for partition, want := range map[int32][]bool{
		-2: {false, false},
		-1: {true, true},
		2:  {true, false},
		3:  {false, true},
	} {
		pid := &base.Gpid{AppID: table.ID, PartitionIndex: partition}
		require.Equal(t, want, []bool{asked(pid, table, 0), asked(pid, table, 1)}, "partition %d", partition)
	}
}
