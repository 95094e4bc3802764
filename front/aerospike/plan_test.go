package aerospike

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/key"
)

func TestPlanCoversEachPartitionOnce(t *testing.T) {
	two := func(end, begin uint32) plan {
		return plan{{Peer{NodeID: 1}, []key.Slots{{From: begin, To: key.SlotCount}}}, {Peer{NodeID: 2}, []key.Slots{{To: end}}}}
	}
	require.False(t, two(16, 32).complete(), "a shard without a leader")
	require.False(t, two(32, 16).complete(), "one with two")
	p := two(17, 17)
	require.True(t, p.complete())
	require.Equal(t, []byte{0, 0, 1, 0}, p.partitionsOf(2))
	require.Len(t, p.partitionsOf(1), 2*(aerospike.Partitions-2))
	require.Empty(t, p.partitionsOf(3))
}

func TestFirstPlanIsKept(t *testing.T) {
	p := plans{texts: map[planID]string{}}
	require.Empty(t, p.keep(planID{}, ""))
	require.Equal(t, "a", p.keep(planID{}, "a"))
	require.Equal(t, "a", p.keep(planID{}, "b"))
	for i := range uint64(maxPlans) {
		p.keep(planID{"n", i}, "c")
	}
	require.Len(t, p.texts, maxPlans)
}
