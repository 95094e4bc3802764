package service

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/ops"
)

func TestLoadMovesOn(t *testing.T) {
	l := newLeader(t, 1)
	table := l.create("t", 1)
	orders := 0
	after := func(r ops.ReplicaLoad) setting.BulkLoad {
		var reports []ops.ReplicaLoad
		for _, p := range table.Shards {
			r.Group, r.Replica, r.Slots, r.Leads = p.Group, p.Replicas[0].ID, p.Slots, true
			reports = append(reports, r)
		}
		l.answer = func(_, _ string, arg, result frame.Message) error {
			if c, ok := arg.(*admin.Command); ok && c.Cmd == "replica.ingest" {
				orders++
			}
			text, err := json.Marshal(reports)
			result.(*base.String).V = string(text)
			return err
		}
		l.driveLoad(t.Context(), l.state, l.state.Table(table.ID))
		return loadOf(l.state.Table(table.ID))
	}
	staged := ops.ReplicaLoad{ID: 2, Staged: ops.Staged{Plan: "p"}}
	require.NoError(t, l.setLoad(t.Context(), table, setting.BulkLoad{ID: 2, State: setting.LoadStaging}))
	require.Equal(t, setting.LoadStaging, after(ops.ReplicaLoad{ID: 1, Ingested: true}).State, "a former load")
	require.Equal(t, setting.LoadIngesting, after(staged).State)
	require.Equal(t, setting.LoadIngesting, after(ops.ReplicaLoad{ID: 2, Error: "away"}).State)
	require.Zero(t, orders, "only by the reports of the moment")
	after(staged)
	require.Equal(t, 1, orders)
	require.Equal(t, setting.LoadSucceeded, after(ops.ReplicaLoad{ID: 2, Ingested: true}).State)

	next := setting.BulkLoad{ID: 3, State: setting.LoadIngesting}
	require.Equal(t, code.VersionOutdated, code.Of(l.setLoad(t.Context(), table, next)))
	require.NoError(t, l.setLoad(t.Context(), l.state.Table(table.ID), next))
	require.Contains(t, after(ops.ReplicaLoad{ID: 3, Error: "gone", Fatal: true}).Error, "some shards may be loaded: gone")
}

func TestLoadsThatAreRefused(t *testing.T) {
	l := newLeader(t, 1)
	standby := *l.create("t", 1)
	standby.Envs = map[string]string{setting.DenyClients: "standby*write"}
	_, err := l.openLoad(t.Context(), &standby, setting.BulkLoad{})
	require.Equal(t, code.OperationDisabled, code.Of(err))
	r, err := l.startBulkLoad(t.Context(), &admin.StartBulkLoadRequest{AppName: "t", IngestBehind: true})
	require.NoError(t, err)
	require.Equal(t, code.InconsistentState, r.Err.Code())
}

func TestControlLoad(t *testing.T) {
	checking, loading := setting.BulkLoad{State: setting.LoadStaging}, setting.BulkLoad{State: setting.LoadIngesting}
	paused, cancelled := setting.BulkLoad{State: setting.LoadIngesting, Paused: true}, setting.BulkLoad{State: setting.LoadCancelled}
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
	load := setting.BulkLoad{ID: 1, State: setting.LoadStaging}.String()
	require.Contains(t, checkSet([]string{setting.BulkLoadName}, []string{load}), "bulk_load start")
	c, err := createCommand(&admin.ConfigurationCreateAppRequest{
		Options: &admin.CreateAppOptions{IsStateful: true, Envs: map[string]string{setting.BulkLoadName: load}},
	}, 1)
	require.NoError(t, err)
	require.Empty(t, c.Envs)
}

func TestOnlyTheLeaderDrivesLoadsAndOnlyThoseThatRun(t *testing.T) {
	for name, tc := range map[string]struct{ follower, paused, dropped, driven bool }{
		"running": {driven: true}, "on a follower": {follower: true}, "paused": {paused: true}, "dropped": {dropped: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			l, _ := withLoadFiles(t)
			l.putLoad(setting.BulkLoad{ID: 1, State: setting.LoadStaging, Paused: tc.paused})
			if tc.dropped {
				l.must(&catalog.DropTable{Name: "a"})
			}
			l.leads = !tc.follower
			l.DriveBulkLoads()
			time.Sleep(time.Second)
			l.Close()
			require.Equal(t, tc.driven, len(l.calls) > 0, name)
		})
	}
}

// A reason that did not fit into the setting would keep the load running for ever.
func TestLoadFailsHoweverLongTheReasonIs(t *testing.T) {
	l, _ := withLoadFiles(t)
	l.putLoad(setting.BulkLoad{ID: 1, State: setting.LoadStaging})
	report := ops.ReplicaLoad{ID: 1, Group: l.state.Shard(1, 0).Group, Replica: 2, Fatal: true, Error: strings.Repeat("<", catalog.MaxEnvValueLen)}
	l.answer = func(_, _ string, _, result frame.Message) (err error) {
		result.(*base.String).V, err = asJSON([]ops.ReplicaLoad{report})
		return err
	}
	l.driveLoad(l.ctx, l.state, l.state.Table(1))
	require.Equal(t, setting.LoadFailed, l.load().State)
	require.Contains(t, l.load().Error, "nothing was loaded")
}

func TestCommandLoadsFilesOfAnyTableButTakesNoState(t *testing.T) {
	l, _ := withLoadFiles(t)
	l.putFile(loadInfo, `{"app_id":77,"partition_count":64}`)
	l.refuses(`bulk_load.start a {"url":"file:root/c/a","data_version":2}`, "data_version of 0 or 1")
	l.says("bulk_load.start a " + setting.BulkLoad{URL: "file:root/c/a", State: setting.LoadIngesting, Paused: true}.String())
	require.Equal(t, setting.LoadStaging, l.load().State)
	require.False(t, l.load().Paused)
}

// answerStaged has the two replicas of withLoadFiles report that they are ready to ingest load 1,
// as members of this raft group.
func (l *leader) answerStaged(group int64) {
	var reports []ops.ReplicaLoad
	for id := int64(1); id <= 2; id++ {
		r := ops.ReplicaLoad{ID: 1, Group: group, Replica: id, Leads: id == 1, Staged: ops.Staged{Plan: "p"}}
		r.Slots = key.AllSlots
		reports = append(reports, r)
	}
	l.answer = func(_, _ string, _, result frame.Message) (err error) {
		result.(*base.String).V, err = asJSON(reports)
		return err
	}
}

// An operator whose cancel was acknowledged counts on nothing being loaded.
func TestDriverDoesNotOverwriteACancel(t *testing.T) {
	l, _ := withLoadFiles(t)
	l.putLoad(setting.BulkLoad{ID: 1, State: setting.LoadStaging})
	l.answerStaged(l.state.Shard(1, 0).Group)
	l.beforeNextProposal(func() { l.putLoad(setting.BulkLoad{ID: 1, State: setting.LoadCancelled}) })

	l.driveLoad(l.ctx, l.state, l.state.Table(1))
	require.Equal(t, setting.LoadCancelled, l.load().State)
}

// Loads of two tables that begin in the same millisecond have the same id.
func TestReportsOfAnotherTableDoNotMoveALoadOn(t *testing.T) {
	l, _ := withLoadFiles(t)
	l.putLoad(setting.BulkLoad{ID: 1, State: setting.LoadStaging})
	l.answerStaged(l.create("b", 1, 2).Shards[0].Group)

	l.driveLoad(l.ctx, l.state, l.state.Table(1))
	require.Equal(t, setting.LoadStaging, l.load().State)
}

// The driver sleeps while there is nothing to do. A dead node would hold up each of its rounds.
func TestDriverWakesForANewLoadAndAsksOnlyLivingNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _ := withLoadFiles(t)
		l.silence(2)
		l.DriveBulkLoads()
		synctest.Wait()

		l.putLoad(setting.BulkLoad{ID: 1, State: setting.LoadStaging})
		time.Sleep(3*loadPoll + time.Millisecond)
		l.Close()
		require.Equal(t, slices.Repeat([]string{address(1) + " " + remoteCommand}, 3), l.calls)
	})
}
