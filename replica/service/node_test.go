package service

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/remotecmd"
	"github.com/arionkv/arion/test/gatetest"
)

func TestStatusAndHoldings(t *testing.T) {
	s := serve(t, gatetest.Options{})
	for brief, want := range map[bool]int{false: 2, true: 0} {
		got := ask(s, frame.RPCArionStatus, &arion.StatusRequest{Brief: brief}, arion.NewStatusResponse())
		require.Len(t, got.Replicas, want)
		require.EqualValues(t, 1, got.Node.NodeID, "by which the metas tell who is at an address")
	}
	got := ask(s, frame.RPCArionHoldings, arion.NewHoldingsRequest(), arion.NewHoldingsResponse())
	require.Equal(t, code.OK, got.Err.Code())
	require.Len(t, got.Held, 2)
	for _, held := range got.Held {
		require.Equal(t, s.replica(held.Shard).Group(), held.Group)
	}
}

// `meta rebuild` must not take a node that cannot read its files for one that holds nothing.
func TestUnreadableHoldingsAreAnError(t *testing.T) {
	s := serve(t, gatetest.Options{Follows: true})
	shards := filepath.Dir(s.replica(0).Dir())
	require.NoError(t, errors.Join(os.Rename(shards, shards+".away"), os.WriteFile(shards, nil, 0o600)))
	got := ask(s, frame.RPCArionHoldings, arion.NewHoldingsRequest(), arion.NewHoldingsResponse())
	require.NoError(t, errors.Join(os.Remove(shards), os.Rename(shards+".away", shards)))
	require.NotEqual(t, code.OK, got.Err.Code())
}

func TestChangeMemberSaysWhyNot(t *testing.T) {
	s := serve(t, gatetest.Options{})
	for hint, c := range map[string]struct {
		arion.ChangeMemberRequest
		want code.Code
	}{
		"":                  {arion.ChangeMemberRequest{Op: arion.MemberOp_PROMOTE, ReplicaID: 1, NodeID: 1}, code.OK}, // done already
		"1.2 is not served": {arion.ChangeMemberRequest{Shard: 2}, code.ObjectNotFound},
		"1.0 is not served": {arion.ChangeMemberRequest{Group: s.replica(1).Group()}, code.ObjectNotFound},
		"no member 9":       {arion.ChangeMemberRequest{Op: arion.MemberOp_PROMOTE, ReplicaID: 9}, code.ObjectNotFound},
		"is on node 1":      {arion.ChangeMemberRequest{Op: arion.MemberOp_ADD_NONVOTING, ReplicaID: 1, NodeID: 2}, code.InvalidParameters},
	} {
		c.TableID = gatetest.Table
		got := ask(s, frame.RPCArionChangeMember, &c.ChangeMemberRequest, arion.NewChangeMemberResponse())
		require.Equal(t, c.want, got.Err.Code(), got.Hint)
		require.Contains(t, got.Hint, hint)
	}
}

func (s *server) command(user, name string, args ...string) string {
	var answer base.String
	assert.NoError(s.t, s.callAs(user, frame.RPCCLICall, &admin.Command{Cmd: name, Arguments: args}, &answer))
	return answer.V
}

func TestCommandsAreCheckedAndAudited(t *testing.T) {
	s := serve(t, gatetest.Options{Follows: true})
	var runs atomic.Int32
	s.Commands.Add(remotecmd.Command{Name: "act", Run: func(args []string) (string, error) {
		if runs.Add(1); len(args) > 0 {
			return "", fmt.Errorf("%s is wrong", args[0])
		}
		return "done", nil
	}})
	require.Contains(t, s.command("vera", "help"), "act")
	require.Contains(t, s.command("vera", "act"), "error: the user vera lacks the right control")
	require.Contains(t, s.command("otto", "act"), "on the cluster", "all rights on a table are not enough")
	require.Zero(t, runs.Load())
	require.Equal(t, "done", s.command("olga", "act"))
	require.Equal(t, "error: SECRET is wrong", s.command("olga", "act", "SECRET"))
	require.Equal(t, "done", s.command(gatetest.Server, "act"))

	s.mu.Lock()
	defer s.mu.Unlock()
	var lines []string
	for _, e := range s.events {
		require.NotContains(t, fmt.Sprint(e), "SECRET")
		lines = append(lines, fmt.Sprint(e.User, " ", e.Call, " ", e.Err == nil))
	}
	require.Equal(t, []string{"vera act false", "otto act false", "olga act true", "olga act false"}, lines)
}

// The metas would take the node for dead.
func TestLongCommandHoldsUpNoOtherCall(t *testing.T) {
	s := serve(t, gatetest.Options{Follows: true})
	s.Commands.Add(remotecmd.Command{Name: "long", Run: func([]string) (string, error) {
		return "done", s.callAs(gatetest.Server, frame.RPCArionStatus, arion.NewStatusRequest(), arion.NewStatusResponse())
	}})
	require.Equal(t, "done", s.command(gatetest.Server, "long"))
}

func TestWhatPegasusToolsSeeOfReplicas(t *testing.T) {
	for role, follows := range map[admin.PartitionStatus]bool{admin.PartitionStatus_PS_PRIMARY: false, admin.PartitionStatus_PS_SECONDARY: true} {
		t.Run(role.String(), func(t *testing.T) {
			s := serve(t, gatetest.Options{Follows: follows})
			both := []*base.Gpid{{AppID: gatetest.Table}, {AppID: gatetest.Table, PartitionIndex: 1}}
			for _, table := range []string{"", gatetest.TableName} {
				got := ask(s, frame.RPCQueryDiskInfo, &admin.QueryDiskInfoRequest{AppName: table}, admin.NewQueryDiskInfoResponse())
				require.Len(t, got.DiskInfos, 1)
				held, others := got.DiskInfos[0].HoldingPrimaryReplicas, got.DiskInfos[0].HoldingSecondaryReplicas
				if follows {
					held, others = others, held
				}
				require.ElementsMatch(t, both, held[gatetest.Table])
				require.Empty(t, others)
			}
			s.Await("both replicas to be reported in their role", func() bool {
				roles := map[base.Gpid]admin.PartitionStatus{}
				for _, r := range ask(s, frame.RPCQueryReplicaInfo, admin.NewQueryReplicaInfoRequest(), admin.NewQueryReplicaInfoResponse()).Replicas {
					roles[*r.Pid] = r.Status
				}
				return roles[*both[0]] == role && roles[*both[1]] == role
			})
		})
	}
}

func TestDroppedTableIsNotShown(t *testing.T) {
	s := serve(t, gatetest.Options{Follows: true})
	tables := func() []*admin.AppInfo {
		return ask(s, frame.RPCQueryAppInfo, admin.NewQueryAppInfoRequest(), admin.NewQueryAppInfoResponse()).Apps
	}
	require.Equal(t, gatetest.TableName, tables()[0].AppName)
	require.EqualValues(t, 2, tables()[0].PartitionCount)
	s.Change(func(c *arion.TableConfig) { c.Dropped = true })
	require.Empty(t, tables())
	got := ask(s, frame.RPCQueryDiskInfo, &admin.QueryDiskInfoRequest{AppName: gatetest.TableName}, admin.NewQueryDiskInfoResponse())
	require.Equal(t, code.ObjectNotFound, got.Err.Code())
}

func TestWhatPegasusHasAndArionHasNot(t *testing.T) {
	s := serve(t, gatetest.Options{Follows: true})
	kerberos := ask(s, frame.RPCNegotiation, admin.NewNegotiationRequest(), admin.NewNegotiationResponse())
	require.Equal(t, admin.NegotiationStatus_SASL_AUTH_DISABLE, kerberos.Status, "the client goes on without it")
}
