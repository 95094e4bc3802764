package catalog

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion/fault"
)

// Raft tells groups apart by their numbers alone. Those of two tables must not meet, however many
// shards they have, nor be that of the catalog's own group.
func TestGroupsOfATableStayWithinItsNumber(t *testing.T) {
	for range 100 {
		n := DrawNumber()
		require.True(t, validNumber(n), "%x", n)
		require.Greater(t, groupOf(n, 0), int64(math.MaxUint32))
		require.Equal(t, n+MaxShards-1, groupOf(n, MaxShards-1))
	}
}

func TestNumberThatWasNotDrawnMakesNoGroup(t *testing.T) {
	s := after(t, withNodes(t, 1), tableOn("t", []int64{1}))
	for name, n := range map[string]int64{
		"none":            0,
		"small":           MaxShards,
		"negative":        -MaxShards,
		"that of a group": groupOf(DrawNumber(), 1),
	} {
		t.Run(name, func(t *testing.T) {
			create := tableOn("u", []int64{1})
			create.Number = n
			refused(t, s, create, fault.Invalid)
			refused(t, s, &ReformShard{TableID: 1, ReplicaID: 1, Number: n}, fault.Invalid)
		})
	}
}
