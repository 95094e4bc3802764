package inventory_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
)

// Clients wait until every node calls an index ready, and then expect queries to work.
func TestIndexIsReadyWhenAllLedShardsHaveBuiltIt(t *testing.T) {
	index, err := setting.IndexText{Name: "by_n", Bin: "n", Type: "numeric"}.Parse()
	require.NoError(t, err)
	o := gatetest.Options{Shards: 2, Envs: map[string]string{setting.ModelName: "bins"}}
	leader := node(t, o)
	o.Follows = true
	follower := gatetest.Start(t, o)
	require.Empty(t, leader.Inventory.Indexes(gatetest.Table))
	require.False(t, leader.Inventory.Indexed(gatetest.Table, index.ID()))
	require.True(t, follower.Inventory.Indexed(gatetest.Table, index.ID()), "it leads nothing that could be waited for")
	require.True(t, leader.Inventory.Indexed(gatetest.Table+1, index.ID()), "nor do the shards of other tables count")

	leader.Set(setting.IndexesName, setting.IndexesText([]setting.Index{index}))
	leader.Await("the index", func() bool {
		leader.Host.Poke()
		return leader.Inventory.Indexed(gatetest.Table, index.ID())
	})
	for partition := range int32(2) {
		r, _ := leader.Host.Partition(gatetest.Table, partition)
		require.True(t, r.Indexes().Find(index.ID()).Ready)
	}
	require.Equal(t, []setting.Index{index}, leader.Inventory.Indexes(gatetest.Table))
	require.Nil(t, leader.Inventory.Indexes(gatetest.Table+1))
}

func node(t *testing.T, o gatetest.Options) *gatetest.Node {
	t.Parallel()
	o.Rules = gatetest.Users
	return gatetest.Start(t, o)
}
