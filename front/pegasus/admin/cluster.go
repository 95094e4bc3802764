package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"strings"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/meta/catalog"
)

// listNodes lists the replica servers that have the requested status, live servers first. NS_INVALID selects
// all servers.
func (s *front) listNodes(_ context.Context, state *catalog.State, q *admin.ConfigurationListNodesRequest, r *admin.ConfigurationListNodesResponse) error {
	servers := s.Servers(state)
	for _, want := range []admin.NodeStatus{admin.NodeStatus_NS_ALIVE, admin.NodeStatus_NS_UNALIVE} {
		for _, n := range servers {
			if (q.Status == admin.NodeStatus_NS_INVALID || q.Status == want) && n.Alive == (want == admin.NodeStatus_NS_ALIVE) {
				r.Infos = append(r.Infos, &admin.NodeInfo{Status: want, Node: s.packed(n.RPCAddress),
					HpNode: base.HostPortOf(n.RPCAddress)})
			}
		}
	}
	return nil
}

// clusterInfo returns cluster information as parallel lists of keys and values. Tools depend on the keys and
// their order.
func (s *front) clusterInfo(_ context.Context, state *catalog.State, _ *admin.ConfigurationClusterInfoRequest, r *admin.ConfigurationClusterInfoResponse) error {
	for _, fact := range s.clusterFacts(state) {
		r.Keys, r.Values = append(r.Keys, fact[0]), append(r.Values, fact[1])
	}
	return nil
}

// clusterFacts returns the keys and values of cluster_info and /meta/cluster, in the order that
// Pegasus tools expect.
func (s *front) clusterFacts(state *catalog.State) [][2]string {
	leader, _ := s.LeaderAddress()
	leaders, replicas := s.spread(state)
	moves, _ := json.MarshalIndent(s.balanceCounts(state), "", "    ")
	return [][2]string{
		{"meta_servers", strings.Join(replaced(s.MetaServers(), s.Advertised), ",")},
		{"primary_meta_server", s.Advertised(leader)},
		{"zookeeper_hosts", ""}, // Arion does not use ZooKeeper, but tools expect these keys
		{"zookeeper_root", ""},
		{"meta_function_level", state.Settings.Level.String()},
		{"balance_operation_count", string(moves)},
		{"primary_replica_count_stddev", fmt.Sprintf("%.2f", deviation(leaders))},
		{"total_replica_count_stddev", fmt.Sprintf("%.2f", deviation(replicas))},
		{"cluster_name", state.Settings.ClusterName},
	}
}

// balanceCounts holds the number of moves that the balancer would make at meta level lively, in Pegasus's
// categories. CopyPri is always zero, because Arion transfers leadership first and then moves the replica as
// a follower.
type balanceCounts struct {
	MovePri int `json:"move_pri"`
	CopyPri int `json:"copy_pri"`
	CopySec int `json:"copy_sec"`
	Total   int `json:"total"`
}

func (s *front) balanceCounts(state *catalog.State) balanceCounts {
	replicas, leaders := s.BalancePlan(state)
	return balanceCounts{MovePri: len(leaders), CopySec: len(replicas), Total: len(leaders) + len(replicas)}
}

// spread returns the number of leaders and the number of replicas on each live node.
func (s *front) spread(state *catalog.State) (leaders, replicas []float64) {
	led, held := s.Carried(state.Tables())
	for _, n := range s.Servers(state) {
		if n.Alive {
			leaders, replicas = append(leaders, float64(led[n.ID])), append(replicas, float64(held[n.ID]))
		}
	}
	return leaders, replicas
}

// deviation returns the population standard deviation of v.
func deviation(v []float64) float64 {
	if len(v) == 0 {
		return 0
	}
	sum, squares := 0.0, 0.0
	for _, x := range v {
		sum += x
		squares += x * x
	}
	mean := sum / float64(len(v))
	return math.Sqrt(max(squares/float64(len(v))-mean*mean, 0))
}

// controlMeta sets the meta level and returns the previous level. With the level fl_invalid, it only returns
// the current level.
func (s *front) controlMeta(ctx context.Context, state *catalog.State, q *admin.ConfigurationMetaControlRequest, r *admin.ConfigurationMetaControlResponse) (err error) {
	old, level := state.Settings.Level, catalog.Level(q.Level)
	// Reject a number that the conversion truncated, since the result could look like a valid level.
	if int64(level) != int64(q.Level) {
		level = 0
	}
	if q.Level != admin.MetaFunctionLevel_fl_invalid {
		old, err = s.SetLevel(ctx, level)
	}
	if err == nil || fault.Of(err) == fault.Invalid {
		r.OldLevel = admin.MetaFunctionLevel(old)
	}
	return err
}

// startRecovery always fails. In Arion, the catalog is recovered with `arion meta rebuild`.
func (s *front) startRecovery(_ context.Context, _ *catalog.State, _ *admin.ConfigurationRecoveryRequest, _ *admin.ConfigurationRecoveryResponse) error {
	return code.Errorf(code.ServiceAlreadyRunning, "the cluster is running: there is nothing to recover")
}
