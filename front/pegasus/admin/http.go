package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/internal/listen"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/dispatch"
)

// registerPages registers the /meta/ HTTP paths. All values in the responses are strings, as in the Pegasus
// shell tables that these pages mirror.
func (s *front) registerPages(h *obs.HTTP) {
	h.Route("/meta/app", "describe a table: name=X; add &detail for its partitions", s.page(s.appPage))
	h.Route("/meta/apps", "list all tables; add ?detail for their health", s.page(s.appsPage))
	h.Route("/meta/nodes", "list replica servers; add ?detail for their replica counts", s.page(s.nodesPage))
	h.Route("/meta/cluster", "general information about the cluster", s.page(s.clusterPage))
	h.Route("/meta/app_envs", "settings of a table: name=X", s.page(s.envsPage))
	h.RouteChange("/meta/app/start_compaction", "POST: compact a table, {app_name, trigger_time, bottommost_level_compaction}", s.post(s.compactionPage))
	h.RouteChange("/meta/app/usage_scenario", "POST: set a table's usage scenario, {app_name, scenario}",
		s.post(s.scenarioPage))
}

// row is one row of a tabular response, keyed by column name.
type row map[string]string

// page returns an HTTP handler that runs the given function on the meta leader, after a read barrier. Followers
// redirect to the leader. The function returns a value to send as JSON, an HTTP status and an error message. If
// the message is not empty, it is sent instead of the value.
func (s *front) page(body func(state *catalog.State, r *http.Request) (any, int, string)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), dispatch.ReadTimeout)
		defer cancel()
		state, err := s.State(ctx)
		if err != nil {
			s.redirect(w, r)
			return
		}
		v, status, problem := body(state, r)
		if problem != "" {
			http.Error(w, problem, status)
			return
		}
		obs.WriteJSON(w, status, v)
	})
}

// redirect sends the client to the leader, whose RPC port also serves HTTP. Status 307 makes the
// client keep the method and body of a POST.
func (s *front) redirect(w http.ResponseWriter, r *http.Request) {
	leader, self := s.LeaderAddress()
	if leader == "" || self {
		http.Error(w, "the meta servers have no leader", http.StatusServiceUnavailable)
		return
	}
	http.Redirect(w, r, listen.Scheme(r)+"://"+leader+r.URL.RequestURI(), http.StatusTemporaryRedirect)
}

// namedTable returns the table that the name parameter specifies. If there is none, it returns an HTTP status
// and an error message.
func namedTable(state *catalog.State, r *http.Request) (*catalog.Table, int, string) {
	name := r.URL.Query().Get("name")
	if name == "" {
		return nil, http.StatusBadRequest, "the name parameter is missing"
	}
	t := state.TableNamed(name)
	if t == nil {
		return nil, http.StatusNotFound, fmt.Sprintf("table %q does not exist", name)
	}
	return t, http.StatusOK, ""
}

func (s *front) appPage(state *catalog.State, r *http.Request) (any, int, string) {
	t, status, problem := namedTable(state, r)
	if problem != "" {
		return nil, status, problem
	}
	out := map[string]any{"general": row{
		"app_name": t.Name, "app_id": text(t.Route().ID), "partition_count": text(t.PartitionCount), "max_replica_count": text(t.ReplicaCount),
	}}
	if r.URL.Query().Has("detail") {
		out["replicas"], out["nodes"] = s.partitionRows(state, t), s.nodeRows(state, []*catalog.Table{t})
	}
	return out, http.StatusOK, ""
}

// partitionRows returns the routing table of t as rows keyed by partition index. The rows for partitions of
// the same shard differ only in that index.
func (s *front) partitionRows(state *catalog.State, t *catalog.Table) map[string]row {
	out := map[string]row{}
	for i, index := range t.ByPartition() {
		shard := s.Shard(state, t, index)
		out[strconv.Itoa(i)] = row{
			"pidx": strconv.Itoa(i), "ballot": text(shard.Term), "primary": cmp.Or(shard.Leader, "-"), "secondaries": "[" + strings.Join(shard.Followers, ",") + "]",
			"replica_count": fmt.Sprintf("%d/%d", shard.Working, t.ReplicaCount),
		}
	}
	return out
}

// appsPage serves /meta/apps. Health is counted in partitions. Reads and writes both need a leader,
// so read_unhealthy and write_unhealthy are always equal.
func (s *front) appsPage(state *catalog.State, r *http.Request) (any, int, string) {
	general, health := map[string]row{}, map[string]row{}
	healthy := 0
	for _, t := range state.Tables() {
		id := text(t.Route().ID)
		general[id] = row{
			"app_id": id, "status": statusText(t.Status), "app_name": t.Name, "app_type": tableType,
			"partition_count": text(t.PartitionCount), "replica_count": text(t.ReplicaCount), "is_stateful": "true",
			"create_time": text(t.CreateUnixSec), "drop_time": text(t.DropUnixSec), "drop_expire": text(t.ExpireUnixSec),
			"envs_count": strconv.Itoa(len(t.Envs)),
		}
		if t.Status == catalog.StatusAvailable {
			h := s.Health(t, true)
			health[id] = row{"app_id": id, "app_name": t.Name, "partition_count": text(t.PartitionCount),
				"fully_healthy": strconv.Itoa(h.Full), "unhealthy": strconv.Itoa(h.Partial + h.Dead),
				"write_unhealthy": strconv.Itoa(h.Dead), "read_unhealthy": strconv.Itoa(h.Dead)}
			if h.Partial+h.Dead == 0 {
				healthy++
			}
		}
	}
	out := map[string]any{"general_info": general, "summary": row{"total_app_count": strconv.Itoa(len(general))}}
	if r.URL.Query().Has("detail") {
		out["healthy_info"] = health
		out["summary"] = row{"total_app_count": strconv.Itoa(len(general)), "fully_healthy_app_count": strconv.Itoa(healthy),
			"unhealthy_app_count": strconv.Itoa(len(health) - healthy)}
	}
	return out, http.StatusOK, ""
}

// statusText returns the protocol's name for a table status without the AS_ prefix, such as AVAILABLE.
func statusText(s catalog.Status) string {
	return strings.TrimPrefix(admin.AppStatus(s).String(), "AS_")
}

func (s *front) nodesPage(state *catalog.State, r *http.Request) (any, int, string) {
	alive, all := s.CountServers(state)
	rows := s.nodeRows(state, state.Tables())
	if !r.URL.Query().Has("detail") {
		for _, v := range rows {
			delete(v, "replica_count")
			delete(v, "primary_count")
			delete(v, "secondary_count")
		}
	}
	return map[string]any{"details": rows, "summary": row{"total_node_count": strconv.Itoa(all),
		"alive_node_count": strconv.Itoa(alive), "unalive_node_count": strconv.Itoa(all - alive)}}, http.StatusOK, ""
}

// nodeRows describes every replica server, keyed by address. The replica counts are per shard, not per
// partition, and cover only the given tables.
func (s *front) nodeRows(state *catalog.State, tables []*catalog.Table) map[string]row {
	leads, held := s.Carried(tables)
	out := map[string]row{}
	for _, n := range s.Servers(state) {
		out[n.RPCAddress] = row{"address": n.RPCAddress, "status": map[bool]string{false: "UNALIVE", true: "ALIVE"}[n.Alive], "replica_count": strconv.Itoa(held[n.ID]),
			"primary_count": strconv.Itoa(leads[n.ID]), "secondary_count": strconv.Itoa(held[n.ID] - leads[n.ID])}
	}
	return out
}

func (s *front) clusterPage(state *catalog.State, _ *http.Request) (any, int, string) {
	out := row{}
	for _, kv := range s.clusterFacts(state) {
		out[kv[0]] = kv[1]
	}
	return out, http.StatusOK, ""
}

func (s *front) envsPage(state *catalog.State, r *http.Request) (any, int, string) {
	t, status, problem := namedTable(state, r)
	if problem != "" {
		return nil, status, problem
	}
	return t.Envs, http.StatusOK, ""
}

func text[T int32 | int64](v T) string { return strconv.FormatInt(int64(v), 10) }
