package admin_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/arion"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
)

func TestProposalKeepsItsStepsInOrder(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakekv.Cluster, a *admin.Admin) {
		q := exchange[wire.ConfigurationBalancerRequest](t, c, frame.RPCProposeBalancer, &wire.ConfigurationBalancerResponse{Err: success}, func() error {
			return a.Propose(t.Context(), admin.PartitionID{Table: 2, Index: 7}, true,
				admin.Step{Kind: admin.StepCopy, Node: "10.0.0.2:1"}, admin.Step{Kind: admin.StepRemove, Target: "10.0.0.1:1", Node: "10.0.0.3:1"})
		})
		require.Equal(t, []any{&base.Gpid{AppID: 2, PartitionIndex: 7}, true}, []any{q.Gpid, q.Force})
		add, remove := q.ActionList[0], q.ActionList[1]
		require.True(t, add.Target.IsZero(), "to the leader")
		require.Equal(t, "CT_ADD_SECONDARY_FOR_LB 10.0.0.2:1", fmt.Sprint(add.Type, add.Node))
		require.Equal(t, "CT_DOWNGRADE_TO_INACTIVE 10.0.0.3:1 10.0.0.1:1", fmt.Sprint(remove.Type, remove.Node, remove.Target))
	})
}

func TestDiagnoseAsksForAllAndNamesFormerReplicas(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakekv.Cluster, a *admin.Admin) {
		numeric, named := must(base.ParseRPCAddress("10.0.0.1:1")), &base.HostPort{Host: "db2", Port: 2, Kind: 1}
		reply := &wire.DddDiagnoseResponse{Err: success, Partitions: []*wire.DddPartitionInfo{{
			Config:  &wire.PartitionConfiguration{Pid: &base.Gpid{AppID: 2, PartitionIndex: 7}, Primary: &base.RPCAddress{}},
			Dropped: []*wire.DddNodeInfo{{Node: &numeric, HpNode: named}, {Node: &base.RPCAddress{}, HpNode: named}},
			Reason:  "all are down",
		}}}
		var stuck []admin.Stuck
		q := exchange[wire.DddDiagnoseRequest](t, c, frame.RPCDDDDiagnose, reply, func() (err error) {
			stuck, err = a.Diagnose(t.Context())
			return err
		})
		require.Equal(t, &base.Gpid{AppID: -1, PartitionIndex: -1}, q.Pid)
		require.Equal(t, []admin.Stuck{{Partition: admin.PartitionID{Table: 2, Index: 7}, Reason: "all are down", Dropped: []string{"10.0.0.1:1", "db2:2"}}}, stuck)
	})
}

func TestNodeStateOfAServerThatTellsLittle(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakekv.Cluster, a *admin.Admin) {
		state := func(action fakekv.Action) (admin.NodeState, error) {
			c.Script(fakekv.Match{RPC: frame.RPCArionStatus}, 1, action)
			return a.NodeState(t.Context(), c.Node(0).Addr())
		}
		got := must(state(fakekv.Action{Reply: &arion.StatusResponse{Err: success, Node: &arion.NodeEndpoint{Version: "1.0", Boot: 3}}}))
		require.Equal(t, []any{"1.0", int64(3)}, []any{got.Version, got.Boot})
		require.ErrorIs(t, errOf(state(fakekv.Action{})), client.ErrNotSupported, "as Pegasus answers")
		_, err := state(fakekv.Action{Silence: true})
		require.ErrorIs(t, err, client.ErrTimeout)
		require.False(t, admin.IsUnknownOutcome(err))
	})
}

func TestHotkeyDetectionNamesPartitionAndKind(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakekv.Cluster, a *admin.Admin) {
		node, p := c.Node(1).Addr(), admin.PartitionID{Table: 2, Index: 7}
		for writes, kind := range map[bool]wire.HotkeyType{false: wire.HotkeyType_READ, true: wire.HotkeyType_WRITE} {
			var hot string
			q := exchange[wire.DetectHotkeyRequest](t, c, frame.RPCDetectHotkey, &wire.DetectHotkeyResponse{Err: success, HotkeyResult_: new("ada")}, func() (err error) {
				hot, err = a.DetectHotkey(t.Context(), node, p, writes, admin.HotkeyQuery)
				return err
			})
			require.Equal(t, &wire.DetectHotkeyRequest{Type: kind, Action: wire.DetectAction_QUERY, Pid: &base.Gpid{AppID: 2, PartitionIndex: 7}}, q)
			require.Equal(t, "ada", hot)
		}
		c.Script(fakekv.Match{}, 1, fakekv.Action{Reply: &wire.DetectHotkeyResponse{Err: base.ErrorCodeOf(code.Busy), ErrHint: new("none yet")}})
		require.ErrorContains(t, errOf(a.DetectHotkey(t.Context(), node, p, true, admin.HotkeyQuery)), "none yet")
	})
}
