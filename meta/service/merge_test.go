package service

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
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
		Obeyed: &arion.CatalogPlace{ClusterID: l.state.Settings.ClusterID, Era: l.state.Place().Era, Version: int64(l.state.Version)},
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
