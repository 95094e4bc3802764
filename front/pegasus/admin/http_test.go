package admin

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/dispatch"
	"github.com/arionkv/arion/test/metatest"
)

func (l *leader) request(method, path, body string) *httptest.ResponseRecorder {
	h, w := obs.NewHTTP(obs.HTTPOptions{}), httptest.NewRecorder()
	l.registerPages(h)
	h.ServeHTTP(w, httptest.NewRequest(method, path, strings.NewReader(body)))
	return w
}

func TestPageOfATableHasARowForEachPartition(t *testing.T) {
	l := newLeader(t, 3)
	l.Must(&catalog.CreateTable{Name: "a", Number: catalog.DrawNumber(), PartitionCount: 4, ReplicaCount: 2, Placement: [][]int64{{1, 2}, {2, 3}}})
	l.Create("other", 2)
	l.Silence(3)
	require.JSONEq(t, `{"general":{"app_name":"a","app_id":"1","partition_count":"4","max_replica_count":"2"}}`,
		l.request(http.MethodGet, "/meta/app?name=a", "").Body.String())
	page := metatest.FromJSON[struct{ Replicas, Nodes map[string]row }](t, l.request(http.MethodGet, "/meta/app?name=a&detail", "").Body.String())
	require.Len(t, page.Replicas, 4)
	require.Equal(t, row{"pidx": "2", "ballot": "2", "primary": metatest.Address(1), "secondaries": "[" + metatest.Address(2) + "]", "replica_count": "2/2"}, page.Replicas["2"])
	require.Equal(t, row{"pidx": "3", "ballot": "2", "primary": metatest.Address(2), "secondaries": "[]", "replica_count": "1/2"}, page.Replicas["3"])
	require.Equal(t, "2", page.Nodes[metatest.Address(2)]["replica_count"], "of this table alone")
}

func TestPost(t *testing.T) {
	const path, body = "/meta/app/usage_scenario", `{"app_name":"a","scenario":"bulk_load"}`
	l := newLeader(t, 1)
	l.Create("a", 1)
	padded := strings.Repeat(" ", maxPost-len(body)) + body
	require.Equal(t, http.StatusMethodNotAllowed, l.request(http.MethodGet, path, body).Code)
	require.Equal(t, http.StatusBadRequest, l.request(http.MethodPost, path, " "+padded).Code)
	require.Contains(t, l.request(http.MethodPost, path, `{"app_name":"a","scenario":7}`).Body.String(), "ERR_INVALID_PARAMETERS")
	require.Empty(t, l.Proposed)

	require.Contains(t, l.request(http.MethodPost, path, padded).Body.String(), "ERR_OK")
	require.JSONEq(t, `{"rocksdb.usage_scenario":"bulk_load"}`, l.request(http.MethodGet, "/meta/app_envs?name=a", "").Body.String())

	l.Group = metatest.Undecided{Fake: l.Fake, Why: context.DeadlineExceeded}
	require.Equal(t, http.StatusServiceUnavailable, l.request(http.MethodPost, path, body).Code)
	l.Leads, l.Elsewhere = false, 2
	require.Equal(t, http.StatusTemporaryRedirect, l.request(http.MethodPost, path, body).Code, "which keeps method and body")
}

func TestStatusOfTablesInTheWordsOfPegasus(t *testing.T) {
	l := newLeader(t, 1)
	for _, name := range []string{"AVAILABLE", "DROPPED", "RECALLING"} {
		l.Create(name, 1)
	}
	l.Stalled = true
	l.Create("CREATING", 1)
	l.Must(&catalog.DropTable{Name: "DROPPED"})
	l.Must(&catalog.DropTable{Name: "RECALLING"})
	l.Must(&catalog.RecallTable{TableID: 3})
	page := metatest.FromJSON[struct {
		General map[string]row `json:"general_info"`
		Healthy map[string]row `json:"healthy_info"`
	}](t, l.request(http.MethodGet, "/meta/apps?detail", "").Body.String())
	require.Len(t, page.General, 4)
	for _, r := range page.General {
		require.Equal(t, r["app_name"], r["status"])
	}
	require.Len(t, page.Healthy, 1, "only a table that should serve can be unhealthy")
}

// A leader without a quorum must not show its catalog, nor redirect the client to itself for ever.
func TestPageOfALeaderThatIsCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, began := newLeader(t, 0), time.Now()
		l.Group = metatest.CutOff{Fake: l.Fake}
		require.Equal(t, http.StatusServiceUnavailable, l.request(http.MethodGet, "/meta/apps", "").Code)
		require.Equal(t, dispatch.ReadTimeout, time.Since(began))
	})
}

// Tools know only partitions, so each shard counts for as many as it stores.
func TestHealthIsWeighedByPartitions(t *testing.T) {
	l := newLeader(t, 3)
	l.Must(&catalog.CreateTable{
		Name: "a", Number: catalog.DrawNumber(), PartitionCount: 8, ReplicaCount: 2,
		Placement: [][]int64{{1, 2}, {1, 3}, {3, 1}}, FirstSlots: []uint32{0, 0xa000, 0xe000}, // 5, 2 and 1 partitions
	})
	l.Create("healthy", 1)
	l.Silence(3)

	page := metatest.FromJSON[struct {
		Health  map[string]row `json:"healthy_info"`
		Summary row
	}](t, l.request(http.MethodGet, "/meta/apps?detail", "").Body.String())
	require.Subset(t, page.Health["1"], row{"fully_healthy": "5", "unhealthy": "3", "read_unhealthy": "1", "write_unhealthy": "1"})
	require.Subset(t, page.Summary, row{"fully_healthy_app_count": "1", "unhealthy_app_count": "1"})
}

func TestChangeOverHTTPHasAnActor(t *testing.T) {
	l, actors := newLeader(t, 1), make(chan string, 1)
	l.Create("a", 1)
	l.Group = attributing{l.Fake, actors}
	l.request(http.MethodPost, "/meta/app/start_compaction", `{"app_name":"a"}`)
	require.Len(t, actors, 1)
	require.Regexp(t, "@192.0.2.1$", <-actors) // the address that httptest gives its requests
}

// The first field of most requests is a string, too. It must not be taken for the actor.
func TestRequestThatIsForwardedWithoutAnActorHasNone(t *testing.T) {
	l, actors := newLeader(t, 1), make(chan string, 1)
	l.Create("a", 1)
	l.Group = attributing{l.Fake, actors}
	l.Client()(frame.RPCRenameApp+dispatch.Forwarded, &admin.ConfigurationRenameAppRequest{OldAppName: "a", NewAppName_: "b"}, &metatest.Nothing{})
	require.Len(t, actors, 1)
	require.Empty(t, <-actors)
}

func TestReplacedNodesAreNotCountedAsDead(t *testing.T) {
	require.Equal(t, "100", newLeader(t, 0).Commands.Call("meta.live_percentage", nil))
	l := newLeader(t, 4)
	l.Must(&catalog.RegisterNode{Node: catalog.Node{ID: 5, RPCAddress: metatest.Address(1)}})
	l.Silence(1, 2)
	require.Equal(t, "75", l.Commands.Call("meta.live_percentage", nil))
	require.Regexp(t, "^meta leader.*nodes=3 alive of 4", l.Says("server-stat"))
	page := metatest.FromJSON[struct{ Details map[string]row }](t, l.request(http.MethodGet, "/meta/nodes", "").Body.String())
	require.Equal(t, row{"address": metatest.Address(1), "status": "ALIVE"}, page.Details[metatest.Address(1)])

	l.Leads, l.Elsewhere = false, 2
	require.Regexp(t, "^meta follower, leader=10.0.1.2:9000.*nodes=4,", l.Says("server-stat"))
	require.Empty(t, l.Calls, "it is about this process")
}
