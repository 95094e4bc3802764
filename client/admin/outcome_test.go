package admin_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
)

func TestUnreadableAnswerIsNoRefusal(t *testing.T) {
	c, a, ctx := setup(t)
	c.Script(fakekv.Match{RPC: "RENAME_APP"}, 0, fakekv.Action{Reply: &base.String{V: "?"}})
	err := a.RenameTable(ctx, "a", "b")
	require.True(t, admin.IsUnknownOutcome(err), "%v", err)
	require.Equal(t, 1, c.Count("RENAME_APP"))
}

// The first server may have done it, whatever the others say afterwards.
func TestDoubtOutlastsLaterRefusals(t *testing.T) {
	for name, first := range map[string]fakekv.Action{
		"timeout": {Error: "ERR_TIMEOUT"}, "unreadable": {Reply: &base.String{V: "?"}}, "lost": {Disconnect: true},
	} {
		t.Run(name, func(t *testing.T) {
			c, a, ctx := setup(t)
			drop := fakekv.Match{RPC: "DROP_APP"}
			c.Script(drop, 0, fakekv.Action{Error: "ERR_SERVICE_NOT_ACTIVE"})
			c.Script(drop, 1, first)
			ctx, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
			defer cancel()
			err := a.DropTable(ctx, "a", admin.DropOptions{})
			require.True(t, admin.IsUnknownOutcome(err) || c.Count("DROP_APP") == 0, "%v", err)
		})
	}
}

func TestLargeNumbersDoNotWrap(t *testing.T) {
	c, a, ctx := setup(t)
	count, drop := wire.NewConfigurationSetMaxReplicaCountRequest(), wire.NewConfigurationDropAppRequest()
	sent := make(chan []byte, 2)
	for _, rpc := range []string{"SET_MAX_REPLICA_COUNT", "DROP_APP"} {
		c.Script(fakekv.Match{RPC: rpc}, 1, fakekv.Action{Answer: func(_ *fakekv.Node, args []byte) frame.Message {
			sent <- bytes.Clone(args)
			return nil
		}})
	}
	_, err := a.SetReplicaCount(ctx, "none", 1<<32+1)
	require.Error(t, err)
	require.NoError(t, frame.Decode(<-sent, count))
	require.EqualValues(t, math.MaxInt32, count.MaxReplicaCount)

	require.NoError(t, a.DropTable(ctx, "none", admin.DropOptions{Reserve: math.MaxInt64}))
	require.NoError(t, frame.Decode(<-sent, drop))
	require.Positive(t, drop.Options.GetReserveSeconds())
}

func TestProposalWithoutAnAddressIsNotSent(t *testing.T) {
	c, a, ctx := setup(t)
	err := a.Propose(ctx, admin.PartitionID{}, false, admin.Step{Kind: admin.StepAdd, Node: "10.0.0.1:1"}, admin.Step{Kind: admin.StepRemove, Node: "?"})
	require.ErrorIs(t, err, client.ErrInvalidArgument)
	require.Zero(t, c.Count("PROPOSE_BALANCER"))
}

func TestUntypedCallsAreRepeatedOnlyIfAllowed(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakekv.Cluster, a *admin.Admin) {
		arg, reply := wire.NewConfigurationListNodesRequest(), wire.NewConfigurationListNodesResponse()
		loseOne := func() { c.Script(fakekv.Match{RPC: frame.RPCListNodes}, 1, fakekv.Action{Disconnect: true}) }
		frozen := func() error { return code.Errorf(code.StateFreezed, "%d nodes", len(reply.Infos)) }
		loseOne()
		require.True(t, admin.IsUnknownOutcome(a.Meta(t.Context(), frame.RPCListNodes, arg, reply, false, frozen)))
		loseOne()
		require.True(t, admin.IsUnknownOutcome(a.Node(t.Context(), c.Meta(0).Addr(), frame.RPCListNodes, arg, reply)))
		require.Equal(t, 2, c.Count(frame.RPCListNodes))

		loseOne()
		err := a.Meta(t.Context(), frame.RPCListNodes, arg, reply, true, frozen)
		require.ErrorIs(t, err, admin.ErrFrozen)
		require.ErrorContains(t, err, "3 nodes", "the caller judges a reply that is filled in")
	})
}

func TestCommandForANodeThatIsDownSurelyDidNotRun(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakekv.Cluster, a *admin.Admin) {
		c.Node(1).Stop()
		_, err := a.RemoteCommand(t.Context(), c.Node(1).Addr(), "help")
		require.ErrorIs(t, err, client.ErrUnavailable)
		require.False(t, admin.IsUnknownOutcome(err), "%v", err)
	})
}

// A tool that calls several servers joins their errors. One lost reply makes the outcome of the whole
// unknown, wherever it stands among the others.
func TestUnknownOutcomeAmongSeveralErrors(t *testing.T) {
	refused := &admin.Error{Kind: admin.ErrBusy}
	lost := &admin.Error{Kind: client.ErrTimeout, Unknown: true}
	for name, tc := range map[string]struct {
		err  error
		want bool
	}{
		"no error":           {nil, false},
		"only refusals":      {errors.Join(refused, refused), false},
		"lost first":         {errors.Join(lost, refused), true},
		"lost last":          {errors.Join(refused, lost), true},
		"joined and wrapped": {fmt.Errorf("drain: %w", errors.Join(refused, lost)), true},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, tc.want, admin.IsUnknownOutcome(tc.err))
		})
	}
}

// Many callers only log an error. Its text must warn whoever reads the log not to repeat blindly.
func TestTextOfAnErrorTellsOfAnUnknownOutcome(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakekv.Cluster, a *admin.Admin) {
		require.NotContains(t, a.RenameTable(t.Context(), "none", "new").Error(), "unknown")

		c.Script(fakekv.Match{RPC: "RENAME_APP"}, 1, fakekv.Action{Disconnect: true})
		require.Regexp(t, `^rename-table temp: .* \(outcome unknown\)$`, a.RenameTable(t.Context(), "temp", "new"))
	})
}
