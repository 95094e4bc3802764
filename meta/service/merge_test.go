package service

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/reconcile"
)

// withLostTable is a leader whose catalog has lost a table, and what the node that holds it answers.
func withLostTable(t *testing.T) (*leader, *arion.HoldingsResponse) {
	l := newLeader(t, 1)
	before := l.state
	table := l.create("lost", 1)
	h := &arion.HoldingsResponse{
		Err: base.ErrorCodeOf(code.OK), Node: syncOf(1, "c", nil).Node, ClusterName: "c",
		Obeyed: &arion.CatalogPosition{ClusterID: l.state.Settings.ClusterID, Era: l.state.Position().Era, Version: int64(l.state.Version)},
		Held:   []*arion.HeldReplica{{TableID: table.ID, TableNumber: table.Number, Group: table.Shards[0].Group, ReplicaID: 1}},
	}
	h.Tables, h.Replicas, h.Nodes = reconcile.Desired(l.state, 1)
	l.state = before
	l.answer = func(_, _ string, _, result frame.Message) error {
		*result.(*arion.HoldingsResponse) = *h
		return nil
	}
	return l, h
}

// contended is a group in which other commands come first, so many times.
type contended struct {
	*leader
	times int
}

func (g *contended) Propose(ctx context.Context, c catalog.Command) (catalog.Result, error) {
	if g.times > 0 {
		g.times--
		g.must(&catalog.SetOption{Name: fmt.Sprint("option", g.times)})
	}
	return g.leader.Propose(ctx, c)
}

func TestMergeLosesNoCommandThatCameBetween(t *testing.T) {
	l, _ := withLostTable(t)
	require.Contains(t, l.says("catalog.merge "+address(1)), "the catalog knew 0 of them, now 1")
	l.o.Group = &contended{l, mergeTries + 2}
	_, err := l.run("catalog.merge", address(1), "yes")
	require.ErrorContains(t, err, "try again")
	require.Empty(t, l.state.Tables())

	l.says("catalog.merge " + address(1) + " yes")
	require.NotNil(t, l.state.TableNamed("lost"))
	require.Len(t, l.state.Settings.Options, mergeTries+2)
}

func TestMergeRefusesWhatMakesNoSense(t *testing.T) {
	for why, spoil := range map[string]func(*arion.HoldingsResponse){
		"no replica server":         func(h *arion.HoldingsResponse) { h.Node = nil },
		`cluster "other"`:           func(h *arion.HoldingsResponse) { h.ClusterName = "other" },
		"id 0000000000000007":       func(h *arion.HoldingsResponse) { h.Obeyed.ClusterID = 7 },
		"malformed":                 func(h *arion.HoldingsResponse) { h.Tables[0].PartitionCount = 3 },
		"cannot tell what it holds": func(h *arion.HoldingsResponse) { h.Err = base.ErrorCodeOf(code.Corruption) },
	} {
		l, h := withLostTable(t)
		spoil(h)
		l.refuses("catalog.merge "+address(1)+" yes", why)
	}
}

// syncHolding is the SYNC of the server that gave the answer h.
func syncHolding(h *arion.HoldingsResponse) *arion.SyncRequest {
	q, r := syncOf(1, "c", h.Obeyed), h.Held[0]
	q.Replicas = []*arion.ReplicaReport{{TableID: r.TableID, TableNumber: r.TableNumber, Group: r.Group, ReplicaID: r.ReplicaID}}
	return q
}

func TestOnlyAServerMissedByTheRebuildIsMergedUnasked(t *testing.T) {
	for _, missing := range []bool{false, true} {
		l, h := withLostTable(t)
		l.state.Node(1).Missing = missing
		require.Equal(t, code.InconsistentState, l.sync(l.ctx, syncHolding(h), l.now, "").Err.Code())
		l.done.Wait()
		r := l.sync(l.ctx, syncHolding(h), l.now, "")
		require.Equal(t, missing, r.Err.Code() == code.OK)
		require.Equal(t, missing, len(r.Replicas) == 1)
		require.Empty(t, r.Gone)
	}
}

func TestLateServerIsAskedAgainAfterAFailure(t *testing.T) {
	l, h := withLostTable(t)
	l.state.Node(1).Missing = true
	for _, c := range []code.Code{code.Busy, code.OK} {
		h.Err = base.ErrorCodeOf(c)
		l.sync(l.ctx, syncHolding(h), l.now, "")
		l.done.Wait()
		require.Equal(t, c == code.OK, l.state.TableNamed("lost") != nil)
	}
}

func TestMergeAsksThoseThatKnowMoreAndNoStrangers(t *testing.T) {
	l, h := withLostTable(t)
	l.sync(l.ctx, syncOf(9, "another cluster", nil), l.now, "")
	require.Contains(t, l.says("catalog.merge"), "nothing to take in")
	l.sync(l.ctx, syncHolding(h), l.now, "")
	require.Contains(t, l.says("catalog.merge yes"), "table 1 lost comes back, 4 partitions, available")
	require.Equal(t, []string{address(1) + " " + frame.RPCArionHoldings}, l.calls)
	require.False(t, l.o.Tracker.Disobeyed(), "tables can be made again")
}

// A leader that has not heard the nodes yet would say that there is nothing to take in.
func TestYoungLeaderDoesNotMerge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _ := withLostTable(t)
		l.o.Tracker.Lead()
		l.refuses("catalog.merge yes", "just begun to lead")
	})
}

// The operator decides by the dry run, so it must name each table that clients would see changed.
func TestDryRunOfAMergeNamesWhatWouldChange(t *testing.T) {
	for want, lost := range map[string]catalog.Command{
		"table 1 a becomes b, 4 partitions, available": &catalog.RenameTable{OldName: "a", NewName: "b"},
		"table 1 a becomes a, 4 partitions, dropped":   &catalog.DropTable{Name: "a"},
		"table 1 a becomes a, 8 partitions, available": &catalog.DoublePartitions{Name: "a", Count: 8},
	} {
		l := newLeader(t, 1)
		l.create("a", 1)
		l.create("unchanged", 1)
		before := l.state
		l.must(lost)
		require.Equal(t, []string{want}, tablesBack(before, l.state))
	}
}

// Looking must not lift the block on new tables, as a real merge does.
func TestDryRunOfAMergeForgetsNoRefusal(t *testing.T) {
	l, h := withLostTable(t)
	l.sync(l.ctx, syncHolding(h), l.now, "")
	require.Contains(t, l.says("catalog.merge"), "nothing was changed")
	require.True(t, l.o.Tracker.Disobeyed())
}

// A merge of only some of the named servers would be taken for complete.
func TestMergeNeedsEveryServerThatIsNamed(t *testing.T) {
	l, _ := withLostTable(t)
	holds := l.answer
	l.answer = func(addr, name string, arg, result frame.Message) error {
		if addr == address(2) {
			return rpc.ErrUnreachable
		}
		return holds(addr, name, arg, result)
	}
	l.refuses("catalog.merge "+address(1)+" "+address(2)+" yes", address(2))
}

// The command is sent again if its answer is lost.
func TestSecondMergeFindsEverythingKnown(t *testing.T) {
	l, _ := withLostTable(t)
	l.says("catalog.merge " + address(1) + " yes")
	before := l.state.Tables()
	l.silence()
	require.Regexp(t, "^server .* knew 1 of them, now 1\ndone$", l.says("catalog.merge "+address(1)+" yes"))
	require.Equal(t, before, l.state.Tables())
}

// A late server syncs every second, but reading its logs may take minutes.
func TestLateServerIsMergedOnceAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, h := withLostTable(t)
		l.state.Node(1).Missing = true
		l.o.Caller = hanging{}

		l.running.Store(maxRunning) // an attempt that finds no room must not block later ones
		l.takeIn(l.state, h.Node)
		l.running.Store(0)

		for range 3 {
			l.takeIn(l.state, h.Node)
			time.Sleep(writeTimeout)
			require.EqualValues(t, 1, l.running.Load())
		}
		time.Sleep(mergeTimeout)
		require.Zero(t, l.running.Load())
	})
}
