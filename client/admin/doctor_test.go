package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/arion"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/listing"
	"github.com/arionkv/arion/test/memnet"
)

// onFake runs a subtest on a simulated clock, against a fake cluster with three meta servers and the table temp.
func onFake(t *testing.T, name string, test func(*testing.T, *fakekv.Cluster, *Admin)) {
	t.Run(name, func(t *testing.T) {
		memnet.Run(t, func(t *testing.T, network *memnet.Network) {
			fake := fakekv.Start(t, fakekv.Options{Metas: 3, Listen: network.Listen})
			fake.CreateTable("temp", 4)
			a, err := Open(t.Context(), fake.Metas(), client.WithDialer(network.Dial))
			require.NoError(t, err)
			defer a.Close()
			test(t, fake, a.With(Options{Metas: fake.Metas(), Timeout: 6 * time.Second}))
		})
	})
}

func answerText(fake *fakekv.Cluster, text string) {
	fake.Script(fakekv.Match{RPC: frame.RPCCLICall}, 0, fakekv.Action{Reply: &base.String{V: text}})
}

func TestSnapshot(t *testing.T) {
	onFake(t, "silent nodes cost one time-out together", func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
		fake.Script(fakekv.Match{RPC: frame.RPCArionStatus}, 0, fakekv.Action{Silence: true})
		begin := time.Now()
		now, err := c.Snapshot(t.Context(), Detail{Disks: true, Metrics: true})
		require.NoError(t, err)
		require.Equal(t, ProbeTimeout, time.Since(begin))
		require.Equal(t, "silent", now.Nodes[2].State())
		require.Len(t, now.Tables, 1)
	})
	onFake(t, "partitions stand for shards where nobody tells of those", func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
		fake.SetLeader("temp", 2, -1)
		now, err := c.fullSnapshot(t.Context())
		require.NoError(t, err)
		whole, _, _ := ops.Health(now.Tables[0].Places)
		require.Equal(t, 3, whole)
		require.Empty(t, now.Unreported, "a command that is not known is no reason to hold findings back")
	})
	onFake(t, "a minority of metas is a finding, none is an error", func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
		fake.Meta(1).Stop()
		fake.Meta(2).Stop()
		fake.Script(fakekv.Match{RPC: frame.RPCListNodes}, 0, fakekv.Action{Silence: true})
		_, now, err := c.Doctor(t.Context(), time.Second)
		require.NoError(t, err)
		require.True(t, now.QuorumLost())
		fake.Meta(0).Stop()
		_, _, err = c.Doctor(t.Context(), time.Second)
		require.Error(t, err)
	})
	onFake(t, "a meta server that takes no part gives its reason", func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
		fake.Script(fakekv.Match{RPC: frame.RPCArionStatus, Node: fake.Meta(1)}, 0, fakekv.Action{Reply: &arion.StatusResponse{
			Err: base.ErrorCodeOf(code.OK), Node: &arion.NodeEndpoint{}, Replicas: []*arion.ReplicaReport{{State: arion.ReplicaState_FAILED, Error: "short"}}}})
		metas, err := c.askMetas(t.Context())
		require.NoError(t, err)
		require.Equal(t, "short", metas[1].Idle)
		fake.ServeHTTP(func(_ *fakekv.Node, w http.ResponseWriter, _ *http.Request) {
			http.Error(w, "older copy", http.StatusServiceUnavailable)
		})
		metas, err = c.askMetas(t.Context())
		require.NoError(t, err)
		require.Equal(t, []string{"", "older copy"}, []string{metas[0].Idle, metas[1].Idle})
		require.Zero(t, metas[1].Metrics.At, "a page of an error is no metrics")
	})
}

// answerEach has the servers answer the commands that have these names or arguments, and all others with an empty list.
func answerEach(fake *fakekv.Cluster, texts map[string]string) {
	answerBy(fake, func(q *wire.Command) string {
		return cmp.Or(texts[q.Cmd], texts[strings.Join(q.Arguments, " ")], "[]")
	})
}

// answerBy has the servers answer each command with the text that reply returns for it.
func answerBy(fake *fakekv.Cluster, reply func(q *wire.Command) string) {
	answer := func(_ *fakekv.Node, args []byte) frame.Message {
		var q wire.Command
		if frame.Decode(args, &q) != nil {
			return nil
		}
		return &base.String{V: listing.Typed(q.Cmd, reply(&q))}
	}
	fake.Script(fakekv.Match{RPC: frame.RPCCLICall}, 0, fakekv.Action{Answer: answer})
}

func TestWhatTheLeaderSaysReachesTheFindings(t *testing.T) {
	for finding, texts := range map[string]map[string]string{
		"still reporting just begun": {"repair.status": "error: just begun"},
		"node n:1 it started with an empty directory, so no replicas are assigned to it " +
			"yet": {"node.refused": "n:1 waits: for its disk"},
		"node n:1 it is out of service": {"node.drain-status": "n:1 draining stuck=1 stuck"},
		"backups night the last backup failed": {"backup.plans": "[" +
			plan.Plan{Name: "night", Last: plan.Result{Error: "full"}}.Text() + "]"},
		"table temp some shards have no leader": {"shard.list": "header\n1.0 0000-ffff 4 0 - - no leader"},
	} {
		onFake(t, finding, func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
			answerEach(fake, texts)
			begin := time.Now()
			findings, now, err := c.Doctor(t.Context(), time.Second)
			require.NoError(t, err)
			require.GreaterOrEqual(t, now.At.Sub(begin), time.Second)
			require.Contains(t, fmt.Sprint(findings), finding)
		})
	}
}

func TestDoctorWaitsUntilANewLeaderCanJudge(t *testing.T) {
	for name, tc := range map[string]struct {
		young, deadline time.Duration
		known           bool
	}{
		"for some seconds":        {5 * time.Second, time.Minute, true},
		"not for ever":            {time.Hour, time.Minute, false},
		"not beyond its deadline": {5 * time.Second, time.Second, false},
	} {
		onFake(t, name, func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
			begin := time.Now()
			answerBy(fake, func(q *wire.Command) string {
				if q.Cmd == "repair.status" && time.Since(begin) < tc.young {
					return "error: just begun"
				}
				return "[]"
			})
			ctx, cancel := context.WithTimeout(t.Context(), tc.deadline)
			defer cancel()
			_, now, err := c.Doctor(ctx, 0)
			require.NoError(t, err)
			require.Equal(t, tc.known, now.Unreported == "")
		})
	}
}

func TestDoctorWaitsForTheNewShardOfASplit(t *testing.T) {
	for takes, reported := range map[time.Duration]bool{3 * time.Second: false, time.Hour: true} {
		onFake(t, takes.String(), func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
			begin := time.Now()
			answerBy(fake, func(q *wire.Command) string {
				switch {
				case q.Cmd != "shard.list":
					return "[]"
				case time.Since(begin) < takes:
					return "header\n1.0 0000-7fff 2 0 a:1 - splits\n1.1 8000-ffff 2 0 - - begins"
				}
				return "header\n1.0 0000-7fff 2 0 a:1 - serves\n1.1 8000-ffff 2 0 a:1 - serves"
			})
			findings, _, err := c.Doctor(t.Context(), 0)
			require.NoError(t, err)
			require.Equal(t, reported, strings.Contains(fmt.Sprint(findings), "no leader"), findings)
		})
	}
}

func TestDoctorWaitsForAnElection(t *testing.T) {
	for name, tc := range map[string]struct {
		reason       string // empty if the shard has a leader again when the reason is asked for
		lasts, waits time.Duration
	}{
		"that ends":           {ops.Electing, 3 * time.Second, 3 * time.Second},
		"that has just ended": {"", time.Millisecond, 500 * time.Millisecond},
		"not for ever":        {ops.Electing, time.Hour, 6 * time.Second},
		"only if it can end":  {"it serves again when 2 are back", time.Hour, 0},
	} {
		onFake(t, name, func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
			setState := func(shard, reason string) {
				answerEach(fake, map[string]string{"shard.list": "header\n1.0 0000-ffff 4 0 " + shard})
				reply := &wire.DddDiagnoseResponse{Err: base.ErrorCodeOf(code.OK)}
				if reason != "" {
					config := &wire.PartitionConfiguration{Pid: &base.Gpid{AppID: 1}, Primary: &base.RPCAddress{}}
					reply.Partitions = []*wire.DddPartitionInfo{{Config: config, Reason: reason}}
				}
				fake.Script(fakekv.Match{RPC: frame.RPCDDDDiagnose}, 0, fakekv.Action{Reply: reply})
			}
			setState("- - no leader", tc.reason)
			election := time.AfterFunc(tc.lasts-time.Microsecond, func() { setState("a:1 - serves", "") })
			defer election.Stop()
			begin := time.Now()
			findings, _, err := c.Doctor(t.Context(), 0)
			require.NoError(t, err)
			require.Equal(t, tc.waits, time.Since(begin))
			require.Equal(t, tc.lasts > tc.waits, strings.Contains(fmt.Sprint(findings), "no leader"), findings)
		})
	}
}

func TestTheWaitForASilentNodeGrowsWithTheTimeout(t *testing.T) {
	for name, tc := range map[string]struct{ timeout, deadline, waits time.Duration }{
		"by default":        {0, time.Hour, ProbeTimeout},
		"a short timeout":   {time.Second, time.Hour, ProbeTimeout},
		"a long timeout":    {time.Minute, time.Hour, 12 * time.Second},
		"a job's timeout":   {time.Hour, time.Hour, 15 * time.Second},
		"an early deadline": {time.Minute, 3 * time.Second, ProbeTimeout},
	} {
		onFake(t, name, func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
			fake.Node(0).Pause()
			ctx, cancel := context.WithTimeout(t.Context(), tc.deadline)
			defer cancel()
			begin := time.Now()
			_, err := c.With(Options{Timeout: tc.timeout}).Snapshot(ctx, Detail{})
			require.NoError(t, err)
			require.Equal(t, tc.waits, time.Since(begin))
		})
	}
}

func TestASilentNodeCostsNoMoreThanTheTimeoutOfTheClient(t *testing.T) {
	memnet.Run(t, func(t *testing.T, network *memnet.Network) {
		fake := fakekv.Start(t, fakekv.Options{Listen: network.Listen})
		timeouts := client.Timeouts{Meta: 300 * time.Millisecond}
		a, err := Open(t.Context(), fake.Metas(), client.WithDialer(network.Dial), client.WithTimeouts(timeouts))
		require.NoError(t, err)
		defer a.Close()
		fake.Node(0).Pause()
		begin := time.Now()
		_, err = a.NodeState(t.Context(), fake.Node(0).Addr())
		require.Equal(t, timeouts.Meta, time.Since(begin))
		require.ErrorIs(t, err, context.DeadlineExceeded)
	})
}

func TestTheStartOfADetectionIsNotRepeated(t *testing.T) {
	onFake(t, "on a slow node", func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
		fake.Node(0).Pause()
		time.AfterFunc(3*time.Second, fake.Node(0).Resume)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err := c.DetectHotkey(ctx, fake.Node(0).Addr(), PartitionID{Table: 1}, false, HotkeyStart)
		<-ctx.Done()
		require.LessOrEqual(t, fake.Count(frame.RPCDetectHotkey), 1)
		require.True(t, isSilence(err), err)
	})
}

func TestDoctorNamesACostlyQueryDespiteASlowNode(t *testing.T) {
	const costs = `[{"table_id":1,"filter":"n = ?","calls":5,"examined":10000,"cost_ns":1}]`
	for name, tc := range map[string]struct {
		timeout, pause, within time.Duration
		nodesHeard             int
	}{
		"a slow node":                 {0, 3 * time.Second, 2 * ProbeTimeout, 3},
		"a paused node":               {0, time.Hour, 2 * ProbeTimeout, 2},
		"a slower node and more time": {time.Minute, 5 * time.Second, 12 * time.Second, 3},
	} {
		onFake(t, name, func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
			answerEach(fake, map[string]string{hotQueriesCommand: costs})
			fake.Node(0).Pause()
			pause := time.AfterFunc(tc.pause, fake.Node(0).Resume)
			defer pause.Stop()
			begin := time.Now()
			findings, now, err := c.With(Options{Timeout: tc.timeout}).Doctor(t.Context(), 0)
			require.NoError(t, err)
			require.LessOrEqual(t, time.Since(begin), tc.within)
			require.Contains(t, fmt.Sprint(findings), fmt.Sprintf("n = ?: %d calls", 5*tc.nodesHeard))
			require.Equal(t, tc.nodesHeard == 3, now.IndexUses != nil, "the silent node may be reading an index")
		})
	}
}

func TestDoctorNamesAQueryThatBeginsWhileItWatches(t *testing.T) {
	const costs = `[{"table_id":1,"filter":"n = ?","calls":5,"examined":10000,"cost_ns":1}]`
	onFake(t, "for a minute", func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
		answerEach(fake, nil)
		time.AfterFunc(50*time.Second, func() { answerEach(fake, map[string]string{hotQueriesCommand: costs}) })
		findings, _, err := c.Doctor(t.Context(), time.Minute)
		require.NoError(t, err)
		require.Contains(t, fmt.Sprint(findings), "n = ?: 15 calls")
	})
}

func TestOnlyPausedDuplicationsAreFindings(t *testing.T) {
	table := Table{Name: "t", Envs: map[string]string{setting.DuplicateTo: setting.DuplicationsText([]setting.Duplication{
		{ID: 1, Metas: []string{"runs:1"}, Table: "t"}, {ID: 2, Metas: []string{"a:1", "b:1"}, Table: "t", Paused: true},
	})}}.report()
	now := &ops.Cluster{Nodes: []*ops.Node{}, Tables: []ops.Table{table}}
	found := fmt.Sprint(ops.Findings(now, now))
	require.Contains(t, found, "dup resume t --to a:1,b:1")
	require.NotContains(t, found, "runs:1")
}

func TestWhatASnapshotHolds(t *testing.T) {
	onFake(t, "the meta level only if it forbids repair", func(t *testing.T, _ *fakekv.Cluster, c *Admin) {
		for level, want := range map[Level]string{LevelBlind: "blind", LevelFrozen: "freezed", LevelSteady: "", LevelLively: ""} {
			_, err := c.SetLevel(t.Context(), level)
			require.NoError(t, err)
			now, err := c.fullSnapshot(t.Context())
			require.NoError(t, err)
			require.Equal(t, want, now.NoRepair)
		}
	})
	onFake(t, "a stuck partition as its shard, also of a dropped table", func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
		require.NoError(t, c.DropTable(t.Context(), "temp", DropOptions{}))
		answerEach(fake, map[string]string{"shard.list": "header\n1.7 0000-ffff 4 0 - - no leader"})
		fake.Script(fakekv.Match{RPC: frame.RPCDDDDiagnose}, 0, fakekv.Action{Reply: &wire.DddDiagnoseResponse{Err: base.ErrorCodeOf(code.OK),
			Partitions: []*wire.DddPartitionInfo{{Config: &wire.PartitionConfiguration{Pid: &base.Gpid{AppID: 1}, Primary: &base.RPCAddress{}}}}}})
		now, err := c.fullSnapshot(t.Context())
		require.NoError(t, err)
		require.Contains(t, fmt.Sprint(ops.Findings(now, now)), `shard 1.7 it has no leader, so the dropped table "temp"`)
	})
	onFake(t, "the sum of a node's disks, although its other calls fail", func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
		fake.Script(fakekv.Match{RPC: frame.RPCArionStatus}, 0, fakekv.Action{Error: "ERR_ACL_DENY"})
		fake.Script(fakekv.Match{RPC: frame.RPCQueryDiskInfo}, 0, fakekv.Action{Delay: time.Second, Reply: &wire.QueryDiskInfoResponse{Err: base.ErrorCodeOf(code.OK),
			DiskInfos: []*wire.DiskInfo{{DiskCapacityMb: 8, DiskAvailableMb: 1}, {DiskCapacityMb: 4, DiskAvailableMb: 2}}}})
		nodes, err := c.NodeReports(t.Context(), Detail{Disks: true})
		require.NoError(t, err)
		require.Equal(t, []int64{12 << 20, 3 << 20}, []int64{nodes[0].Capacity, nodes[0].Free})
		require.ErrorIs(t, nodes[0].Err, client.ErrDenied)
		require.Zero(t, nodes[0].Latency, "only the status call counts")
	})
	onFake(t, "tables for a caller who may not list nodes", func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
		fake.Script(fakekv.Match{RPC: frame.RPCListNodes}, 0, fakekv.Action{Error: "ERR_ACL_DENY"})
		now, err := c.fullSnapshot(t.Context())
		require.ErrorIs(t, err, client.ErrDenied)
		require.Equal(t, err, now.Err)
		now = c.Overview(t.Context())
		require.True(t, now.Limited)
		require.Equal(t, []ops.Table{{ID: 1, Name: "temp", Model: "records", Partitions: 4, Replicas: 3}}, now.Tables)
	})
	onFake(t, "an interrupt is not blamed on the nodes", func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
		fake.Node(0).Pause()
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(ProbeTimeout/2, cancel)
		_, err := c.Snapshot(ctx, Detail{})
		require.ErrorIs(t, err, context.Canceled)
	})
}

// answerStatus has all servers report replicas in these states.
func answerStatus(fake *fakekv.Cluster, states ...arion.ReplicaState) {
	reply := &arion.StatusResponse{Err: base.ErrorCodeOf(code.OK), Node: &arion.NodeEndpoint{}}
	for _, state := range states {
		reply.Replicas = append(reply.Replicas, &arion.ReplicaReport{State: state, Error: "from the report"})
	}
	fake.Script(fakekv.Match{RPC: frame.RPCArionStatus}, 0, fakekv.Action{Reply: reply})
}

// An idle meta server counts as lost for the majority, so only its own report may make it one.
func TestWhichMetaServerIsIdle(t *testing.T) {
	const serving, failed = arion.ReplicaState_SERVING, arion.ReplicaState_FAILED
	for name, tc := range map[string]struct {
		states     []arion.ReplicaState
		page, want string
	}{
		"it serves":            {[]arion.ReplicaState{serving}, "no leader", ""},
		"it reports nothing":   {nil, "starting", ""},
		"its page is empty":    {[]arion.ReplicaState{failed}, "\n", "from the report"},
		"its page is too long": {[]arion.ReplicaState{failed}, strings.Repeat("x", maxReason+1), strings.Repeat("x", maxReason)},
	} {
		onFake(t, name, func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
			answerStatus(fake, tc.states...)
			fake.ServeHTTP(func(_ *fakekv.Node, w http.ResponseWriter, _ *http.Request) {
				_, _ = fmt.Fprint(w, tc.page)
			})
			require.Equal(t, tc.want, c.idle(t.Context(), c.o.Metas[0]))
		})
	}
}

// Plans of commands survey every node. They must not pay for disks and metrics that they ignore.
func TestNodesAreAskedOnlyForWhatIsWanted(t *testing.T) {
	for _, want := range []Detail{{}, {Disks: true}, {Metrics: true}} {
		onFake(t, fmt.Sprintf("%+v", want), func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
			answerStatus(fake)
			fake.ServeHTTP(func(_ *fakekv.Node, w http.ResponseWriter, _ *http.Request) {
				_, _ = fmt.Fprint(w, "up 1")
			})
			nodes, err := c.NodeReports(t.Context(), want)
			require.NoError(t, err)
			require.Equal(t, want.Disks, fake.Count(frame.RPCQueryDiskInfo) > 0)
			require.Equal(t, want.Metrics, nodes[0].Metrics.Has("up"))
		})
	}
}

// What could not be asked must become a finding. Otherwise the doctor calls the cluster well.
func TestGapsOfASnapshotAreFindings(t *testing.T) {
	for call, finding := range map[string]string{
		frame.RPCDDDDiagnose:              "cannot get the list of stuck shards",
		"QUERY_PARTITION_CONFIG_BY_INDEX": "its shards cannot be located",
		frame.RPCQueryDiskInfo:            "does not respond to status requests",
		frame.RPCListApps:                 "cannot get the list of nodes and tables",
	} {
		onFake(t, call, func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
			ok := base.ErrorCodeOf(code.OK)
			answerStatus(fake)
			fake.ServeHTTP(func(*fakekv.Node, http.ResponseWriter, *http.Request) {})
			fake.Script(fakekv.Match{RPC: frame.RPCDDDDiagnose}, 0, fakekv.Action{Reply: &wire.DddDiagnoseResponse{Err: ok}})
			fake.Script(fakekv.Match{RPC: frame.RPCQueryDiskInfo}, 0, fakekv.Action{Reply: &wire.QueryDiskInfoResponse{Err: ok}})
			findings := func() string {
				now, _ := c.fullSnapshot(t.Context()) // the snapshot is valid even with an error
				return fmt.Sprint(ops.Findings(now, now))
			}
			require.NotContains(t, findings(), finding)
			fake.Script(fakekv.Match{RPC: call}, 0, fakekv.Action{Error: "ERR_ACL_DENY"})
			require.Contains(t, findings(), finding)
		})
	}
}

// The pause between two snapshots is chosen by the user, and may be long.
func TestPauseBetweenSnapshots(t *testing.T) {
	onFake(t, "ends at an interrupt", func(t *testing.T, _ *fakekv.Cluster, c *Admin) {
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Minute, cancel)
		begin := time.Now()
		_, _, err := c.Doctor(ctx, time.Hour)
		require.ErrorIs(t, err, context.Canceled)
		require.Equal(t, time.Minute, time.Since(begin))
	})
	onFake(t, "is skipped without a majority", func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
		fake.Meta(1).Pause()
		fake.Meta(2).Pause()
		fake.Script(fakekv.Match{RPC: frame.RPCListNodes}, 0, fakekv.Action{Silence: true})
		begin := time.Now()
		findings, _, err := c.Doctor(t.Context(), time.Hour)
		require.NoError(t, err)
		require.Equal(t, Critical, findings[0].Severity)
		require.Contains(t, findings[0].What, "lost their quorum")
		require.LessOrEqual(t, time.Since(begin), 3*ProbeTimeout)
	})
}

func TestAnArchiveIsIdleWithoutKeptChanges(t *testing.T) {
	table := &Table{Envs: map[string]string{setting.ArchiveChanges: "file:b"}}
	require.Equal(t, "file:b", table.report().IdleArchive)
	table.Envs[setting.KeepChanges] = "0"
	require.Equal(t, "file:b", table.report().IdleArchive)
	table.Envs[setting.KeepChanges] = "60"
	require.Empty(t, table.report().IdleArchive)
}
