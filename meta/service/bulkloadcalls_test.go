package service

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
)

const loadInfo = "root/c/a/bulk_load_info"

// withLoadFiles has the table a, files that were made for it, and the request that loads them.
func withLoadFiles(t *testing.T) (*leader, *admin.StartBulkLoadRequest) {
	l := newLeader(t, 2)
	l.create("a", 1, 2)
	l.putFile(loadInfo, `{"app_id":1,"partition_count":4}`)
	return l, &admin.StartBulkLoadRequest{AppName: "a", ClusterName: "c", FileProviderType: localProvider, RemoteRootPath: "root"}
}

func (l *leader) load() setting.BulkLoad { return loadOf(l.state.Table(1)) }

func (l *leader) putLoad(load setting.BulkLoad) {
	require.NoError(l.t, l.setLoad(l.ctx, l.state.Table(1), load))
}

func TestCodesOfStartBulkLoad(t *testing.T) {
	type request = admin.StartBulkLoadRequest
	info := func(text string) func(*leader, *request) {
		return func(l *leader, _ *request) { l.putFile(loadInfo, text) }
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
		"one is running":          {func(l *leader, _ *request) { l.putLoad(setting.BulkLoad{ID: 1, State: setting.LoadIngesting}) }, code.Busy},
		"another model":           {func(l *leader, _ *request) { l.setEnv("a", setting.ModelName, "bins") }, code.InvalidParameters},
	} {
		l, q := withLoadFiles(t)
		tc.spoil(l, q)
		before := l.load()
		require.Equal(t, tc.want, codeOf(l.startBulkLoad(l.ctx, q)), name)
		require.Equal(t, before, l.load(), name)
	}
}

// All replicas must convert the files alike, whenever they get to it.
func TestLoadFixesTimeAndTTLAtItsStart(t *testing.T) {
	l, q := withLoadFiles(t)
	l.setEnv("a", "default_ttl", "60")
	require.Equal(t, code.OK, codeOf(l.startBulkLoad(l.ctx, q)))
	l.setEnv("a", "default_ttl", "5")
	require.EqualValues(t, 60, l.load().DefaultTTL)
	require.EqualValues(t, l.now.UnixMilli(), l.load().StartMS)
}

func TestIDsOfLoadsGrowWhateverTheClockSays(t *testing.T) {
	l, q := withLoadFiles(t)
	clearing, last := &admin.ClearBulkLoadStateRequest{AppName: "a"}, uint64(0)
	for range 3 {
		require.Equal(t, code.OK, codeOf(l.startBulkLoad(l.ctx, q)))
		require.Greater(t, l.load().ID, last)
		last, l.now = l.load().ID, l.now.Add(-time.Hour)
		require.Equal(t, code.InvalidState, codeOf(l.clearBulkLoad(l.ctx, clearing)))
		require.Equal(t, code.OK, codeOf(l.controlBulkLoad(l.ctx, &admin.ControlBulkLoadRequest{AppName: "a", Type: admin.BulkLoadControlType_BLC_CANCEL})))
		require.Len(t, fromJSON[[]ops.TableLoad](t, l.says("bulk_load.list")), 1)
		require.Equal(t, code.OK, codeOf(l.clearBulkLoad(l.ctx, clearing)))
		require.Equal(t, "[]", l.says("bulk_load.list"))
	}
}

// A plain cancel promises that nothing was loaded.
func TestOrderIsJudgedAgainWhenTheLoadHasJustMovedOn(t *testing.T) {
	for order, want := range map[admin.BulkLoadControlType]code.Code{
		admin.BulkLoadControlType_BLC_CANCEL: code.InvalidState, admin.BulkLoadControlType_BLC_PAUSE: code.OK,
	} {
		l, _ := withLoadFiles(t)
		l.putLoad(setting.BulkLoad{ID: 1, State: setting.LoadStaging})
		l.beforeNextProposal(func() { l.putLoad(setting.BulkLoad{ID: 1, State: setting.LoadIngesting}) })
		require.Equal(t, want, codeOf(l.controlBulkLoad(l.ctx, &admin.ControlBulkLoadRequest{AppName: "a", Type: order})))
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
		l.putLoad(tc.load)
		r, err := l.queryBulkLoad(l.ctx, &admin.QueryBulkLoadRequest{AppName: "a"})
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
