package placement

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// The model narrows the candidates down, one documented rule after the other.
func TestTargetAgainstItsRules(t *testing.T) {
	least := func(all []Node, by func(Node) int) []Node {
		lowest := by(slices.MinFunc(all, func(a, b Node) int { return by(a) - by(b) }))
		return slices.DeleteFunc(slices.Clone(all), func(n Node) bool { return by(n) > lowest })
	}
	r := rand.New(rand.NewPCG(1, 1))
	for range 1000 {
		var all []Node
		for _, i := range r.Perm(7) {
			all = append(all, Node{ID: int64(i + 1), Zone: []string{"", "a", "a", "b", "c"}[r.IntN(5)], Replicas: r.IntN(3), Busy: r.IntN(3) == 0})
		}
		holders, inZone := all[:r.IntN(5)], map[string]int{}
		for _, n := range holders {
			inZone[n.Zone]++
		}
		delete(inZone, "")
		left := slices.DeleteFunc(least(all[len(holders):], func(n Node) int { return inZone[n.Zone] }), func(n Node) bool { return n.Busy })
		got, ok := Target(slices.Values(all), holders)
		require.Equal(t, len(left) > 0, ok, "%v of %v", holders, all)
		if ok {
			left = least(left, func(n Node) int { return n.Replicas })
			require.Equal(t, least(left, func(n Node) int { return int(n.ID) })[0], got)
		}
	}
}
