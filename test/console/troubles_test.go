package console_test

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/metrics"
	"github.com/arionkv/arion/test/cluster"
)

// survey is a pair of constructed snapshots of the stage's cluster, which are healthy until a trouble changes them.
type survey struct {
	*ops.Cluster
	before *ops.Cluster
	stage  *stage
}

func (s *stage) healthySurvey() survey {
	at := time.Now()
	return survey{s.healthySnapshot(at), s.healthySnapshot(at.Add(-2 * time.Second)), s}
}

// healthySnapshot has all servers of the stage, and the table temp with two shards.
func (s *stage) healthySnapshot(at time.Time) *ops.Cluster {
	c := &ops.Cluster{At: at, Tables: []ops.Table{{ID: 1, Name: "temp", Model: "records", Partitions: 4, Replicas: 3}}}
	server := func(name string) ops.Server {
		return ops.Server{Addr: s.cluster.Addr(name), Metrics: s.measured(at, "arion_raft_log_sync_seconds_count 1")}
	}
	for _, name := range s.cluster.MetaNames() {
		c.Metas = append(c.Metas, new(server(name)))
	}
	for _, name := range s.cluster.Replicas() {
		c.Nodes = append(c.Nodes, &ops.Node{
			Server: server(name), Alive: true, At: at, Version: "1", Latency: time.Millisecond,
			Capacity: 100 << 30, Free: 60 << 30,
		})
	}
	for shard := range 2 {
		c.Tables[0].Places = append(c.Tables[0].Places, ops.Placement{
			Index: shard, Leader: c.Nodes[0].Addr, Followers: []string{c.Nodes[1].Addr, c.Nodes[2].Addr}, Replicas: 3,
		})
		for i, n := range c.Nodes[:3] {
			n.Replicas = append(n.Replicas, &arion.ReplicaReport{
				TableID: 1, Shard: int32(shard), Group: int64(shard + 1), ReplicaID: int64(i + 1), LeaderReplicaID: 1,
				State: arion.ReplicaState_SERVING, AppliedIndex: 1,
			})
		}
	}
	return c
}

func (s *stage) measured(at time.Time, samples ...string) metrics.Set {
	set, err := metrics.Parse(at, strings.NewReader(strings.Join(samples, "\n")+"\n"))
	require.NoError(s, err)
	return set
}

// report gives the first node the samples, each of which had the value 0 in the earlier snapshot.
func (v survey) report(samples ...string) {
	const syncs = "arion_raft_log_sync_seconds_count 1"
	earlier := []string{syncs}
	for _, sample := range samples {
		earlier = append(earlier, sample[:strings.LastIndexByte(sample, ' ')]+" 0")
	}
	v.before.Nodes[0].Metrics = v.stage.measured(v.before.At, earlier...)
	v.Nodes[0].Metrics = v.stage.measured(v.At, append(samples, syncs)...)
}

// slow reports a histogram of 100 slow events.
func (v survey) slow(name, labels string) {
	v.report(name+"_bucket{"+labels+`le="0.001"} 0`, name+"_bucket{"+labels+`le="1"} 0`,
		name+"_bucket{"+labels+`le="10"} 100`, name+"_bucket{"+labels+`le="+Inf"} 100`)
}

// group reports a consumer group that has the given flag.
func (v survey) group(flag string) {
	const prefix, labels = "arion_replica_group_", `{table="temp",group="g"} `
	v.report(prefix+"lag_seconds"+labels+"0", prefix+flag+labels+"1")
}

// A trouble is a state in which doctor reports the finding with this code. Its function changes the snapshots, and
// gives the real cluster whatever the suggested commands need in order to succeed.
type trouble struct {
	code  string
	cause func(survey)
}

var errSilent = errors.New("no response")

// troubles run in this order on one cluster, with three meta servers and four nodes.
var troubles = []trouble{
	{"catalog-unavailable", func(v survey) { v.Nodes, v.Err = nil, errSilent }},
	{"reports-pending", func(v survey) { v.Unreported = "the leader is new" }},
	{"meta-quorum-lost", func(v survey) { v.Metas[0].Err, v.Metas[1].Err = errSilent, errSilent }},
	{"node-refused", func(v survey) { v.Refusals = []ops.Refusal{{Addr: v.Nodes[0].Addr, What: "refused"}} }},
	{"node-unresponsive", func(v survey) { v.Nodes[0].Err = errSilent }},
	{"too-few-nodes", func(v survey) { v.Nodes = v.Nodes[:2] }},
	{"versions-differ", func(v survey) { v.Nodes[0].Version = "2" }},
	{"upgrade-not-finalized", func(v survey) {
		v.report("arion_build_release_level 2", "arion_cluster_release_level 1")
		for _, n := range v.Nodes {
			n.Metrics = v.Nodes[0].Metrics
		}
	}},
	{"repair-disabled", func(v survey) { v.NoRepair = "freezed" }},
	{"node-wrong-certificate", func(v survey) { v.Refusals = []ops.Refusal{{Why: `the certificate of "b"`}} }},
	{"certificate-expired", func(v survey) { v.report("arion_certificate_end_timestamp_seconds 1") }},
	{"clients-unauthenticated", func(v survey) { v.report(`arion_unproven_connections{address="a",user="b"} 1`) }},
	{"shard-clock-ahead", func(v survey) { v.report("arion_replica_shard_clock_ahead_seconds 99") }},
	{"cluster-time-differs", func(v survey) { v.report("arion_clock_ahead_seconds 99") }},
	{"meta-calls-slow", func(v survey) { v.slow("arion_rpc_client_call_duration_seconds", `name="RPC_ARION_SYNC",`) }},
	{"disk-sync-slow", func(v survey) { v.slow("arion_raft_log_sync_seconds", "") }},
	{"node-requests-slow", func(v survey) {
		const name = "arion_replica_request_duration_seconds"
		reads := func(fast int) {
			v.report(fmt.Sprint(name+`_bucket{kind="read",le="0.001"} `, fast), name+`_bucket{kind="read",le="10"} 9000`,
				name+`_bucket{kind="read",le="+Inf"} 9000`, name+`_count{kind="read"} 9000`)
		}
		reads(9000)
		v.before.Nodes[1].Metrics, v.Nodes[1].Metrics = v.before.Nodes[0].Metrics, v.Nodes[0].Metrics
		reads(0)
	}},
	{"compaction-lagging", func(v survey) { v.report("arion_shard_write_slowed 1") }},
	{"table-throttled", func(v survey) { v.report(`arion_replica_rejected_total{table="temp",cause="throttle"} 900`) }},
	{"table-overloaded", func(v survey) {
		const labels = `{table="temp",shard="0",kind="read"} `
		v.report("arion_replica_shard_overload_rejections_per_second"+labels+"900",
			"arion_replica_shard_hottest_key_share"+labels+"1")
	}},
	{"query-wasteful", func(v survey) {
		v.Queries = []ops.QueryCost{{QueryKind: ops.QueryKind{TableID: 1, Filter: "a = ?"}, Calls: 9, Examined: 1e6}}
	}},
	{"index-unused", func(v survey) {
		v.stage.terminal("index create temp by_a a")
		v.IndexUses = []ops.IndexUse{{TableID: 1, Index: "by_a", OtherQueries: 900}}
	}},
	{"archive-idle", func(v survey) { v.Tables[0].IdleArchive = "file:archive" }},
	{"archive-unreadable", func(v survey) {
		v.Unprotected = []plan.Unprotected{{Table: "temp", Archive: "file:archive", Unread: true}}
	}},
	{"backup-overdue", func(v survey) { v.Backups = []plan.Status{{Plan: plan.Plan{Name: "a", Every: 60, First: 1}}} }},
	{"table-id-too-large", func(v survey) { v.Tables[0].RouteID = 1 << 30 }},
	{"group-blocked", func(v survey) {
		v.stage.terminal("group create g --table temp")
		v.group("failing_workers")
	}},
	{"group-stalled", func(v survey) { v.group("stalled") }},
	{"group-lost-changes", func(v survey) { v.group("lost") }},
	{"duplication-paused", func(v survey) {
		other := cluster.Start(v.stage.T, cluster.Options{Name: "other", Metas: 1, Replicas: 1})
		(&stage{T: v.stage.T, cluster: other}).terminal("table create copied -r 1")
		v.stage.terminal("table create copied; dup add copied --to " + other.MetaList() + "; dup pause copied")
		v.Tables[0].Name, v.Tables[0].PausedTo = "copied", other.Metas()
	}},
	{"duplication-lagging", func(v survey) {
		late := []plan.Copy{{Kind: plan.ByDuplication, AgeSeconds: new(int64(900))}}
		v.Coverage = &plan.Coverage{Protection: []plan.Protection{plan.Assess(v.Tables[0].ID, late, "")}}
	}},
	{"protection-unknown", func(v survey) {
		v.Coverage = &plan.Coverage{Protection: []plan.Protection{plan.Assess(v.Tables[0].ID, nil, "timeout")}}
	}},
	{"wipes-near-limit", func(v survey) {
		v.report(`arion_replica_shard_wipe_rules_usage_ratio{table="copied",stage="swept"} 1`)
	}},
	{"disk-filling", func(v survey) { v.Nodes[0].Free = 1 << 30 }},
	{"repair-needs-space", func(v survey) {
		v.report("arion_replica_trash_bytes 3e10")
		v.Nodes[0].Free, v.Nodes[0].Replicas = 8<<30, nil
		v.Troubles = map[string]string{"1.0": ops.NoNode}
	}},
	{"disk-filling", func(v survey) { v.Nodes[0].Disks = []ops.Disk{{Tag: "data"}, {Tag: "b", Capacity: 1 << 30}} }},
	{"disk-full", func(v survey) {
		v.stage.terminal("node add_disk " + v.Nodes[0].Addr + " full:" + v.stage.TempDir())
		v.report("arion_replica_disk_full 0")
		v.Nodes[0].Disks = []ops.Disk{{Tag: "data"}, {Tag: "full", State: ops.DiskFull, Capacity: 1 << 30}}
	}},
	{"disk-failed", func(v survey) {
		dir := v.stage.TempDir()
		v.stage.terminal("node add_disk " + v.Nodes[1].Addr + " lost:" + dir)
		require.NoError(v.stage, os.RemoveAll(dir))
		v.Nodes[1].Disks = []ops.Disk{{Tag: "data"}, {Tag: "lost", State: ops.DiskFailed}}
	}},
	{"shard-leaderless", func(v survey) { v.Stuck = []ops.Stuck{{Table: 1}} }},
	{"stuck-shards-unknown", func(v survey) { v.StuckErr = errSilent }},
	{"follower-lagging", func(v survey) { v.Nodes[0].Replicas[0].AppliedIndex = 1e6 }},
	{"all-replicas-failed", func(v survey) { v.Tables[0].Replicas, v.Nodes[0].Replicas[0].Error = 1, "damaged" }},
	{"copy-kept", func(v survey) {
		v.report(`arion_replica_kept_copy{directory="` + v.stage.TempDir() + `/1.0.9-1"} 1`)
		v.Tables[0].Places[0].Followers, v.Nodes[0].Replicas[0].Error = nil, "damaged"
	}},
	{"zone-holds-majority", func(v survey) { v.Topology.Indispensable = map[string]int{"a": 1} }},
	{"table-renamed", func(v survey) {
		v.stage.terminal("table create old; table create old-7")
		v.Tables = append(v.Tables, ops.Table{ID: 7, Name: "old-7", Replicas: 3}, ops.Table{Name: "old", Replicas: 3})
	}},
	{"shards-unsplittable", func(v survey) { v.Shards, v.Tables[0].Partitions = []ops.Shard{}, 2 }},
	{"shard-hot", func(v survey) {
		v.report(`arion_replica_shard_requests_total{kind="read",shard="0",table="temp"} 900`)
	}},
	{"table-overloaded", func(v survey) {
		v.report(`arion_replica_shard_overload_rejections_per_second{table="temp",shard="1",kind="read"} 900`)
	}},
	{"node-status-slow", func(v survey) { v.Nodes[0].Latency, v.before.Nodes[0].Latency = time.Second, time.Second }},
	{"node-drained", func(v survey) { v.Drains = []ops.Job{{Object: v.Nodes[0].Addr}} }},
	{"balance-disabled", func(v survey) { v.Imbalance = ops.Imbalance{Leaders: 1, Level: "steady"} }},
	{"purge-paused", func(v survey) {
		gone := v.stage.cluster.Replicas()[3]
		v.stage.cluster.Stop(gone)
		v.DroppedTables = map[int32]string{9: "dropped"}
		v.PurgeObstacles = ops.PurgeObstacles([]ops.NodeEntry{{Addr: v.Nodes[3].Addr, Replicas: 1}}, nil)
	}},
	{"node-dead", func(v survey) {
		c := v.stage.cluster
		lost := c.Replicas()[2]
		c.Stop(lost)
		require.NoError(v.stage, errors.Join(os.RemoveAll(c.Dir(lost)), os.MkdirAll(c.Dir(lost), 0o700)))
		c.Restart(lost)
		v.Nodes[2].Alive = false
	}},
	{"meta-down", func(v survey) {
		v.stage.cluster.Stop(v.stage.cluster.MetaNames()[2])
		v.Metas[2].Err = errSilent
	}},
	{"two-metas", func(v survey) { v.Metas = v.Metas[:2] }},
}
