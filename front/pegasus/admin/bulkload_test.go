package admin

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/test/metatest"
)

func TestLoadsThatAreRefused(t *testing.T) {
	l := newLeader(t, 1)
	standby := *l.Create("t", 1)
	standby.Envs = map[string]string{setting.DenyClients: "standby*write"}
	_, err := l.OpenLoad(t.Context(), &standby, setting.BulkLoad{})
	require.Equal(t, fault.Disabled, fault.Of(err))
	r, err := handle(t.Context(), l, l.startBulkLoad, &admin.StartBulkLoadRequest{AppName: "t", IngestBehind: true})
	require.NoError(t, err)
	require.Equal(t, code.InconsistentState, r.Err.Code())
}

func TestOnlyTheLeaderDrivesLoadsAndOnlyThoseThatRun(t *testing.T) {
	for name, tc := range map[string]struct{ follower, paused, dropped, driven bool }{
		"running": {driven: true}, "on a follower": {follower: true}, "paused": {paused: true}, "dropped": {dropped: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			l, _ := withLoadFiles(t)
			l.PutLoad(setting.BulkLoad{ID: 1, State: setting.LoadStaging, Paused: tc.paused})
			if tc.dropped {
				l.Must(&catalog.DropTable{Name: "a"})
			}
			l.Leads = !tc.follower
			l.Go(l.DriveLoads)
			time.Sleep(time.Second)
			l.Close()
			require.Equal(t, tc.driven, len(l.Calls) > 0, name)
		})
	}
}

// A reason that did not fit into the setting would keep the load running for ever.
func TestLoadFailsHoweverLongTheReasonIs(t *testing.T) {
	l, _ := withLoadFiles(t)
	l.PutLoad(setting.BulkLoad{ID: 1, State: setting.LoadStaging})
	report := ops.ReplicaLoad{ID: 1, Group: l.Catalog.Shard(1, 0).Group, Replica: 2, Fatal: true, Error: strings.Repeat("<", catalog.MaxEnvValueLen)}
	l.Answer = func(_, _ string, _, result frame.Message) error {
		text, err := json.Marshal([]ops.ReplicaLoad{report})
		result.(*base.String).V = string(text)
		return err
	}
	l.DriveLoad(l.Context(), l.Catalog, l.Catalog.Table(1))
	require.Equal(t, setting.LoadFailed, l.load().State)
	require.Contains(t, l.load().Error, "nothing was loaded")
}

func TestCommandLoadsFilesOfAnyTableButTakesNoState(t *testing.T) {
	l, _ := withLoadFiles(t)
	l.PutFile(loadInfo, `{"app_id":77,"partition_count":64}`)
	l.Refuses(`bulk_load.start a {"url":"file:root/c/a","data_version":2}`, "data_version of 0 or 1")
	l.Says("bulk_load.start a " + setting.BulkLoad{URL: "file:root/c/a", State: setting.LoadIngesting, Paused: true}.String())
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
	l.Answer = func(_, _ string, _, result frame.Message) error {
		text, err := json.Marshal(reports)
		result.(*base.String).V = string(text)
		return err
	}
}

// An operator whose cancel was acknowledged counts on nothing being loaded.
func TestDriverDoesNotOverwriteACancel(t *testing.T) {
	l, _ := withLoadFiles(t)
	l.PutLoad(setting.BulkLoad{ID: 1, State: setting.LoadStaging})
	l.answerStaged(l.Catalog.Shard(1, 0).Group)
	l.BeforeNextProposal(func() { l.PutLoad(setting.BulkLoad{ID: 1, State: setting.LoadCancelled}) })

	l.DriveLoad(l.Context(), l.Catalog, l.Catalog.Table(1))
	require.Equal(t, setting.LoadCancelled, l.load().State)
}

// Loads of two tables that begin in the same millisecond have the same id.
func TestReportsOfAnotherTableDoNotMoveALoadOn(t *testing.T) {
	l, _ := withLoadFiles(t)
	l.PutLoad(setting.BulkLoad{ID: 1, State: setting.LoadStaging})
	l.answerStaged(l.Create("b", 1, 2).Shards[0].Group)

	l.DriveLoad(l.Context(), l.Catalog, l.Catalog.Table(1))
	require.Equal(t, setting.LoadStaging, l.load().State)
}

// The driver sleeps while there is nothing to do. A dead node would hold up each of its rounds.
func TestDriverWakesForANewLoadAndAsksOnlyLivingNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _ := withLoadFiles(t)
		l.Silence(2)
		l.Go(l.DriveLoads)
		synctest.Wait()

		l.PutLoad(setting.BulkLoad{ID: 1, State: setting.LoadStaging})
		time.Sleep(3*100*time.Millisecond + time.Millisecond)
		l.Close()
		require.Equal(t, slices.Repeat([]string{metatest.Address(1) + " " + frame.RPCCLICall}, 3), l.Calls)
	})
}

const loadInfo = "root/c/a/bulk_load_info"

// withLoadFiles has the table a, files that were made for it, and the request that loads them.
func withLoadFiles(t *testing.T) (*leader, *admin.StartBulkLoadRequest) {
	l := newLeader(t, 2)
	l.Create("a", 1, 2)
	l.PutFile(loadInfo, `{"app_id":1,"partition_count":4}`)
	return l, &admin.StartBulkLoadRequest{AppName: "a", ClusterName: "c", FileProviderType: localProvider, RemoteRootPath: "root"}
}

func (l *leader) load() setting.BulkLoad { return api.LoadOf(l.Catalog.Table(1)) }

func TestCodesOfStartBulkLoad(t *testing.T) {
	type request = admin.StartBulkLoadRequest
	info := func(text string) func(*leader, *request) {
		return func(l *leader, _ *request) { l.PutFile(loadInfo, text) }
	}
	for name, tc := range map[string]struct {
		spoil func(*leader, *request)
		want  code.Code
	}{
		"no such table":           {func(_ *leader, q *request) { q.AppName = "b" }, code.AppNotExist},
		"unknown provider":        {func(_ *leader, q *request) { q.FileProviderType = "hdfs" }, code.InvalidParameters},
		"outside backup.dir":      {func(_ *leader, q *request) { q.RemoteRootPath = "/etc" }, code.InvalidParameters},
		"outside the root":        {func(_ *leader, q *request) { q.ClusterName = "../root/c" }, code.ObjectNotFound},
		"no metadata":             {func(_ *leader, q *request) { q.ClusterName = "d" }, code.ObjectNotFound},
		"damaged metadata":        {info(`{"app_id"`), code.Corruption},
		"another table":           {info(`{"app_id":2,"partition_count":4}`), code.InconsistentState},
		"another partition count": {info(`{"app_id":1,"partition_count":8}`), code.InconsistentState},
		"one is running":          {func(l *leader, _ *request) { l.PutLoad(setting.BulkLoad{ID: 1, State: setting.LoadIngesting}) }, code.Busy},
		"another model":           {func(l *leader, _ *request) { l.setEnv("a", setting.ModelName, "bins") }, code.InvalidParameters},
	} {
		l, q := withLoadFiles(t)
		tc.spoil(l, q)
		before := l.load()
		require.Equal(t, tc.want, codeOf(handle(l.Context(), l, l.startBulkLoad, q)), name)
		require.Equal(t, before, l.load(), name)
	}
}

// All replicas must convert the files alike, whenever they get to it.
func TestLoadFixesTimeAndTTLAtItsStart(t *testing.T) {
	l, q := withLoadFiles(t)
	l.setEnv("a", "default_ttl", "60")
	require.Equal(t, code.OK, codeOf(handle(l.Context(), l, l.startBulkLoad, q)))
	l.setEnv("a", "default_ttl", "5")
	require.EqualValues(t, 60, l.load().DefaultTTL)
	require.EqualValues(t, l.Time.UnixMilli(), l.load().StartMS)
}

func TestIDsOfLoadsGrowWhateverTheClockSays(t *testing.T) {
	l, q := withLoadFiles(t)
	clearing, last := &admin.ClearBulkLoadStateRequest{AppName: "a"}, uint64(0)
	for range 3 {
		require.Equal(t, code.OK, codeOf(handle(l.Context(), l, l.startBulkLoad, q)))
		require.Greater(t, l.load().ID, last)
		last, l.Time = l.load().ID, l.Time.Add(-time.Hour)
		require.Equal(t, code.InvalidState, codeOf(handle(l.Context(), l, l.clearBulkLoad, clearing)))
		require.Equal(t, code.OK, codeOf(handle(l.Context(), l, l.controlBulkLoad, &admin.ControlBulkLoadRequest{AppName: "a", Type: admin.BulkLoadControlType_BLC_CANCEL})))
		require.Len(t, metatest.FromJSON[[]ops.TableLoad](t, l.Says("bulk_load.list")), 1)
		require.Equal(t, code.OK, codeOf(handle(l.Context(), l, l.clearBulkLoad, clearing)))
		require.Equal(t, "[]", l.Says("bulk_load.list"))
	}
}

// A plain cancel promises that nothing was loaded.
func TestOrderIsJudgedAgainWhenTheLoadHasJustMovedOn(t *testing.T) {
	for order, want := range map[admin.BulkLoadControlType]code.Code{
		admin.BulkLoadControlType_BLC_CANCEL: code.InvalidState, admin.BulkLoadControlType_BLC_PAUSE: code.OK,
	} {
		l, _ := withLoadFiles(t)
		l.PutLoad(setting.BulkLoad{ID: 1, State: setting.LoadStaging})
		l.BeforeNextProposal(func() { l.PutLoad(setting.BulkLoad{ID: 1, State: setting.LoadIngesting}) })
		require.Equal(t, want, codeOf(handle(l.Context(), l, l.controlBulkLoad, &admin.ControlBulkLoadRequest{AppName: "a", Type: order})))
		require.Equal(t, setting.BulkLoad{ID: 1, State: setting.LoadIngesting, Paused: want == code.OK}, l.load())
	}
}

func TestQueryBulkLoad(t *testing.T) {
	l, _ := withLoadFiles(t)
	for _, tc := range []struct {
		load     setting.BulkLoad
		status   admin.BulkLoadStatus
		running  bool
		progress int32
	}{
		{setting.BulkLoad{State: setting.LoadStaging}, admin.BulkLoadStatus_BLS_DOWNLOADING, true, 0},
		{setting.BulkLoad{State: setting.LoadStaging, Paused: true}, admin.BulkLoadStatus_BLS_PAUSED, true, 0},
		{setting.BulkLoad{State: setting.LoadIngesting}, admin.BulkLoadStatus_BLS_INGESTING, true, 100},
		{setting.BulkLoad{State: setting.LoadSucceeded}, admin.BulkLoadStatus_BLS_SUCCEED, false, 100},
		{setting.BulkLoad{State: setting.LoadFailed, Error: "bad file"}, admin.BulkLoadStatus_BLS_FAILED, false, 0},
		{setting.BulkLoad{State: setting.LoadCancelled}, admin.BulkLoadStatus_BLS_CANCELED, false, 0},
		{setting.BulkLoad{State: setting.LoadCleared}, admin.BulkLoadStatus_BLS_INVALID, false, 0},
	} {
		tc.load.ID = 1
		l.PutLoad(tc.load)
		r, err := handle(l.Context(), l, l.queryBulkLoad, &admin.QueryBulkLoadRequest{AppName: "a"})
		require.NoError(t, err)
		require.Equal(t, tc.load.Error == "", r.Err.Code() == code.OK)
		require.Contains(t, r.GetHintMsg(), tc.load.Error)
		require.Equal(t, slices.Repeat([]admin.BulkLoadStatus{tc.status}, 4), r.PartitionsStatus)
		require.Equal(t, tc.running, *r.IsBulkLoading, tc.status)
		require.Len(t, r.BulkLoadStates[3], 2)
		for _, replica := range r.BulkLoadStates[3] {
			require.Equal(t, tc.progress, replica.DownloadProgress, tc.status)
		}
	}
}
