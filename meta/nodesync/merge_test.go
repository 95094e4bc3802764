package nodesync

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/dispatch"
	"github.com/arionkv/arion/meta/reconcile"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/test/metatest"
	"github.com/arionkv/arion/test/skip"
)

// withLostTable is a leader whose catalog has lost a table, and what the node that holds it answers.
func withLostTable(t *testing.T) (*leader, *arion.HoldingsResponse) {
	l := newLeader(t, 1)
	before := l.Catalog
	table := l.Create("lost", 1)
	h := &arion.HoldingsResponse{
		Err: base.ErrorCodeOf(code.OK), Node: metatest.SyncOf(1, "c", nil).Node, ClusterName: "c",
		Obeyed: &arion.CatalogPosition{ClusterID: l.Catalog.Settings.ClusterID, Era: l.Catalog.Position().Era, Version: int64(l.Catalog.Version)},
		Held:   []*arion.HeldReplica{{TableID: table.ID, TableNumber: table.Number, Group: table.Shards[0].Group, ReplicaID: 1}},
	}
	h.Tables, h.Replicas, h.Nodes = reconcile.Desired(l.Catalog, 1)
	l.Catalog = before
	l.Answer = func(_, _ string, _, result frame.Message) error {
		*result.(*arion.HoldingsResponse) = *h
		return nil
	}
	return l, h
}

// contended is a group in which other commands come first, so many times.
type contended struct {
	*metatest.Fake
	times int
}

func (g *contended) Propose(ctx context.Context, c catalog.Command) (catalog.Result, error) {
	if g.times > 0 {
		g.times--
		g.Must(&catalog.SetOption{Name: fmt.Sprint("option", g.times)})
	}
	return g.Fake.Propose(ctx, c)
}

func TestMergeLosesNoCommandThatCameBetween(t *testing.T) {
	l, _ := withLostTable(t)
	require.Contains(t, l.Says("catalog.merge "+metatest.Address(1)), "0 were in the catalog before the merge, 1 after it")
	l.Group = &contended{l.Fake, 5 + 2}
	_, err := l.Run("catalog.merge", metatest.Address(1), "yes")
	require.ErrorContains(t, err, "try again")
	require.Empty(t, l.Catalog.Tables())

	l.Says("catalog.merge " + metatest.Address(1) + " yes")
	require.NotNil(t, l.Catalog.TableNamed("lost"))
	require.Len(t, l.Catalog.Settings.Options, 5+2)
}

func TestMergeRefusesWhatMakesNoSense(t *testing.T) {
	for why, spoil := range map[string]func(*arion.HoldingsResponse){
		"not a replica server":     func(h *arion.HoldingsResponse) { h.Node = nil },
		`cluster "other"`:          func(h *arion.HoldingsResponse) { h.ClusterName = "other" },
		"id 0000000000000007":      func(h *arion.HoldingsResponse) { h.Obeyed.ClusterID = 7 },
		"malformed":                func(h *arion.HoldingsResponse) { h.Tables[0].PartitionCount = 3 },
		"cannot list its replicas": func(h *arion.HoldingsResponse) { h.Err = base.ErrorCodeOf(code.Corruption) },
	} {
		l, h := withLostTable(t)
		spoil(h)
		l.Refuses("catalog.merge "+metatest.Address(1)+" yes", why)
	}
}

// syncHolding is the SYNC of the server that gave the answer h.
func syncHolding(h *arion.HoldingsResponse) *arion.SyncRequest {
	q, r := metatest.SyncOf(1, "c", h.Obeyed), h.Held[0]
	q.Replicas = []*arion.ReplicaReport{{TableID: r.TableID, TableNumber: r.TableNumber, Group: r.Group, ReplicaID: r.ReplicaID}}
	return q
}

func TestOnlyAServerMissedByTheRebuildIsMergedUnasked(t *testing.T) {
	skip.IfShort(t)
	for _, missing := range []bool{false, true} {
		l, h := withLostTable(t)
		l.Catalog.Node(1).Missing = missing
		require.Equal(t, code.InconsistentState, l.Sync(l.Context(), syncHolding(h), l.Time, "").Err.Code())
		for l.Running() > 0 {
			time.Sleep(time.Second)
		}
		r := l.Sync(l.Context(), syncHolding(h), l.Time, "")
		require.Equal(t, missing, r.Err.Code() == code.OK)
		require.Equal(t, missing, len(r.Replicas) == 1)
		require.Empty(t, r.Gone)
	}
}

func TestLateServerIsAskedAgainAfterAFailure(t *testing.T) {
	skip.IfShort(t)
	l, h := withLostTable(t)
	l.Catalog.Node(1).Missing = true
	for _, c := range []code.Code{code.Busy, code.OK} {
		h.Err = base.ErrorCodeOf(c)
		l.Sync(l.Context(), syncHolding(h), l.Time, "")
		for l.Running() > 0 {
			time.Sleep(time.Second)
		}
		require.Equal(t, c == code.OK, l.Catalog.TableNamed("lost") != nil)
	}
}

func TestMergeAsksThoseThatKnowMoreAndNoStrangers(t *testing.T) {
	l, h := withLostTable(t)
	l.Sync(l.Context(), metatest.SyncOf(9, "another cluster", nil), l.Time, "")
	require.Contains(t, l.Says("catalog.merge"), "nothing to merge")
	l.Sync(l.Context(), syncHolding(h), l.Time, "")
	require.Contains(t, l.Says("catalog.merge yes"), "table 1 lost is restored, 4 partitions, available")
	require.Equal(t, []string{metatest.Address(1) + " " + frame.RPCArionHoldings}, l.Calls)
	require.False(t, l.Tracker.Disobeyed(), "tables can be made again")
}

// A leader that has not heard the nodes yet would say that there is nothing to merge.
func TestYoungLeaderDoesNotMerge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _ := withLostTable(t)
		l.Tracker.Lead()
		l.Refuses("catalog.merge yes", "just become the leader")
	})
}

// Looking must not lift the block on new tables, as a real merge does.
func TestDryRunOfAMergeForgetsNoRefusal(t *testing.T) {
	l, h := withLostTable(t)
	l.Sync(l.Context(), syncHolding(h), l.Time, "")
	require.Contains(t, l.Says("catalog.merge"), "nothing was changed")
	require.True(t, l.Tracker.Disobeyed())
}

// A merge of only some of the named servers would be taken for complete.
func TestMergeNeedsEveryServerThatIsNamed(t *testing.T) {
	l, _ := withLostTable(t)
	holds := l.Answer
	l.Answer = func(addr, name string, arg, result frame.Message) error {
		if addr == metatest.Address(2) {
			return rpc.ErrUnreachable
		}
		return holds(addr, name, arg, result)
	}
	l.Refuses("catalog.merge "+metatest.Address(1)+" "+metatest.Address(2)+" yes", metatest.Address(2))
}

// The command is sent again if its answer is lost.
func TestSecondMergeFindsEverythingKnown(t *testing.T) {
	l, _ := withLostTable(t)
	l.Says("catalog.merge " + metatest.Address(1) + " yes")
	before := l.Catalog.Tables()
	l.Silence()
	require.Regexp(t, "^server .* 1 were in the catalog before the merge, 1 after it\ndone$",
		l.Says("catalog.merge "+metatest.Address(1)+" yes"))
	require.Equal(t, before, l.Catalog.Tables())
}

// A late server syncs every second, but reading its logs may take minutes.
func TestLateServerIsMergedOnceAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, h := withLostTable(t)
		l.Catalog.Node(1).Missing = true
		l.Caller = metatest.Hanging{}

		release := l.Overload() // an attempt that finds no room must not block later ones
		l.mergeLateServer(l.Catalog, h.Node)
		release()

		for range 3 {
			l.mergeLateServer(l.Catalog, h.Node)
			time.Sleep(dispatch.WriteTimeout)
			require.EqualValues(t, 1, l.Running())
		}
		time.Sleep(2 * time.Minute)
		require.Zero(t, l.Running())
	})
}

// The shell recognises an unknown outcome by the end of the error.
func TestEveryChangeWithoutAnOutcomeSaysSo(t *testing.T) {
	l := newLeader(t, 4)
	l.Create("a", 1, 2, 3)
	l.Silence(1, 2)
	l.Answer = metatest.StatusOf(metatest.Address(3), 3, 1, &arion.ReplicaReport{TableID: 1, Group: l.Catalog.Shard(1, 0).Group, ReplicaID: 3})
	l.SetPlan(plan.Plan{Name: "p"})
	l.PutFile("bulk_load_info", `{"partition_count":4}`)
	id := l.Save(backup.Manifest{Plan: "p", Tables: metatest.SavedTable("a", 1)})
	lost, _ := withLostTable(t)
	for command, on := range map[string]*leader{
		"backup.restore file:./ " + id + " a b until=- replicas=-": l,
		`bulk_load.start a {"url":"file:./"}`:                      l,
		"backup.create q file:./ every=- keep=-":                   l,
		"backup.cancel p":                                          l,
		"shard.recover a yes":                                      l,
		"shard.split a.0":                                          l,
		"setting copies 1":                                         l,
		"udf.put a.lua x":                                          l,
		"catalog.merge " + metatest.Address(1) + " yes":            lost,
	} {
		on.Group = metatest.Undecided{Fake: on.Fake, Why: context.DeadlineExceeded}
		words := strings.Fields(command)
		_, err := on.Run(words[0], words[1:]...)
		assert.Regexp(t, ops.OutcomeUnknown+"$", err, command)
	}
}
