package aerospike

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/inventory"
)

func TestClusterIsStableOnlyAsAsked(t *testing.T) {
	s, c := alone(t)
	require.Regexp(t, "^ERROR:7:.*1 replicas instead of 3", c.ask("cluster-stable:size=1"))
	s.Change(func(c *arion.TableConfig) { c.ReplicaCount = 1 })
	s.Await("stability", func() bool { return c.ask("cluster-stable:") == nodeName(s.self.NodeID) })
	for arguments, want := range map[string]string{
		"size=1;namespace=t;ignore-migrations=false": "^[0-9A-F]+$",
		"size=7":                        "^ERROR:7:",
		"size=7;ignore-migrations=true": "^ERROR:7:",
		"size=":                         "^ERROR:4:",
		"size=many":                     "^ERROR:4:",
		"sise=7":                        "^ERROR:4:",
		"ignore-migrations=yes":         "^ERROR:4:",
		"namespace=none":                "^ERROR:20:",
	} {
		assert.Regexp(t, want, c.ask("cluster-stable:"+arguments), arguments)
	}
}

func TestWhenReplicasAreComplete(t *testing.T) {
	replica := func(group int64, slots key.Slots, leads bool, applied uint64) inventory.Held {
		return inventory.Held{Table: 1, Copies: 2, Group: group, Slots: slots, Leads: leads, Applied: applied}
	}
	low, high := key.Slots{To: 16}, key.Slots{From: 16, To: key.SlotCount}
	check := func(goals map[int64]uint64, upper ...inventory.Held) error {
		return completeness(append(upper, replica(1, low, true, 5), replica(1, low, false, 5)), goals)
	}
	require.ErrorContains(t, check(map[int64]uint64{}), "no leader")
	require.ErrorContains(t, check(map[int64]uint64{}, replica(2, high, false, 9), replica(2, high, false, 9)), "no leader")
	require.ErrorContains(t, check(map[int64]uint64{}, replica(2, high, true, 9)), "1 replicas instead of 2")
	goals := map[int64]uint64{}
	require.ErrorIs(t, check(goals, replica(2, high, true, 9), replica(2, high, false, 8)), errBehind)
	require.NoError(t, check(goals, replica(2, high, true, 20), replica(2, high, false, 9)), "it has reached the first position")
}
