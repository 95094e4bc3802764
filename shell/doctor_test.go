package shell_test

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/memnet"
	"github.com/arionkv/arion/test/skip"
)

// Everything the doctor looks for is found where it is, and not elsewhere, with
// evidence and with a command that exists.
func TestDoctorFinds(t *testing.T) {
	skip.IfShort(t)
	const slow = "arion_raft_log_sync_seconds_bucket{le=\"0.0512\"} 90\n" +
		"arion_raft_log_sync_seconds_bucket{le=\"+Inf\"} %d\narion_raft_log_sync_seconds_count %d\n"
	hot := func(kind string) string {
		return quietMetrics + "arion_replica_shard_requests_total{kind=\"" + kind + "\",shard=\"3\",table=\"temp\"} %d\n"
	}
	at := func(node int, text string) func(*stage, *world) {
		return func(st *stage, w *world) { w.metrics[st.cluster.Node(node).Addr()] = text }
	}
	clocks := func(ahead ...float64) func(*stage, *world) { // of the nodes, then of the meta server
		return func(st *stage, w *world) {
			for i, addr := range []string{st.cluster.Node(0).Addr(), st.cluster.Node(1).Addr(), st.cluster.Node(2).Addr(), st.cluster.Metas()[0]} {
				w.metrics[addr] = fmt.Sprintf("%sarion_clock_ahead_seconds %v\n", quietMetrics, ahead[i])
			}
		}
	}
	for _, tc := range []struct {
		name  string
		spoil func(*stage, *world)
		shows []string // severity and finding, evidence, next
		exit  int
	}{
		{"nothing", func(*stage, *world) {}, []string{"no problems found"}, 0},
		{"a clock", clocks(0, 0, -3600, 0), []string{"warning: node <3>: its clock is wrong", "1h0m0s behind", "time synchronisation"}, 0},
		{"clock of a meta server", clocks(0, 0, 0, 31536000), []string{"warning: meta <m>: its clock is wrong", "8760h0m0s ahead"}, 0},
		{"all clocks", clocks(600, 600, 600, 600), []string{"warning: cluster: most clocks differ", "4 of 4 clocks", "10m0s ahead", "clock.follow"}, 0},
		{"clock of a shard", at(1, quietMetrics+"arion_replica_shard_clock_ahead_seconds 3600\n"),
			[]string{"critical: node <2>: a shard's clock is ahead", "1h0m0s ahead", "remote_command -l <2> replica.clock"}, command.ExitFailed},
		{"two clocks", clocks(math.NaN(), 0, 60, math.NaN()),
			[]string{"warning: node <3>: its clock differs from another server's", "1m0s ahead"}, 0},
		{"sync latency", at(1, strings.Split(quietMetrics, "arion_raft")[0]+slow), []string{"warning: node " +
			"<2>: its disk syncs are slow", "syncs during the check: 1000000 of 1000000 took longer than 51.2ms",
			"arion bench --sync-dir"}, 0},
		{"sync latency of a meta server", func(st *stage, w *world) {
			w.metrics[st.cluster.Metas()[0]] = quietMetrics[:strings.Index(quietMetrics, "arion_raft")] + slow
		}, []string{"warning: meta <m>: its disk syncs are slow"}, 0},
		{"sync latency not measured", at(1, "process_open_fds 1\n"), []string{"note: cluster: the latency of disk syncs is not measured", "arion_raft_log_sync_seconds: <2>", "server_info"}, 0},
		{"disk room", func(_ *stage, w *world) { w.free = 30000 }, []string{"warning: node <1>: the disk is filling up", "11 %", "node disk"}, 0},
		{"no disk room", func(_ *stage, w *world) { w.free = 10000 }, []string{"critical: node <1>: the disk is filling up", "3 %"}, command.ExitFailed},
		{"writes refused", at(1, quietMetrics+"arion_replica_disk_full 1\n"), []string{"critical: node <2>: it rejects " +
			"writes because it is out of disk space", "free, ", "node disk"}, command.ExitFailed},
		{"file limit", at(2, "process_open_fds 900\nprocess_max_fds 1024\n"), []string{"warning: node <3>: it is " +
			"running out of file descriptors", "900 of 1024 open", "note: node <3>: the limit on open files is low"}, 0},
		{"refused by the metas", func(st *stage, w *world) {
			w.commands["node.refused"] = "127.0.0.1:9  refused, keeps 8 replicas: this catalog is an older copy: it ends earlier\n" +
				st.cluster.Node(1).Addr() + "  waits: it started with an empty directory"
		}, []string{"critical: node 127.0.0.1:9: it is refused, keeps 8 replicas",
			"evidence: this catalog is an older copy: it ends earlier", "bring the original meta servers back",
			"warning: node <2>: it started with an empty directory, so no replicas are assigned to it yet",
			"node replace <2>"}, command.ExitFailed},
		{"missing replicas", func(st *stage, _ *world) { st.run(t, "table replicas temp 5") }, []string{"warning: table temp: shards are missing replicas", "8 of 8: temp.0, temp.1, temp.2, temp.3, temp.4, temp.5, temp.6, temp.7", "cluster status"}, 0},
		{"leaderless shard", func(st *stage, _ *world) { st.cluster.SetLeader("temp", 5, -1) },
			[]string{"critical: table temp: some shards have no leader", "1 of 8: temp.5", "ddd_diagnose"}, command.ExitFailed},
		{"hot for reads", at(0, hot("read")), []string{"warning: shard temp.3: it is hot: it receives far more reads",
			"reads/s, against an average of", "hot_keys temp.3 # if the load is spread over many keys, shard split temp.3"}, 0},
		{"hot for writes", at(0, hot("write")), []string{"far more writes", "hot_keys temp.3"}, 0},
		{"failed replica", func(_ *stage, w *world) {
			w.status = func(r *arion.ReplicaReport) {
				if r.Shard == 4 && r.ReplicaID == 2 {
					r.State, r.Error = arion.ReplicaState_FAILED, "block 7 is damaged"
				}
			}
		}, []string{"warning: node <2>: some of its replicas have failed: temp.4", "block 7 is damaged", "cluster status"},
			0},
		{"follower behind", func(_ *stage, w *world) {
			w.status = func(r *arion.ReplicaReport) {
				if r.Shard == 6 && r.ReplicaID != r.LeaderReplicaID {
					r.AppliedIndex = 1
				} else {
					r.AppliedIndex = 50000
				}
			}
		}, []string{"warning: shard temp.6: a follower is far behind", "49999 log entries", "table stat temp"}, 0},
		{"level", func(st *stage, _ *world) { st.run(t, "cluster level freezed") },
			[]string{"the meta level disables repair", "cluster level steady"}, 0},
		{"forgotten drain", func(st *stage, w *world) {
			w.commands["node.drain-status"] = st.cluster.Node(1).Addr() + "  relieved  leaders=0  replicas=8  copies=0  stuck=0  relieved"
		}, []string{"note: node <2>: it is out of service", "relieved, left: 8 replicas", "node resume <2>"}, 0},
		{"replicas that differ", func(st *stage, w *world) { w.metrics[st.cluster.Metas()[0]] = "arion_meta_shards_differing 2\n" },
			[]string{"critical: cluster: replicas of the same shard do not hold the same records", "2 shards", "cluster status"}, command.ExitFailed},
		{"stuck shard", func(_ *stage, w *world) { w.stuck = "no replica is alive" }, []string{"critical: shard temp.3: it has no leader", "no replica is alive", "shard recover temp.3 --dry-run"}, command.ExitFailed},
		{"silent node", func(st *stage, _ *world) {
			st.cluster.Script(fakekv.Match{RPC: "RPC_ARION_STATUS", Node: st.cluster.Node(1)}, 0, fakekv.Action{Error: "ERR_BUSY"})
		}, []string{"warning: node <2>: it does not respond to status requests", "remote_command -l <2> server-stat"}, 0},
	} {
		t.Run(tc.name, simulated(func(t *testing.T, st *stage) {
			w := newWorld(st.cluster)        // not locked: nothing is asked yet, and a case may run a command
			delete(w.commands, "shard.list") // as with Pegasus, each partition of the fake cluster is a shard
			tc.spoil(st, w)
			require.Equal(t, tc.exit, st.run(t, "doctor --watch_for 20ms"), st.out.String())
			text := strings.ReplaceAll(st.out.String(), st.cluster.Metas()[0], "<m>")
			for i := range 3 {
				text = strings.ReplaceAll(text, st.cluster.Node(i).Addr(), "<"+string(rune('1'+i))+">")
			}
			for _, want := range tc.shows {
				require.Contains(t, text, want)
			}
			nextCommandsExist(t, text)
		}))
	}
}

// What the metas cannot know is not told: nothing of shards while servers refuse to obey, or have not reported yet.
func TestDoctorKnowsWhatComesFirst(t *testing.T) {
	for name, tc := range map[string]struct {
		spoil func(*stage, *world)
		shows string
		exit  int
	}{
		"refused": {func(st *stage, w *world) {
			w.commands["node.refused"] = st.cluster.Node(1).Addr() + "  refused, keeps 8 replicas: this catalog is an older copy"
		}, "1 critical, 0 warnings", command.ExitFailed},
		"young": {func(_ *stage, w *world) {
			w.commands["repair.status"] = "error: this meta server has just begun to lead"
		},
			"warning: cluster: the state of nodes and shards is not known yet", 0},
	} {
		t.Run(name, simulated(func(t *testing.T, st *stage) {
			w := newWorld(st.cluster)
			w.set(func(w *world) { w.stuck = "no replica is alive"; tc.spoil(st, w) })
			st.cluster.SetLeader("temp", 5, -1)
			require.Equal(t, tc.exit, st.run(t, "doctor --watch_for 1ms"), st.out.String())
			require.Contains(t, st.out.String(), tc.shows)
			require.NotContains(t, st.out.String(), "leader:")
			nextCommandsExist(t, st.out.String())
		}))
	}
}

// nextCommandsExist: what comes after "next:" is advice to a person, or commands.
func nextCommandsExist(t *testing.T, text string) {
	for _, line := range strings.Split(text, "\n") {
		next, ok := strings.CutPrefix(strings.TrimSpace(line), "next:")
		if !ok {
			continue
		}
		for _, part := range strings.Split(next, ";") {
			words := strings.Fields(part)
			if words[0] == "to" { // a purpose, followed by a colon and the command
				_, step, found := strings.Cut(part, ": ")
				require.True(t, found, "the advice %q names no command", part)
				words = strings.Fields(step)
			}
			switch words[0] {
			case "look", "check", "raise", "free", "start", "data", "arion", "bring", "if":
				continue
			}
			require.NotEmpty(t, command.Name(words), "the advice %q is no command", part)
		}
	}
}

// Of three meta servers one may be gone; with two gone the doctor still says so.
func TestDoctorSeesTheMetaQuorum(t *testing.T) {
	memnet.Run(t, func(t *testing.T, network *memnet.Network) {
		cluster := fakekv.Start(t, fakekv.Options{Metas: 3, Listen: network.Listen})
		cluster.CreateTable("temp", 8)
		st := newStageOn(t, cluster)
		st.session.ClientOptions = []client.Option{client.WithDialer(network.Dial)}
		newWorld(cluster)
		st.session.Timeout = 2 * time.Second
		require.Zero(t, st.run(t, "doctor --watch_for 1ms"), st.out.String())
		require.Contains(t, st.out.String(), "no problems found")
		cluster.Meta(2).Stop()
		require.Zero(t, st.run(t, "doctor --watch_for 1ms"), st.out.String())
		require.Contains(t, st.out.String(), "warning: meta "+cluster.Metas()[2]+": it does not respond")
		require.Contains(t, st.out.String(), "2 of 3 meta servers are running, and 2 are needed")
		cluster.Meta(1).Stop()
		require.Equal(t, command.ExitFailed, st.run(t, "doctor --watch_for 1ms"), st.out.String())
		require.Contains(t, st.out.String(), "critical: cluster: the meta servers have lost their quorum")
		require.Contains(t, st.out.String(), "1 of 3 meta servers are running, and 2 are needed")
	})
}
