package admin

import (
	"cmp"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
)

func TestDoubledTableIsShownByItsRouteAndFoundByBothIDs(t *testing.T) {
	l := newLeader(t, 1)
	l.Create("a", 1)
	l.Create("b", 1)
	l.Must(&catalog.DoublePartitions{Name: "a", Count: 2 * l.Catalog.Table(1).PartitionCount})
	state := func() *catalog.State { return l.Catalog }
	routed := l.config(l.Catalog, l.Catalog.Table(1), &admin.QueryCfgRequest{}).AppID
	require.EqualValues(t, 3, routed)

	list, err := handle(l.Context(), l, l.listTables, &admin.ConfigurationListAppsRequest{})
	require.NoError(t, err)
	showRouteIDs(state, list)
	require.Equal(t, []int32{routed, 2}, []int32{list.Infos[0].AppID, list.Infos[1].AppID})

	policy := &admin.ConfigurationAddBackupPolicyRequest{AppIds: []int32{1, 2, routed, 99}}
	takeOwnIDs(state, policy)
	require.Equal(t, []int32{1, 2, 1, 99}, policy.AppIds)
	for _, id := range []int32{1, routed} {
		recall := &admin.ConfigurationRecallAppRequest{AppID: id}
		takeOwnIDs(state, recall)
		require.EqualValues(t, 1, recall.AppID)
		require.Equal(t, "a", found(api.FindTable(l.Catalog, fmt.Sprint(id))).Name)
	}
}

func found(t *catalog.Table, _ error) *catalog.Table { return cmp.Or(t, &catalog.Table{}) }
