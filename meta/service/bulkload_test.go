package service

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
)

func TestLoadMovesOnWhenAllSlotsAreDone(t *testing.T) {
	l := newLeader(t, 1)
	table := l.create("t", 1)
	require.NoError(t, l.setLoad(t.Context(), table, setting.BulkLoad{ID: 2, State: setting.LoadChecking}))
	half := func(id uint64, state setting.LoadState, index int32) ops.ShardLoad {
		return ops.ShardLoad{Table: table.Number, ID: id, State: state, Slots: key.PartitionSlots(index, 2), Done: true}
	}
	after := func(reports ...ops.ShardLoad) setting.BulkLoad {
		l.answer = func(_, _ string, _, result frame.Message) error {
			text, err := json.Marshal(reports)
			result.(*base.String).V = string(text)
			return err
		}
		l.driveLoad(t.Context(), l.state, l.state.Table(table.ID))
		return loadOf(l.state.Table(table.ID))
	}
	const checking, loading = setting.LoadChecking, setting.LoadLoading
	require.Equal(t, checking, after(half(2, checking, 0), half(2, checking, 0)).State, "two leaders of one shard")
	require.Equal(t, checking, after(half(2, checking, 0), half(1, checking, 1)).State, "a former load")
	require.Equal(t, loading, after(half(2, checking, 1), half(2, checking, 0)).State)
	require.Equal(t, loading, after(half(2, loading, 0), half(2, checking, 1)).State, "a former state")
	held := half(2, loading, 1)
	held.Done, held.Error = false, "gone"
	require.Equal(t, loading, after(held).State)
	held.Fatal = true
	require.Equal(t, setting.BulkLoad{ID: 2, State: setting.LoadFailed, Error: "a part may be loaded: gone"}, after(held))
	require.Equal(t, code.VersionOutdated, code.Of(l.setLoad(t.Context(), table, setting.BulkLoad{ID: 3})))
}

func TestControlLoad(t *testing.T) {
	checking, loading := setting.BulkLoad{State: setting.LoadChecking}, setting.BulkLoad{State: setting.LoadLoading}
	paused, cancelled := setting.BulkLoad{State: setting.LoadLoading, Paused: true}, setting.BulkLoad{State: setting.LoadCancelled}
	for _, tc := range []struct {
		from, to setting.BulkLoad
		order    admin.BulkLoadControlType
		want     code.Code
	}{
		{loading, paused, admin.BulkLoadControlType_BLC_PAUSE, code.OK},
		{paused, paused, admin.BulkLoadControlType_BLC_PAUSE, code.InvalidState},
		{paused, loading, admin.BulkLoadControlType_BLC_RESTART, code.OK},
		{loading, loading, admin.BulkLoadControlType_BLC_RESTART, code.InvalidState},
		{checking, cancelled, admin.BulkLoadControlType_BLC_CANCEL, code.OK},
		{loading, loading, admin.BulkLoadControlType_BLC_CANCEL, code.InvalidState},
		{paused, cancelled, admin.BulkLoadControlType_BLC_FORCE_CANCEL, code.OK},
		{cancelled, cancelled, admin.BulkLoadControlType_BLC_RESTART, code.InactiveState},
		{loading, loading, 9, code.InvalidParameters},
	} {
		got, err := controlled(tc.from, tc.order)
		require.Equal(t, tc.want, code.Of(err), "%+v", tc)
		require.Equal(t, tc.to, got, "%+v", tc)
	}
}

// A load reads folders with the rights of the servers, so the right to set envs must not start one.
func TestEnvsStartNoLoad(t *testing.T) {
	load := setting.BulkLoad{ID: 1, State: setting.LoadChecking}.String()
	require.Contains(t, checkSet([]string{setting.BulkLoadName}, []string{load}), "bulk_load start")
	c, err := createCommand(&admin.ConfigurationCreateAppRequest{
		Options: &admin.CreateAppOptions{IsStateful: true, Envs: map[string]string{setting.BulkLoadName: load}},
	}, 1)
	require.NoError(t, err)
	require.Empty(t, c.Envs)
}
