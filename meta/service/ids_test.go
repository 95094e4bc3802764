package service

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/meta/catalog"
)

func TestDoubledTableIsShownByItsRouteAndFoundByBothIDs(t *testing.T) {
	l := newLeader(t, 1)
	l.create("a", 1)
	l.create("b", 1)
	l.must(&catalog.DoublePartitions{Name: "a", Count: 2 * l.state.Table(1).PartitionCount})
	state := func() *catalog.State { return l.state }
	routed := l.config(l.state, l.state.Table(1), &admin.QueryCfgRequest{}).AppID
	require.EqualValues(t, 3, routed)

	list, err := l.listTables(l.ctx, &admin.ConfigurationListAppsRequest{})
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
		require.Equal(t, "a", tableByText(l.state, fmt.Sprint(id)).Name)
	}
}
