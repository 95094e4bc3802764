package api_test

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/ops"
)

func TestLoadMovesOn(t *testing.T) {
	l := newLeader(t, 1)
	table := l.Create("t", 1)
	orders := 0
	after := func(r ops.ReplicaLoad) setting.BulkLoad {
		var reports []ops.ReplicaLoad
		for _, p := range table.Shards {
			r.Group, r.Replica, r.Slots, r.Leads = p.Group, p.Replicas[0].ID, p.Slots, true
			reports = append(reports, r)
		}
		l.Answer = func(_, _ string, arg, result frame.Message) error {
			if c, ok := arg.(*admin.Command); ok && c.Cmd == "replica.ingest" {
				orders++
			}
			text, err := json.Marshal(reports)
			result.(*base.String).V = string(text)
			return err
		}
		l.DriveLoad(t.Context(), l.Catalog, l.Catalog.Table(table.ID))
		return api.LoadOf(l.Catalog.Table(table.ID))
	}
	staged := ops.ReplicaLoad{ID: 2, Staged: ops.Staged{Plan: "p"}}
	require.NoError(t, api.SetLoad(l.Service, t.Context(), table, setting.BulkLoad{ID: 2, State: setting.LoadStaging}))
	require.Equal(t, setting.LoadStaging, after(ops.ReplicaLoad{ID: 1, Ingested: true}).State, "a former load")
	require.Equal(t, setting.LoadIngesting, after(staged).State)
	require.Equal(t, setting.LoadIngesting, after(ops.ReplicaLoad{ID: 2, Error: "away"}).State)
	require.Zero(t, orders, "only by the reports of the moment")
	after(staged)
	require.Equal(t, 1, orders)
	require.Equal(t, setting.LoadSucceeded, after(ops.ReplicaLoad{ID: 2, Ingested: true}).State)

	next := setting.BulkLoad{ID: 3, State: setting.LoadIngesting}
	require.Equal(t, fault.SettingChanged, fault.Of(api.SetLoad(l.Service, t.Context(), table, next)))
	require.NoError(t, api.SetLoad(l.Service, t.Context(), l.Catalog.Table(table.ID), next))
	require.Contains(t, after(ops.ReplicaLoad{ID: 3, Error: "gone", Fatal: true}).Error, "some shards may be loaded: gone")
}

func TestControlLoad(t *testing.T) {
	checking, loading := setting.BulkLoad{State: setting.LoadStaging}, setting.BulkLoad{State: setting.LoadIngesting}
	paused, cancelled := setting.BulkLoad{State: setting.LoadIngesting, Paused: true}, setting.BulkLoad{State: setting.LoadCancelled}
	for _, tc := range []struct {
		from, to setting.BulkLoad
		order    api.LoadOrder
		want     fault.Code
	}{
		{loading, paused, api.LoadPause, fault.OK},
		{paused, paused, api.LoadPause, fault.WrongState},
		{paused, loading, api.LoadResume, fault.OK},
		{loading, loading, api.LoadResume, fault.WrongState},
		{checking, cancelled, api.LoadCancel, fault.OK},
		{loading, loading, api.LoadCancel, fault.WrongState},
		{paused, cancelled, api.LoadForceCancel, fault.OK},
		{cancelled, cancelled, api.LoadResume, fault.NotRunning},
		{loading, loading, 9, fault.Invalid},
	} {
		got, err := api.Controlled(tc.from, tc.order)
		require.Equal(t, tc.want, fault.Of(err), "%+v", tc)
		require.Equal(t, tc.to, got, "%+v", tc)
	}
}

// A load reads folders with the rights of the servers, so the right to set envs must not start one.
func TestEnvsStartNoLoad(t *testing.T) {
	load := setting.BulkLoad{ID: 1, State: setting.LoadStaging}.String()
	l := newLeader(t, 1)
	id, err := l.CreateTable(l.Context(), l.Catalog, api.TableSpec{Name: "a", Partitions: 2, Replicas: 1, Settings: map[string]string{setting.BulkLoadName: load}})
	require.NoError(t, err)
	require.Empty(t, l.Catalog.Table(id).Envs)
	require.ErrorContains(t, api.CheckSettings(l.Catalog, l.Catalog.Table(id), []string{setting.BulkLoadName}, []string{load}), "bulk_load start")
}
