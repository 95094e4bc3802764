package admin

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/test/metatest"
)

// The pages say how the tables are; on another server they lead to the one that knows.
func TestPages(t *testing.T) {
	l := newLeader(t, 3)
	l.Create("a", 1, 2)
	l.Create("b", 3)
	l.Time = l.Time.Add(time.Minute)
	l.Report(2, 3)
	get := func(path string) *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		pages := map[string]http.Handler{"/meta/app": l.page(l.appPage), "/meta/apps": l.page(l.appsPage), "/meta/nodes": l.page(l.nodesPage), "/meta/app_envs": l.page(l.envsPage)}
		r := httptest.NewRequest(http.MethodGet, path, nil)
		pages[r.URL.Path].ServeHTTP(w, r)
		return w
	}
	var apps struct {
		Healthy map[string]row `json:"healthy_info"`
		Summary row            `json:"summary"`
	}
	require.NoError(t, json.Unmarshal(get("/meta/apps?detail").Body.Bytes(), &apps))
	require.Equal(t, row{"total_app_count": "2", "fully_healthy_app_count": "0", "unhealthy_app_count": "2"}, apps.Summary)
	require.Equal(t, "4", apps.Healthy["1"]["unhealthy"])
	require.Equal(t, "0", apps.Healthy["1"]["write_unhealthy"], "it has a leader")
	require.Equal(t, "4", apps.Healthy["2"]["write_unhealthy"])

	var nodes struct {
		Details map[string]row `json:"details"`
		Summary row            `json:"summary"`
	}
	require.NoError(t, json.Unmarshal(get("/meta/nodes?detail").Body.Bytes(), &nodes))
	require.Equal(t, row{"total_node_count": "3", "alive_node_count": "1", "unalive_node_count": "2"}, nodes.Summary)
	require.Equal(t, row{"address": metatest.Address(1), "status": "ALIVE", "replica_count": "1", "primary_count": "1", "secondary_count": "0"}, nodes.Details[metatest.Address(1)])

	require.Equal(t, http.StatusBadRequest, get("/meta/app").Code)
	require.Equal(t, http.StatusNotFound, get("/meta/app_envs?name=x").Code)

	l.Leads, l.Elsewhere = false, 2
	w := get("/meta/app?name=a&detail")
	require.Equal(t, http.StatusTemporaryRedirect, w.Code)
	require.Equal(t, "http://10.0.1.2:9000/meta/app?name=a&detail", w.Header().Get("Location"))
	l.Elsewhere = 0
	require.Equal(t, http.StatusServiceUnavailable, get("/meta/nodes").Code)
}

// Who may do something with a table is asked of all names that the request touches.
func TestTablesOf(t *testing.T) {
	l := newLeader(t, 1)
	id := l.Create("a", 1).ID
	for _, tc := range []struct {
		q    any
		want []string
	}{
		{&admin.ConfigurationDropAppRequest{AppName: "x"}, []string{"x"}},
		{&admin.ConfigurationRenameAppRequest{OldAppName: "x", NewAppName_: "y"}, []string{"x", "y"}},
		{&admin.ConfigurationRecallAppRequest{AppID: id}, []string{"a"}},
		{&admin.ConfigurationRecallAppRequest{AppID: id, NewAppName_: "y"}, []string{"a", "y"}},
		{&admin.ConfigurationRecallAppRequest{AppID: 99, NewAppName_: "y"}, []string{""}},
		{&admin.ConfigurationListNodesRequest{}, []string{""}},
	} {
		require.Equal(t, tc.want, tablesOf(l.Catalog, tc.q), "%T", tc.q)
	}
}

// The answer to a change of the level is the former one; drains say that they wait for another.
func TestLevel(t *testing.T) {
	l := newLeader(t, 1)
	set := func(level admin.MetaFunctionLevel) *admin.ConfigurationMetaControlResponse {
		r, err := handle(t.Context(), l, l.controlMeta, &admin.ConfigurationMetaControlRequest{Level: level})
		require.NoError(t, err)
		return r
	}
	before := set(admin.MetaFunctionLevel_fl_invalid).OldLevel // a question
	r := set(admin.MetaFunctionLevel_fl_freezed)
	require.Equal(t, code.OK, r.Err.Code())
	require.Equal(t, before, r.OldLevel)
	require.Equal(t, admin.MetaFunctionLevel_fl_freezed, set(admin.MetaFunctionLevel_fl_invalid).OldLevel)
	require.NotEqual(t, code.OK, set(admin.MetaFunctionLevel_fl_freezed+1<<8).Err.Code(), "no number is cut to one that is allowed")

	text, err := l.Run("node.drain", metatest.Address(1))
	require.NoError(t, err)
	require.Contains(t, text, "nothing will move until it is set to steady")
}
