package service

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/meta/catalog"
)

func (l *leader) request(method, path, body string) *httptest.ResponseRecorder {
	h, w := obs.NewHTTP(obs.HTTPOptions{}), httptest.NewRecorder()
	l.RegisterHTTP(h)
	h.ServeHTTP(w, httptest.NewRequest(method, path, strings.NewReader(body)))
	return w
}

func TestPageOfATableHasARowForEachPartition(t *testing.T) {
	l := newLeader(t, 3)
	l.must(&catalog.CreateTable{Name: "a", Number: catalog.DrawNumber(), PartitionCount: 4, ReplicaCount: 2, Placement: [][]int64{{1, 2}, {2, 3}}})
	l.create("other", 2)
	l.silence(3)
	require.JSONEq(t, `{"general":{"app_name":"a","app_id":"1","partition_count":"4","max_replica_count":"2"}}`,
		l.request(http.MethodGet, "/meta/app?name=a", "").Body.String())
	page := fromJSON[struct{ Replicas, Nodes map[string]row }](t, l.request(http.MethodGet, "/meta/app?name=a&detail", "").Body.String())
	require.Len(t, page.Replicas, 4)
	require.Equal(t, row{"pidx": "2", "ballot": "2", "primary": address(1), "secondaries": "[" + address(2) + "]", "replica_count": "2/2"}, page.Replicas["2"])
	require.Equal(t, row{"pidx": "3", "ballot": "2", "primary": address(2), "secondaries": "[]", "replica_count": "1/2"}, page.Replicas["3"])
	require.Equal(t, "2", page.Nodes[address(2)]["replica_count"], "of this table alone")
}

func TestPost(t *testing.T) {
	const path, body = "/meta/app/usage_scenario", `{"app_name":"a","scenario":"bulk_load"}`
	l := newLeader(t, 1)
	l.create("a", 1)
	padded := strings.Repeat(" ", maxPost-len(body)) + body
	require.Equal(t, http.StatusMethodNotAllowed, l.request(http.MethodGet, path, body).Code)
	require.Equal(t, http.StatusBadRequest, l.request(http.MethodPost, path, " "+padded).Code)
	require.Contains(t, l.request(http.MethodPost, path, `{"app_name":"a","scenario":7}`).Body.String(), "ERR_INVALID_PARAMETERS")
	require.Empty(t, l.proposed)

	require.Contains(t, l.request(http.MethodPost, path, padded).Body.String(), "ERR_OK")
	require.JSONEq(t, `{"rocksdb.usage_scenario":"bulk_load"}`, l.request(http.MethodGet, "/meta/app_envs?name=a", "").Body.String())

	l.o.Group = undecided{l, context.DeadlineExceeded}
	require.Equal(t, http.StatusServiceUnavailable, l.request(http.MethodPost, path, body).Code)
	l.leads, l.elsewhere = false, 2
	require.Equal(t, http.StatusTemporaryRedirect, l.request(http.MethodPost, path, body).Code, "which keeps method and body")
}

func TestStatusOfTablesInTheWordsOfPegasus(t *testing.T) {
	l := newLeader(t, 1)
	for _, name := range []string{"AVAILABLE", "DROPPED", "RECALLING"} {
		l.create(name, 1)
	}
	l.stalled = true
	l.create("CREATING", 1)
	l.must(&catalog.DropTable{Name: "DROPPED"})
	l.must(&catalog.DropTable{Name: "RECALLING"})
	l.must(&catalog.RecallTable{TableID: 3})
	page := fromJSON[struct {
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
		l.o.Group = cutOff{l}
		require.Equal(t, http.StatusServiceUnavailable, l.request(http.MethodGet, "/meta/apps", "").Code)
		require.Equal(t, readTimeout, time.Since(began))
	})
}

// Tools know only partitions, so each shard counts for as many as it stores.
func TestHealthIsWeighedByPartitions(t *testing.T) {
	l := newLeader(t, 3)
	l.must(&catalog.CreateTable{
		Name: "a", Number: catalog.DrawNumber(), PartitionCount: 8, ReplicaCount: 2,
		Placement: [][]int64{{1, 2}, {1, 3}, {3, 1}}, FirstSlots: []uint32{0, 0xa000, 0xe000}, // 5, 2 and 1 partitions
	})
	l.create("healthy", 1)
	l.silence(3)

	page := fromJSON[struct {
		Health  map[string]row `json:"healthy_info"`
		Summary row
	}](t, l.request(http.MethodGet, "/meta/apps?detail", "").Body.String())
	require.Subset(t, page.Health["1"], row{"fully_healthy": "5", "unhealthy": "3", "read_unhealthy": "1", "write_unhealthy": "1"})
	require.Subset(t, page.Summary, row{"fully_healthy_app_count": "1", "unhealthy_app_count": "1"})
}
