package ops

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
)

// Replicas report in any order, and any number of them may claim to lead. The model looks at all
// reports of a shard at once.
func TestSizesAgainstAModel(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 3))
	for round := range 200 {
		var nodes []*Node
		var want Total
		for shard := range int32(3) {
			var leader *arion.ReplicaReport
			var applied []int64
			for term := range random.Int64N(4) { // ascending, so the last claim is the true one
				r := &arion.ReplicaReport{TableID: 1, Shard: shard, Term: term, ReplicaID: 1}
				r.AppliedIndex, r.SizeBytes = random.Int64N(9), random.Int64N(100)
				if random.IntN(2) == 0 {
					r.LeaderReplicaID, leader = 1, r
				}
				ofAnotherTable := &arion.ReplicaReport{TableID: 2, Shard: shard, SizeBytes: 1e6}
				nodes = append(nodes, &Node{Server: Server{Addr: "n"}, Replicas: []*arion.ReplicaReport{ofAnotherTable, r}})
				applied = append(applied, r.AppliedIndex)
				want.Replicas++
				want.AllBytes += r.SizeBytes
			}
			if leader != nil {
				want.Led++
				want.Bytes += leader.SizeBytes
				want.Lag = max(want.Lag, leader.AppliedIndex-slices.Min(applied))
			}
		}
		random.Shuffle(len(nodes), func(i, k int) { nodes[i], nodes[k] = nodes[k], nodes[i] })
		require.Equal(t, want, Sizes(nodes)[1].Total(), "round %d", round)
	}
}
