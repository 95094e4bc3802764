package commands_test

import (
	"context"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/commands"
	"github.com/arionkv/arion/meta/dispatch"
	"github.com/arionkv/arion/meta/track"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/test/metatest"
)

// Commands run on goroutines of their own, where a panic ends the server.
func TestNoArgumentsBreakACommand(t *testing.T) {
	l, r := newLeader(t, 3), rand.New(rand.NewPCG(1, 1))
	l.Create("a", 1, 2, 3)
	l.Silence(1, 2)
	words := []string{"", "a", "a.0", "a.-1", "1", "-1", ".", "all", "{}", "null", metatest.Here, metatest.Address(1), "every=-", "keep=-", "\xff"}
	for _, name := range commands.Names() {
		for i := range 100 {
			args := make([]string, i%8)
			for j := range args {
				args[j] = words[r.IntN(len(words))]
			}
			require.NotPanics(t, func() { _, _ = l.Run(name, args...) }, "%s %q", name, args)
		}
	}
}

// "setting replica_repair_delay 5 m" must not look as if it had been carried out.
func TestSettingWithAWordTooMany(t *testing.T) {
	newLeader(t, 0).Refuses("setting replica_repair_delay 5 m", "wrong arguments")
}

func TestDrainEndsWithAWordForScripts(t *testing.T) {
	for name, tc := range map[string]struct {
		nodes     []int64 // of the table; the first leads
		how, want string
	}{
		"holds nothing":           {[]int64{2, 3}, "", "drained"},
		"another node is free":    {[]int64{2, 1}, "", "moving"},
		"no node is free":         {[]int64{2, 1, 3}, "", "stuck"},
		"its leader can still go": {[]int64{1, 2, 3}, "", "moving"},
		"leads nothing":           {[]int64{2, 1}, "leaders", "relieved"},
		"a follower can lead":     {[]int64{1, 2}, "leaders", "moving"},
		"has the only replica":    {[]int64{1}, "leaders", "stuck"},
	} {
		l := newLeader(t, 3)
		l.Create("a", tc.nodes...)
		l.Says("node.drain " + metatest.Address(1) + " " + tc.how)
		require.Regexp(t, "^"+metatest.Address(1)+".* "+tc.want+"\n$", l.Says("node.drain-status"), name)
		require.Regexp(t, " active\n$", l.Says("node.drain-status "+metatest.Address(2)))
	}
}

// An operator stops a node that is drained. A replica on its way out still votes, and with two replicas nothing commits without it.
func TestNodeIsNotDrainedWhileItVotes(t *testing.T) {
	l := newLeader(t, 2)
	l.Create("a", 2, 1)
	l.Says("node.drain " + metatest.Address(1))
	l.Must(&catalog.RetireReplica{TableID: 1, ReplicaID: 2})
	require.Regexp(t, " moving\n$", l.Says("node.drain-status"))
	l.Must(&catalog.RemoveReplica{TableID: 1, ReplicaID: 2})
	require.Regexp(t, " drained\n$", l.Says("node.drain-status"))
}

func TestYoungLeaderGivesNoVerdict(t *testing.T) {
	l := newLeader(t, 3)
	l.Create("a", 1, 2, 3)
	l.Silence(1, 2)
	require.Contains(t, l.Says("repair.status"), "1.0 no leader: 1 of 3")
	l.Tracker.Lead()
	l.Refuses("repair.status", "just become the leader")
	l.Refuses("shard.recover all yes", "just become the leader")
}

func TestBalancePlanMovesNothing(t *testing.T) {
	l := newLeader(t, 2)
	l.Create("a", 1)
	l.Create("b", 1)
	require.Regexp(t, `^1 replicas and 0 leaders .*\nreplica \d.0 `+metatest.Address(1)+" -> "+metatest.Address(2), l.Says("balance.plan"))
	require.Empty(t, l.Proposed)
}

func TestAddingAMetaTwiceMakesOnePlace(t *testing.T) {
	l := newLeader(t, 0)
	l.Must(&catalog.RecordMeta{ReplicaID: 1, NodeID: 100, Address: l.Address(1)})
	require.Equal(t, l.Says("meta.add "+l.Address(2)), l.Says("meta.add "+l.Address(2)))
	l.Refuses("meta.add "+l.Address(1), "is already a meta server")
	l.Refuses("meta.add "+l.Address(3), "another membership change")
	require.Contains(t, l.Says("meta.list"), "joining -")

	l.Must(&catalog.SetMeta{ReplicaID: 2, State: catalog.MetaVoting})
	require.Contains(t, l.Says("meta.list"), "voting silent")
	l.Answer = metatest.StatusOf(l.Address(2), 200, 1, &arion.ReplicaReport{State: arion.ReplicaState_CLOSING})
	require.Contains(t, l.Says("meta.list"), "voting out")
	l.Says("meta.remove 2")
	require.Contains(t, l.Says("meta.remove 2"), "already leaving")
	l.Refuses("meta.add "+l.Address(2), "is already a meta server (leaving); wait until meta.list shows it as removed")
	l.Must(&catalog.SetMeta{ReplicaID: 2, State: catalog.MetaRemoved})
	require.Equal(t, []string{l.Address(1)}, l.MetaServers())
}

// The shell shows the first line as the summary, and each further one as a shard.
func TestRefusedServersAreInTheSummaryOfTheStatus(t *testing.T) {
	l := newLeader(t, 3)
	l.Create("a", 1, 2, 3)
	l.Silence(1, 2)
	stranger := &arion.NodeEndpoint{NodeID: 9, RPCAddress: metatest.Address(9)}
	l.Tracker.Refused(&arion.SyncRequest{Node: stranger}, track.Refusal{Node: stranger})
	text, err := l.Run("repair.status")
	require.NoError(t, err)
	require.Regexp(t, `^1 shards .* 1 replica servers do not obey.*\n1\.0 `, text)
}

// A command waits for an election. If none comes, it says so and leaves no doubt about its outcome.
func TestCommandWithoutALeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, began := newLeader(t, 1), time.Now()
		l.Leads = false
		require.Equal(t, "error: no meta server is the leader", l.Commands.Call("node.drain", []string{metatest.Address(1)}))
		require.Equal(t, dispatch.WriteTimeout, time.Since(began))
		require.Empty(t, l.Calls)
	})
}

// A leader that is cut off may have been deposed. It must neither show its catalog nor act on it.
func TestNoCommandRunsWithoutAQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t, 1)
		l.Group = metatest.CutOff{Fake: l.Fake}
		for _, name := range commands.Names() {
			_, err := l.Run(name, metatest.Address(1))
			require.EqualError(t, err, context.DeadlineExceeded.Error(), name)
		}
		require.Empty(t, l.Proposed)
	})
}

// A rejection by the catalog keeps its Pegasus status for scripts, and programs get the API's code.
func TestErrorsHaveCodesForWhoAsks(t *testing.T) {
	l := newLeader(t, 1)
	l.Create("a", 1)
	call := l.Client()
	for command, want := range map[string][2]string{
		"node.resume n":        {"error: no node has", "error: [not_found] no node has"},
		"shard.list b":         {`error: table "b"`, `error: [no_table] table "b"`},
		"node.resume":          {"error: wrong arguments", "error: [invalid] wrong arguments"},
		"bulk_load.start b {}": {"error: ERR_APP_NOT_EXIST: there is no table", "error: [no_table] ERR_APP_NOT_EXIST: "},
		"shard.split a.0 1":    {"error: ERR_INVALID_PARAMETERS: ", "error: [invalid] ERR_INVALID_PARAMETERS: "},
	} {
		for i, codes := range []bool{false, true} {
			words, answer := strings.Fields(command), new(base.String)
			call(frame.RPCCLICall, &dispatch.Envelope{Request: &admin.Command{Cmd: words[0], Arguments: words[1:]}, Codes: codes}, answer)
			require.True(t, strings.HasPrefix(answer.V, want[i]), "%s: %s", command, answer.V)
		}
	}
}

// Two servers that each take the other for the leader must not pass a request back and forth.
func TestForwardedCommandGoesNoFurther(t *testing.T) {
	l, pool := newLeader(t, 1), rpc.NewPool(rpc.PoolOptions{})
	defer pool.Close()
	l.Leads, l.Elsewhere = false, 2
	addr := l.Listen()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, name := range []string{"node.drain", "server-stat"} {
		err := pool.Call(ctx, addr, frame.RPCCLICall+dispatch.Forwarded, &admin.Command{Cmd: name, Arguments: []string{metatest.Address(1)}}, new(base.String))
		require.Equal(t, code.Busy, code.Of(err), name)
	}
	require.Empty(t, l.Calls)
}

// Nodes sync with the leader only, so to a follower all of them look dead after a while.
func TestFollowerDoesNotCallNodesDead(t *testing.T) {
	l := forwardingTo(t, rpc.ErrUnreachable, "75")
	require.NotContains(t, l.Commands.Call("server-stat", nil), "alive")
	require.Equal(t, "75", l.Commands.Call("meta.live_percentage", nil), "the answer of the leader")
}

func TestCommandWithoutAnOutcome(t *testing.T) {
	for why, unknown := range map[error]bool{context.DeadlineExceeded: true, context.Canceled: true, fault.Errorf(fault.Busy, "full"): false} {
		l := newLeader(t, 1)
		l.Group = metatest.Undecided{Fake: l.Fake, Why: why}
		_, err := l.Run("node.drain", metatest.Address(1))
		require.Equal(t, unknown, strings.Contains(err.Error(), ops.OutcomeUnknown), err)
	}
}

func TestForwardedCommandWithoutAnAnswer(t *testing.T) {
	for first, unknown := range map[error]bool{io.ErrUnexpectedEOF: true, rpc.ErrUnreachable: false, code.Errorf(code.Busy, "deposed"): false} {
		l := newLeader(t, 1)
		l.Leads, l.Elsewhere = false, 2
		l.Answer = func(string, string, frame.Message, frame.Message) error {
			if len(l.Calls) == 1 {
				return first
			}
			l.Close() // the time is up
			return rpc.ErrUnreachable
		}
		_, err := l.Run("node.drain", metatest.Address(1))
		require.Equal(t, unknown, strings.Contains(err.Error(), ops.OutcomeUnknown), err)
	}
}

// A removal cannot be called off and keeps all others from beginning, that of a dead server too.
func TestRemovalOfAMetaLeavesAMajority(t *testing.T) {
	for name, tc := range map[string]struct {
		metas   uint64
		dead    []uint64
		remove  string
		refused bool
	}{
		"all are there":              {3, nil, "2", false},
		"the dead one":               {3, []uint64{3}, "3", false},
		"a living one beside a dead": {3, []uint64{3}, "2", true},
		"the leader beside a dead":   {3, []uint64{3}, "1", true},
		"three of four are left":     {5, []uint64{5}, "2", false},
		"two of four are left":       {5, []uint64{4, 5}, "2", true},
		"the only one":               {1, nil, "1", true},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLeader(t, 0)
			for id := uint64(1); id <= tc.metas; id++ {
				l.Must(&catalog.RecordMeta{ReplicaID: id, NodeID: int64(id), Address: l.Address(id)})
			}
			l.Answer = func(addr, name string, arg, result frame.Message) error {
				if slices.ContainsFunc(tc.dead, func(id uint64) bool { return l.Address(id) == addr }) {
					return rpc.ErrUnreachable
				}
				return metatest.StatusOf(addr, 1, 1, &arion.ReplicaReport{State: arion.ReplicaState_SERVING})(addr, name, arg, result)
			}
			_, err := l.Run("meta.remove", tc.remove)
			require.Equal(t, tc.refused, err != nil, err)
			require.Equal(t, !tc.refused, l.Catalog.MetaChanging())
		})
	}
}

// forwardingTo returns a follower whose first forwarded command fails with first, and whose later
// ones are answered with then.
func forwardingTo(t *testing.T, first error, then string) *leader {
	l := newLeader(t, 0)
	l.Leads, l.Elsewhere = false, 2
	l.Answer = func(_, _ string, _, result frame.Message) error {
		if l.Signal.Fire(); len(l.Calls) == 1 {
			return first
		}
		result.(*base.String).V = then
		return nil
	}
	return l
}

func TestSplitIsForwardedAgainOnlyIfItWasNotExecuted(t *testing.T) {
	l := forwardingTo(t, rpc.ErrConnectionLost, "split again")
	l.Refuses("shard.split a.0", ops.OutcomeUnknown)
	require.Len(t, l.Calls, 1)

	forwardingTo(t, rpc.ErrUnreachable, "split").Says("shard.split a.0")
	forwardingTo(t, code.Errorf(code.Busy, "deposed"), "split").Says("shard.split a.0")
}

func TestLoadsAndBackupsAreForwardedOnce(t *testing.T) {
	for _, line := range []string{"bulk_load.start a {}", "backup.create once file:b every=- keep=2"} {
		l := forwardingTo(t, rpc.ErrConnectionLost, "started again")
		l.Refuses(line, ops.OutcomeUnknown)
		require.Len(t, l.Calls, 1, line)
	}
}

// The repetition may be refused just because the first attempt has succeeded.
func TestRefusalAfterALostAnswerStaysInDoubt(t *testing.T) {
	forwardingTo(t, rpc.ErrConnectionLost, "error: no node").Refuses("node.forget n", ops.OutcomeUnknown)
	forwardingTo(t, rpc.ErrConnectionLost, "forgotten").Says("node.forget n")
	_, err := forwardingTo(t, rpc.ErrUnreachable, "error: no node").Run("node.forget", "n")
	require.EqualError(t, err, "no node")
}
