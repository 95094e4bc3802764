package ops

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv/key"
)

// A leader that was cut off goes on telling that it leads, before or after its successor.

func TestSizesBelieveTheLaterTerm(t *testing.T) {
	leading := func(addr string, term, applied int64) *Node {
		return &Node{Server: Server{Addr: addr}, Replicas: []*arion.ReplicaReport{
			{TableID: 1, State: arion.ReplicaState_SERVING, ReplicaID: term, LeaderReplicaID: term, Term: term, AppliedIndex: applied},
		}}
	}
	former, present := leading("former", 2, 10), leading("present", 3, 50)
	for _, nodes := range [][]*Node{{former, present}, {present, former}} {
		shard := Sizes(nodes)[1][0]
		require.Equal(t, "present", shard.Leader)
		require.EqualValues(t, 40, shard.Lag())
	}
}

func TestFormerLeaderDoesNotDrainADuplication(t *testing.T) {
	former, present := Duplication{Slots: key.AllSlots, Drained: true}, Duplication{Slots: key.AllSlots, BehindMS: 900}
	for _, told := range [][]Duplication{{former, present}, {present, former}} {
		sum := SumDuplications(told)[0]
		require.False(t, sum.Drained)
		require.EqualValues(t, 900, sum.BehindMS)
		require.Equal(t, 1, sum.Shards)
		require.True(t, sum.Whole)
	}
}

func TestEntryRatesBelieveTheLaterTerm(t *testing.T) {
	before, now := healthy(t, begin), healthy(t, end)
	for _, c := range []*Cluster{before, now} {
		c.Nodes[0].Replicas[0].Term = 2
		c.Nodes[2].Replicas[0].LeaderReplicaID = 3
	}
	now.Nodes[0].Replicas[0].AppliedIndex += 20
	require.Equal(t, 10.0, EntryRates(before, now)[1][0])
}
