package catalog

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/kv/key"
)

func TestShardOfFiveReplicasCanStillReplaceOne(t *testing.T) {
	s := after(t, withNodes(t, 7), tableOn("t", []int64{1, 2, 3, 4, 5}), &AddReplica{TableID: 1, NodeID: 6, Replaces: 1}, &PromoteReplica{1, 0, 6})
	refused(t, s, &AddReplica{TableID: 1, NodeID: 7}, fault.WrongState)
	refused(t, s, &AdoptReplica{1, 0, 7, 7, true}, fault.WrongState)
}

func TestAdoptionBringsNoIDBack(t *testing.T) {
	s := after(t, withNodes(t, 4), tableOn("t", []int64{1, 2, 3}), &RemoveReplica{1, 0, 3})
	for _, c := range []*AdoptReplica{{1, 0, 3, 3, true}, {1, 0, 2, 4, true}, {1, 0, 9, 2, true}, {1, 0, 0, 4, true}} {
		refused(t, s, c, fault.WrongState)
	}
	r, _ := after(t, s, &AdoptReplica{1, 0, 9, 4, true}, &AddReplica{TableID: 1, NodeID: 3}).Shard(1, 0).On(3)
	require.EqualValues(t, 10, r.ID)
}

// An index of the old log means another entry in the new one, which must not be skipped.
func TestNewGroupForgetsEntriesToSkipButNotItsTerm(t *testing.T) {
	s := after(t, withNodes(t, 2), tableOn("t", []int64{1, 2}), &ConfirmLeaders{[]LeaderEvent{{1, 0, 30, 1}}})
	for i := range int64(maxSkips) {
		s = after(t, s, &SkipEntry{1, 0, i + 1})
	}
	refused(t, s, &SkipEntry{1, 0, 99}, fault.WrongState)
	reform := &ReformShard{1, 0, 2, 7, DrawNumber()}
	s = after(t, s, &SkipEntry{1, 0, 1}, reform)
	require.Empty(t, s.Shard(1, 0).Skip)
	require.EqualValues(t, 30, s.Shard(1, 0).TermBase, "the survivor was behind")
	refused(t, s, reform, fault.NotFound)
}

// A replica without a vote may have no data yet, so it is no reason to let the last voter go.
func TestLastVoterStaysUntilItsReplacementVotes(t *testing.T) {
	s := after(t, withNodes(t, 2), tableOn("t", []int64{1}), &AddReplica{TableID: 1, NodeID: 2, Replaces: 1})
	refused(t, s, &RetireReplica{1, 0, 1}, fault.WrongState)
	refused(t, s, &RemoveReplica{1, 0, 1}, fault.NoMajority)
	after(t, s, &PromoteReplica{1, 0, 2}, &RetireReplica{1, 0, 1}, &RemoveReplica{1, 0, 1})
}

// A rebuild leaves placeholders for shards whose servers were not reached. A replica of one would
// start empty and hide that records are missing.
func TestPlaceholderIsStoredButGetsNoReplica(t *testing.T) {
	d := inTheMiddleOfASplit(t).Draft()
	d.Tables[2].Shards = []Shard{{}, {Slots: key.AllSlots}} // the first only keeps a number free
	s, err := Restore(d.State().Snapshot())
	require.NoError(t, err)

	for shard := range int32(2) {
		refused(t, s, &AddReplica{TableID: 2, Shard: shard, NodeID: 1}, fault.WrongState)
		refused(t, s, &AdoptReplica{2, shard, 1, 1, true}, fault.WrongState)
	}
}
