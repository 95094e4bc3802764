package ops

import (
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/ops/metrics"
)

// Each thing that is wrong gives its finding, and no other. {} is what the case is about.
func TestFindings(t *testing.T) {
	silent := errors.New("no answer")
	tell := func(c *Cluster, server int, more string) { // n1 to n3, then m1 to m3
		set := measured(t, end, quiet+more, 0)
		if server < 3 {
			c.Nodes[server].Metrics = set
		} else {
			c.Metas[server-3].Metrics = set
		}
	}
	clocks := func(ahead ...float64) func(*Cluster) {
		return func(c *Cluster) {
			for i, seconds := range ahead { // it adds up with that of quiet
				tell(c, i, fmt.Sprintf("arion_clock_ahead_seconds %v\n", seconds))
			}
		}
	}
	calls := func(fast, all int) string { // of a node to the meta servers
		const name = `arion_rpc_client_call_duration_seconds_bucket{name="RPC_ARION_SYNC",le=`
		return fmt.Sprintf(name+`"0.1"} %d`+"\n"+name+`"+Inf"} %d`+"\n", fast, all)
	}
	syncs := func(fast, all int) string { // besides those of quiet
		const name = "arion_raft_log_sync_seconds_bucket{le="
		return fmt.Sprintf(name+`"0.0512"} %d`+"\n"+name+`"+Inf"} %d`+"\n", fast, all)
	}
	for _, tc := range []struct {
		name  string
		spoil func(*Cluster)
		want  []string // severity, subject, what, evidence; a part of each line
	}{
		{"nothing", func(*Cluster) {}, nil},
		{"one meta server of three", func(c *Cluster) { c.Metas[2].Err = silent }, []string{
			"warning|meta m3|it does not respond|no answer. 2 of 3 meta servers are running, and 2 are needed, so the loss " +
				"of one more meta server"}},
		{"a whole machine", func(c *Cluster) {
			c.Metas[2].Addr, c.Metas[2].Err = "n2:34601", fmt.Errorf("dial: %w", syscall.ECONNREFUSED)
			c.Nodes[1].Alive = false
		}, []string{
			"critical|node n2|it is not alive", "warning|meta n2:34601|it does not respond|nothing is listening at its " +
				"address. The whole machine may be down, since n2 is not alive either"}},
		{"two meta servers of three", func(c *Cluster) { c.Metas[1].Err, c.Metas[2].Err = silent, silent }, []string{
			"critical|cluster|the meta servers have lost their quorum|1 of 3", "warning|meta m2|it does not respond",
			"warning|meta m3|it does not respond"}},
		{"a meta server that is out", func(c *Cluster) { c.Metas[1].Idle = "an older copy" }, []string{
			"warning|meta m2|it is running, but does not take part in the meta group|an older copy. 2 of 3 meta servers " +
				"are running"}},
		{"replicas differ", func(c *Cluster) { tell(c, 3, "arion_meta_shards_differing 2\n") }, []string{
			"critical|cluster|replicas of the same shard do not hold the same records|2 shards"}},
		{"backups", func(c *Cluster) {
			day := plan.Plan{Every: 86400, First: c.At.Unix() - 4*86400}
			good, failed, overdue := day, day, day
			good.Name, good.Last = "good", plan.Result{Whole: c.At.Unix() - 80000, Missing: []string{"old"}}
			failed.Name, failed.Last = "failed", plan.Result{Whole: c.At.Unix() - 90000, ID: "x", Error: "no space"}
			overdue.Name = "overdue"
			c.Backups = []plan.Status{{Plan: good}, {Plan: failed}, {Plan: overdue}}
		}, []string{"critical|backups overdue|the planned backup is overdue|no backup has succeeded yet",
			"warning|backups failed|the last backup failed|no space",
			"note|backups good|some tables in the plan no longer exist|old"}},
		{"changes", func(c *Cluster) {
			tell(c, 1, "arion_replica_changes_cut_short 2\n")
		}, []string{"warning|node n2|changes are deleted before changes.keep has passed|2 shards"}},
		{"changes of named tables", func(c *Cluster) {
			tell(c, 1, `arion_replica_changes_cut_short 3
arion_replica_table_changes_cut_short{table="users"} 2
arion_replica_table_changes_cut_short{table="orders"} 1
`)
		}, []string{"warning|node n2|changes are deleted before changes.keep has passed|3 shards of table orders, table " +
			"users"}},
		{"level", func(c *Cluster) { c.NoRepair = "freezed" },
			[]string{"warning|cluster|the meta level disables repair|level freezed"}},
		{"refused", func(c *Cluster) {
			c.Refusals = []Refusal{{"n2", "refused, keeps 8 replicas", "an older copy"}}
			c.Nodes[1].Alive = false
		}, []string{
			"critical|node n2|it is refused, keeps 8 replicas|an older copy",
			"note|cluster|could not examine the shards"}},
		{"waits for its disk", func(c *Cluster) { c.Refusals = []Refusal{{"n2", "waits", "it is empty"}} }, []string{
			"warning|node n2|it started with an empty directory, so no replicas are assigned to it yet|it is empty"}},
		{"unreported", func(c *Cluster) { c.Unreported = "just begun"; c.Nodes[1].Alive = false }, []string{
			"warning|cluster|the state of nodes and shards is not known yet|just begun"}},
		{"dead node", func(c *Cluster) { c.Nodes[1].Alive = false }, []string{"critical|node n2|it is not alive"}},
		{"silent node", func(c *Cluster) { c.Nodes[1].Err = silent },
			[]string{"warning|node n2|it does not respond to status requests|no answer"}},
		{"two nodes", func(c *Cluster) { c.Nodes = c.Nodes[:2] }, []string{"warning|cluster|there are too few nodes to survive the loss of one|2 replica servers"}},
		{"drain", func(c *Cluster) {
			c.Drains = DrainList{{Addr: "n2", Replicas: 8, Progress: "relieved"}}.Jobs()
		}, []string{
			"note|node n2|it is out of service|drain:n2: relieved, left: 8 replicas"}},
		{"stuck drain", func(c *Cluster) {
			c.Drains = DrainList{{Addr: "n2", Stuck: 8, Progress: "stuck"}}.Jobs()
		}, []string{"warning|node n2|it is out of service"}},
		{"disk room", func(c *Cluster) { c.Nodes[0].Free = 14 << 30 }, []string{"warning|node n1|the disk is filling up|14.0 of 100.0 GB free, 14 %"}},
		{"no disk room", func(c *Cluster) { c.Nodes[0].Free = 4 << 30 }, []string{"critical|node n1|the disk is filling up"}},
		{"writes refused", func(c *Cluster) { tell(c, 0, "arion_replica_disk_full 1\n") },
			[]string{"critical|node n1|it rejects writes because it is out of disk space"}},
		{"open files", func(c *Cluster) { tell(c, 4, "process_open_fds 17000\n") }, []string{"warning|meta m2|it is running out of file descriptors|17098 of 20000 open"}},
		{"limit of open files", func(c *Cluster) { tell(c, 1, "process_max_fds -18976\n") },
			[]string{"note|node n2|the limit on open files is low|1024"}},
		{"certificate", func(c *Cluster) {
			tell(c, 1, fmt.Sprintf("arion_certificate_end_timestamp_seconds %d\n", end.Add(48*time.Hour).Unix()))
		}, []string{"warning|node n2|its certificate expires soon, after which all connections to it will fail|the " +
			"expiry time is"}},
		{"server without a certificate", func(c *Cluster) {
			for meta := 3; meta < 5; meta++ {
				tell(c, meta, `arion_refused_servers{address="10.1.2.3"} 1`+"\n")
			}
		}, []string{"warning|machine 10.1.2.3|its replica server is refused, because it does not present a server " +
			"certificate"}},
		{"unproven clients", func(c *Cluster) {
			tell(c, 1, `arion_unproven_connections{address="10.1.2.3",user="anonymous"} 2`+"\n")
		}, []string{"note|cluster|some clients are served without authentication|in the last hour: 10.1.2.3 as anonymous"}},
		{"clock", clocks(0, 0, -3600), []string{"warning|node n3|its clock is wrong|59m59.999s behind"}},
		{"clock of a meta server", clocks(0, 0, 0, 0, 60), []string{"warning|meta m2|its clock is wrong|1m0.001s ahead"}},
		{"most clocks", clocks(60, 60, 60, 60), []string{"warning|cluster|most clocks differ|4 of 6 clocks, node n1: 1m0.001s ahead"}},
		{"two clocks", clocks(math.NaN(), 0, 60, math.NaN(), math.NaN(), math.NaN()),
			[]string{"warning|node n3|its clock differs from another server's"}},
		{"clock of a shard", func(c *Cluster) { tell(c, 1, "arion_replica_shard_clock_ahead_seconds 3600\n") }, []string{
			"critical|node n2|a shard's clock is ahead|1h0m0s ahead"}},
		{"slow meta servers", func(c *Cluster) { tell(c, 1, calls(3, 9)) }, []string{
			"warning|node n2|its calls to the meta servers are slow|calls during the check: 6 of 9 took longer than 100ms; " +
				"6 were slow since it started"}},
		{"one slow call, at start-up", func(c *Cluster) { tell(c, 1, calls(0, 1)) }, nil},
		{"slow disk", func(c *Cluster) { tell(c, 3, syncs(6, 9)) }, []string{
			"warning|meta m1|its disk syncs are slow|syncs during the check: 3 of 9 took longer than 51.2ms"}},
		{"two slow syncs", func(c *Cluster) { tell(c, 3, syncs(0, 2)) }, nil},
		{"one slow sync in a hundred", func(c *Cluster) { tell(c, 3, syncs(396, 400)) }, nil},
		{"disk not measured", func(c *Cluster) { c.Nodes[1].Metrics = measured(t, end, "process_open_fds 1\n", 0) }, []string{
			"note|cluster|the latency of disk syncs is not measured|arion_raft_log_sync_seconds: n2"}},
		{"versions", func(c *Cluster) { c.Nodes[1].Version = "1.1" }, []string{"note|cluster|the nodes run different versions|1.0 on 2 nodes, 1.1 on 1 node"}},
		{"stuck shard", func(c *Cluster) {
			c.Stuck = []Stuck{{1, 2, "nobody is left"}}
			c.Nodes[0].Replicas[2].State = arion.ReplicaState_FAILED // a part of the same
		}, []string{"critical|shard temp.2|it has no leader, so its records cannot be read or written|nobody is left"}},
		{"table with another name", func(c *Cluster) {
			other := c.Tables[0]
			other.ID, other.Name = 9, c.Tables[0].Name+"-9"
			c.Tables = append(c.Tables, other)
		}, []string{`warning|table temp-9|because a newer table is named "temp"|table 9 had the name`}},
		{"stuck shard of a dropped table", func(c *Cluster) {
			c.DroppedTables, c.Stuck = map[int32]string{7: "old"}, []Stuck{{7, 2, "nobody is left"}}
		}, []string{`critical|shard 7.2|it has no leader, so the dropped table "old" cannot be recalled`}},
		{"many stuck shards", func(c *Cluster) { c.Stuck = make([]Stuck, 9) }, []string{
			"critical|shard 0.0|", "critical|shard 0.0|", "critical|shard 0.0|", "critical|shard 0.0|", "critical|shard 0.0|",
			"critical|cluster|more shards have no leader|9 in total"}},
		{"stuck shards not known", func(c *Cluster) { c.StuckErr = silent },
			[]string{"warning|cluster|cannot get the list of stuck shards|no answer"}},
		{"places not known", func(c *Cluster) { c.Tables[0].Places, c.Tables[0].PlacesErr = nil, silent }, []string{
			"critical|table temp|its shards cannot be located|no answer"}},
		{"as many shards as partitions", func(c *Cluster) { c.Shards, c.Tables[0].Partitions = make([]Shard, 4), 4 }, []string{"note|table temp|its shards cannot be split|4 shards, 4 partitions"}},
		{"no leader", func(c *Cluster) { c.Tables[0].Places[3].Leader = "" }, []string{"critical|table temp|shards have no leader|1 of 4: temp.3"}},
		{"missing replicas", func(c *Cluster) {
			for i := range 2 {
				c.Tables[0].Places[i].Followers = c.Tables[0].Places[i].Followers[:1]
			}
		}, []string{"warning|table temp|shards are missing replicas|2 of 4: temp.0, temp.1. All its records can be read and written"}},
		{"few replicas", func(c *Cluster) { c.Tables[0].Replicas = 1 }, []string{"note|table temp|it would not survive the loss of a node|1 replica"}},
		{"failed replicas", func(c *Cluster) {
			c.Nodes[1].Replicas[0].Error, c.Nodes[1].Replicas[3].Error = "block 7 is damaged", "block 7 is damaged"
			c.Nodes[1].Replicas[2].State = arion.ReplicaState_LOST
		}, []string{"warning|node n2|some of its replicas have failed: temp.0, temp.3; the other replicas are still " +
			"serving|block 7 is damaged", "warning|node n2|some of its replicas have failed: temp.2|lost"}},
		{"the only replica is damaged", func(c *Cluster) {
			c.Tables[0].Replicas, c.Nodes[1].Replicas[0].Error = 1, "block 7 is damaged"
		}, []string{"critical|node n2|the only replicas of these shards have failed: temp.0|block 7 is damaged",
			"note|table temp|it would not survive the loss of a node"}},
		{"all replicas are damaged", func(c *Cluster) {
			c.Tables[0].Places[0].Followers = nil
			for _, n := range c.Nodes {
				n.Replicas[0].Error = "block 7 is damaged"
			}
		}, []string{
			"critical|node n1|temp.0; no other replica can take over|block 7 is damaged",
			"critical|node n2|temp.0; no other replica can take over|block 7 is damaged",
			"critical|node n3|temp.0; no other replica can take over|block 7 is damaged",
			"warning|table temp|shards are missing replicas",
		}},
		{"all replicas but the leader are damaged", func(c *Cluster) {
			c.Tables[0].Places[0].Leader, c.Tables[0].Places[0].Followers = "n1", nil
			for _, n := range c.Nodes[1:] {
				n.Replicas[0].Error = "block 7 is damaged"
			}
		}, []string{
			"warning|table temp|shards are missing replicas",
			"warning|node n2|temp.0; the other replicas are still serving",
			"warning|node n3|temp.0; the other replicas are still serving",
		}},
		{"follower behind", func(c *Cluster) {
			for _, n := range c.Nodes[:2] { // n3 follows
				n.Replicas[1].AppliedIndex = 50000
			}
		}, []string{"warning|shard temp.1|a follower is far behind its leader|49900 log entries"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			now := healthy(t, end)
			tc.spoil(now)
			requireFindings(t, tc.want, Findings(healthy(t, begin), now))
		})
	}
}

func requireFindings(t *testing.T, want []string, found []Finding) {
	t.Helper()
	require.Len(t, found, len(want), "%v", found)
	for i, f := range found {
		require.NotEmpty(t, f.Next)
		require.Contains(t, codeDescriptions, f.Code)
		parts := strings.Split(want[i], "|")
		for k, got := range []string{f.Severity.String(), f.Subject, f.What, f.Evidence}[:len(parts)] {
			require.Contains(t, got, parts[k])
		}
	}
}

// Without nodes only the meta servers can be judged.
func TestFindingsOfMetasAlone(t *testing.T) {
	c := &Cluster{Metas: []*Server{{Addr: "m1"}, {Addr: "m2", Err: errors.New("no answer")}}}
	requireFindings(t, []string{"critical|cluster|the meta servers have lost their quorum",
		"warning|meta m2|it does not respond"}, Findings(c, c))
	require.False(t, (&Cluster{}).QuorumLost(), "nobody was asked")
}

// What was slow before we watched is over.
func TestWhatWasSlowBefore(t *testing.T) {
	slow := quiet + `arion_raft_log_sync_seconds_bucket{le="+Inf"} 900
arion_rpc_client_call_duration_seconds_bucket{name="RPC_ARION_SYNC",le="+Inf"} 900
`
	before, now := healthy(t, begin), healthy(t, end)
	before.Nodes[0].Metrics, now.Nodes[0].Metrics = measured(t, begin, slow, 0), measured(t, end, slow, 0)
	require.Empty(t, Findings(before, now))
}

// What lies in an older copy never comes back by itself.
func TestOldCopies(t *testing.T) {
	before, now := healthy(t, begin), healthy(t, end)
	now.Stuck = []Stuck{{1, 2, "closed"}}
	require.Contains(t, Findings(before, now)[0].Next, "bring the nodes back;")
	now.Nodes[1].Replicas[2].State, now.Nodes[1].Replicas[2].AppliedIndex = arion.ReplicaState_LOST, 7
	require.Contains(t, Findings(before, now)[0].Next,
		"first restore the most recent directories, if they exist; then: shard recover temp.2")
}

func TestHotShardIsFound(t *testing.T) {
	for _, kind := range []string{"read", "write"} {
		before, now := healthy(t, begin), healthy(t, end)
		text := quiet + `arion_replica_shard_requests_total{kind="` + kind + `",shard="3",table="temp"} %d` + "\n"
		before.Nodes[0].Metrics, now.Nodes[0].Metrics = measured(t, begin, text, 0), measured(t, end, text, 600)
		found := Findings(before, now)
		requireFindings(t, []string{"warning|shard temp.3|it receives far more " + kind +
			"s than the other shards of table temp|300 " + kind + "s/s, against an average of 0 for the others"}, found)
		require.Equal(t, "hot_keys temp.3; if the load is spread over many keys, shard split temp.3", found[0].Next)
	}
}

func TestMajorityOfAnyNumberOfMetas(t *testing.T) {
	for all := 1; all <= 6; all++ {
		for dead := 0; dead <= all; dead++ {
			c := &Cluster{Metas: slices.Concat(slices.Repeat([]*Server{{}}, all-dead), slices.Repeat([]*Server{{Err: io.EOF}}, dead))}
			spare := all - dead - (all/2 + 1)
			require.Equal(t, spare < 0, c.QuorumLost(), "%d of %d dead", dead, all)
			warned := strings.Contains(fmt.Sprint(Findings(c, c)), "one more meta server")
			require.Equal(t, spare == 0 && dead > 0, warned, "%d of %d dead", dead, all)
			require.Equal(t, all == 2 && dead == 0, strings.Contains(fmt.Sprint(Findings(c, c)), "only two meta servers"), "%d of %d dead", dead, all)
		}
	}
}

func TestUpgradeIsRemindedOfOnceAllNodesHaveIt(t *testing.T) {
	now := healthy(t, end)
	for _, n := range now.Nodes {
		require.Empty(t, Findings(healthy(t, begin), now))
		n.Metrics = measured(t, end, quiet+"arion_build_release_level 2\narion_cluster_release_level 1\n", 0)
	}
	require.Contains(t, fmt.Sprint(Findings(healthy(t, begin), now)), "not finalized")
}

func TestServerOfAnotherClusterHidesNoFindingAboutShards(t *testing.T) {
	for addr, hides := range map[string]bool{"n2": true, "stranger": false} {
		now := healthy(t, end)
		now.Refusals, now.Stuck = []Refusal{{addr, "refused", "why"}}, []Stuck{{1, 2, "nobody is left"}}
		require.Equal(t, !hides, strings.Contains(fmt.Sprint(Findings(now, now)), "shard recover"), addr)
	}
}

func TestCountersSinceTheStartAreNotTakenForRecentOnes(t *testing.T) {
	before, now := healthy(t, begin), healthy(t, end)
	now.Nodes[0].Metrics = measured(t, end, quiet+`arion_raft_log_sync_seconds_bucket{le="+Inf"} %d
arion_rpc_client_call_duration_seconds_bucket{name="RPC_ARION_SYNC",le="+Inf"} %d
arion_replica_shard_requests_total{kind="read",shard="3",table="temp"} %d
`, 9000)
	require.Len(t, Findings(before, now), 3)
	before.Nodes[0].Metrics = metrics.Set{} // it did not answer the first time
	require.Empty(t, Findings(before, now))
}

func TestClusterOfWhichNothingIsKnownIsNotWell(t *testing.T) {
	for want, c := range map[string]*Cluster{"Act now": {Metas: []*Server{{}}, Err: io.EOF}, "you need the role viewer": {Limited: true}} {
		require.Contains(t, Summary(c, Findings(c, c)), want)
	}
}

// Deleting the directory of a meta server is safe only while the others have a majority. Without
// one, that directory may hold the last copy of the catalog.
func TestDeletingAMetaDirectoryIsAdvisedOnlyWithAMajority(t *testing.T) {
	now := healthy(t, end)
	now.Metas[0].Err = io.EOF
	require.Contains(t, Findings(now, now)[0].Next,
		"cluster remove_meta m1; when cluster metas shows it as removed, delete the directory, then: cluster add_meta m1;")

	now.Metas[1].Idle = "an older copy"
	found := Findings(now, now)
	require.NotContains(t, fmt.Sprint(found), "delete")
	require.Contains(t, found[0].Next, "start m1, m2 with their most recent directories")
}

// During an incident a list of consequences would bury the cause.
func TestOneCauseIsOneFinding(t *testing.T) {
	for name, tc := range map[string]struct {
		spoil func(*Cluster)
		want  []string
	}{
		"a dead node has neither disks, version nor metrics": {
			func(c *Cluster) { c.Nodes[2] = &Node{Server: Server{Addr: "n3", Err: io.EOF}} },
			[]string{"critical|node n3|not alive"},
		},
		"a node that waits for its disk holds no replicas": {
			func(c *Cluster) {
				c.Refusals, c.Imbalance = []Refusal{{"n3", "waits", "it is empty"}}, Imbalance{Replicas: 1, Level: "lively"}
				c.Tables[0].Places[0].Followers = c.Tables[0].Places[0].Followers[:1]
			},
			[]string{"warning|node n3|started with an empty directory"},
		},
		"a node with a wrong certificate has no working replicas": {
			func(c *Cluster) {
				c.Refusals = []Refusal{{"n3", "refused", `the certificate of "two" belongs to the server at n2`}}
				c.Tables[0].Places[0].Followers = c.Tables[0].Places[0].Followers[:1]
			},
			[]string{"critical|node n3|another server's certificate|belongs to the server at n2"},
		},
		"a full disk is also filling up": {
			func(c *Cluster) {
				c.Nodes[0].Free = 0
				told(t, &c.Nodes[0].Server, "arion_replica_disk_full 1")
			},
			[]string{"critical|node n1|rejects writes"},
		},
		"without a majority nodes cannot be listed": {
			func(c *Cluster) { *c = Cluster{Metas: []*Server{{Addr: "m1", Err: io.EOF}}, Err: io.EOF} },
			[]string{"critical|cluster|lost their quorum", "warning|meta m1|does not respond"},
		},
		"shards look lost until the nodes have reported": {
			func(c *Cluster) {
				c.Unreported = "just elected"
				c.Stuck = []Stuck{{Table: 1}}
				c.Tables[0].Places[0].Leader = ""
			},
			[]string{"warning|cluster|still reporting"},
		},
		"a backup is overdue because it fails": {
			func(c *Cluster) {
				last := plan.Result{ID: "b9", Error: "no space", Whole: end.Unix() - 86400, Missing: []string{"old"}}
				c.Backups = []plan.Status{{Plan: plan.Plan{Name: "hourly", Every: 3600, Last: last}}}
			},
			[]string{"critical|backups hourly|backup is overdue|2024-04-30T12:00:02Z; backup b9: no space"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			now := healthy(t, end)
			tc.spoil(now)
			requireFindings(t, tc.want, Findings(now, now))
		})
	}
}

// The rules that hold findings back must not hide an independent fault.
func TestOneFaultDoesNotHideAnother(t *testing.T) {
	t.Run("a node that waits for its disk", func(t *testing.T) {
		now := healthy(t, end)
		now.Refusals = []Refusal{{"n2", "waits", "it is empty"}}
		now.Tables[0].Places[0].Leader = ""
		requireFindings(t, []string{"critical|table temp|no leader", "warning|node n2|started with an empty directory"}, Findings(now, now))
	})
	t.Run("a refused node", func(t *testing.T) {
		now := healthy(t, end)
		now.Refusals = []Refusal{{"n2", "refused", "another catalog"}}
		now.Nodes[2].Alive = false
		requireFindings(t, []string{
			"critical|node n2|refused", "critical|node n3|not alive", "note|cluster|could not examine the shards",
		}, Findings(now, now))
	})
	t.Run("stuck shards with the same table or number", func(t *testing.T) {
		now := healthy(t, end)
		now.Stuck = []Stuck{{Table: 1, Shard: 3}, {Table: 2, Shard: 0}}
		now.Nodes[1].Replicas[0].State = arion.ReplicaState_FAILED
		requireFindings(t, []string{"critical|shard temp.3", "critical|shard 2.0",
			"warning|node n2|have failed: temp.0|failed"}, Findings(now, now))
	})
}

// Only a lost replica of the very shard, with data, shows that an older copy was put back.
func TestWhatIsNoOldCopy(t *testing.T) {
	for name, report := range map[string]*arion.ReplicaReport{
		"an empty directory": {TableID: 1, Shard: 2, State: arion.ReplicaState_LOST},
		"a damaged replica":  {TableID: 1, Shard: 2, State: arion.ReplicaState_FAILED, AppliedIndex: 7},
		"another shard":      {TableID: 1, Shard: 3, State: arion.ReplicaState_LOST, AppliedIndex: 7},
		"another table":      {TableID: 2, Shard: 2, State: arion.ReplicaState_LOST, AppliedIndex: 7},
	} {
		now := healthy(t, end)
		now.Stuck = []Stuck{{Table: 1, Shard: 2}}
		now.Nodes[0].Replicas[2] = report
		require.Contains(t, Findings(now, now)[0].Next, "bring the nodes back", name)
	}
}

// The advice swaps two tables. It must not be given for a name that merely ends in a number.
func TestWhichNamesComeFromARebuild(t *testing.T) {
	findings := func(name string) []Finding {
		now := healthy(t, end)
		now.Tables = append(now.Tables, Table{ID: 9, Name: name, Replicas: 3})
		return Findings(now, now)
	}
	for _, name := range []string{"temp-8", "temp-19", "temp9", "logs-9"} {
		require.Empty(t, findings(name), name)
	}
	require.Contains(t, findings("temp-9")[0].Next, "table rename temp temp-new; table rename temp-9 temp")
}

// Doubling cannot be undone, so it is advised only where partitions are what prevents a split.
func TestWhenDoublingIsAdvised(t *testing.T) {
	for name, tc := range map[string]struct {
		shards, partitions int
		listed, advised    bool
	}{
		"one partition each":          {2, 2, true, true},
		"one shard has two":           {3, 4, true, false},
		"a table of one partition":    {1, 1, true, false},
		"servers that know no shards": {4, 4, false, false},
	} {
		now := healthy(t, end)
		table := &now.Tables[0]
		table.Places, table.Partitions = table.Places[:tc.shards], tc.partitions
		if tc.listed {
			now.Shards = make([]Shard, tc.shards)
		}
		require.Equal(t, tc.advised, strings.Contains(fmt.Sprint(Findings(now, now)), "table double temp"), name)
	}
}

// An outage of a large cluster must fit on a screen, and still state its size.
func TestLongListsAreCutAndCounted(t *testing.T) {
	for count, evidence := range map[int]string{
		8: "8 of 8: temp.0, temp.1, temp.2, temp.3, temp.4, temp.5, temp.6, temp.7",
		9: "9 of 9: temp.0, temp.1, temp.2, temp.3, temp.4, temp.5, temp.6, temp.7, …",
	} {
		now := healthy(t, end)
		now.Tables[0].Places = nil
		for i := range count {
			now.Tables[0].Places = append(now.Tables[0].Places, Placement{Index: i})
		}
		require.Equal(t, evidence, Findings(now, now)[0].Evidence)
	}
	for stuck, findings := range map[int]int{5: 5, 6: 6, 1000: 6} {
		now := healthy(t, end)
		now.Stuck = make([]Stuck, stuck)
		require.Len(t, Findings(now, now), findings)
	}
}

// The console judges one snapshot for many viewers. Whatever is missing from it, the findings are
// the same each time, begin with the worst, offer a next step, and leave the snapshot as it was.
func TestFindingsOfRandomFaults(t *testing.T) {
	faults := []func(c *Cluster, i int){
		func(c *Cluster, i int) { c.Metas[i] = &Server{Addr: c.Metas[i].Addr, Err: io.EOF} },
		func(c *Cluster, i int) { c.Nodes[i].Alive = false },
		func(c *Cluster, i int) { c.Nodes[i].Metrics, c.Nodes[i].Err = metrics.Set{}, io.EOF },
		func(c *Cluster, i int) { c.Nodes[i].Free = int64(i) << 32 },
		func(c *Cluster, i int) { c.Nodes[i].Version = fmt.Sprint(i) },
		func(c *Cluster, i int) { c.Nodes[i].Replicas[i].AppliedIndex = 1e6 },
		func(c *Cluster, i int) { c.Nodes[0].Replicas[i].Error = fmt.Sprint("block ", i) },
		func(c *Cluster, i int) { c.Tables[0].Places[i].Followers = nil },
		func(c *Cluster, i int) { c.Tables[0].Replicas = i + 1 },
		func(c *Cluster, i int) { c.Stuck = append(c.Stuck, Stuck{1, int32(i), "alone"}) },
	}
	snapshot := func(seed uint64, at time.Time) *Cluster {
		random, c := rand.New(rand.NewPCG(seed, 0)), healthy(t, at)
		for range 10 {
			faults[random.IntN(len(faults))](c, random.IntN(3))
		}
		return c
	}
	for seed := range uint64(60) {
		before, now := snapshot(seed+100, begin), snapshot(seed, end)
		found := Findings(before, now)
		require.Equal(t, found, Findings(before, now), "seed %d", seed)
		require.Equal(t, snapshot(seed, end), now, "seed %d", seed)
		for i, f := range found {
			require.LessOrEqual(t, found[max(0, i-1)].Severity, f.Severity, "seed %d", seed)
			require.NotContains(t, []string{f.Subject, f.What, f.Evidence, f.Next}, "", "seed %d", seed)
		}
	}
}
