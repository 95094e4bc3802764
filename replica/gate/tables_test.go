package gate_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/inventory"
	"github.com/arionkv/arion/test/gatetest"
)

func TestFrontsSeeOnlyLiveTablesOfTheirModel(t *testing.T) {
	n := node(t, gatetest.Options{Shards: 2, Envs: map[string]string{"default_ttl": "60"}})
	seen := func(name string, m setting.Model) []bool {
		_, found := n.Inventory.Table([]byte(name), m)
		return []bool{found, len(n.Inventory.Held(m)) > 0, len(n.Inventory.Led(m)) > 0}
	}
	held := n.Inventory.Held(setting.ModelRecords)
	require.Len(t, held, 2)
	for i, half := range []key.Slots{{To: 0x8000}, {From: 0x8000, To: 0x10000}} {
		held[i].Group, held[i].Applied = 0, 0
		require.Equal(t, inventory.Held{Table: gatetest.Table, Name: "t", Slots: half, Leads: true, Copies: 3, DefaultTTL: 60}, held[i])
	}
	require.NotContains(t, seen("t", setting.ModelBins), true)

	n.Change(func(c *arion.TableConfig) { c.Name = "other" })
	require.False(t, seen("t", setting.ModelRecords)[0])
	require.NotContains(t, seen("other", setting.ModelRecords), false)
	require.ErrorIs(t, get("bob", "a").at(t, n).err, kv.ErrUnknown, "rights go by the name")
	require.NoError(t, get("eve", "a").at(t, n).err)

	n.Change(func(c *arion.TableConfig) { c.Dropped = true })
	require.NotContains(t, seen("other", setting.ModelRecords), true)
}

// Sessions of a partition that is left out would never expire.
func TestLedHasEveryPartitionOfAShard(t *testing.T) {
	n := node(t, gatetest.Options{Shards: 2})
	n.Change(func(c *arion.TableConfig) { c.PartitionCount = 8 })
	var partitions []int32
	for _, led := range n.Inventory.Led(setting.ModelRecords) {
		require.Positive(t, led.Term)
		partitions = append(partitions, led.Partition)
	}
	require.ElementsMatch(t, []int32{0, 1, 2, 3, 4, 5, 6, 7}, partitions)

	follower := gatetest.Start(t, gatetest.Options{Follows: true})
	require.Empty(t, follower.Inventory.Led(setting.ModelRecords))
	require.False(t, follower.Inventory.Held(setting.ModelRecords)[0].Leads)
}
