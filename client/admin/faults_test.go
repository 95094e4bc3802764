package admin_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/memnet"
)

// simulate runs a test against three meta servers and table "temp", on a simulated clock.
func simulate(t *testing.T, test func(*testing.T, *fakekv.Cluster, *admin.Admin)) {
	memnet.Run(t, func(t *testing.T, n *memnet.Network) {
		c := fakekv.Start(t, fakekv.Options{Metas: 3, Listen: n.Listen})
		c.CreateTable("temp", 2)
		// The first address is a mistake that must do no harm.
		a, err := admin.Open(t.Context(), append([]string{c.Node(0).Addr()}, c.Metas()...), client.WithDialer(n.Dial))
		require.NoError(t, err)
		defer a.Close()
		test(t, c, a)
	})
}

func errOf[T any](_ T, err error) error { return err }

// After a lost answer every change is in doubt and no read is, and only what is idempotent is sent again.
func TestEveryCallAfterALostAnswer(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakekv.Cluster, a *admin.Admin) {
		ctx, lost, seen := t.Context(), c.Script(fakekv.Match{}, 0, fakekv.Action{Error: "ERR_TIMEOUT"}), 0
		expect := func(unknown, repeated bool) func(error) {
			return func(err error) {
				require.Error(t, err)
				assert.Equal(t, unknown, admin.IsUnknownOutcome(err), "%v", err)
				synctest.Wait()
				assert.Equal(t, repeated, lost.Hits()-seen > 1, "repeated: %v", err)
				seen = lost.Hits()
			}
		}
		read, idempotent, once := expect(false, true), expect(true, true), expect(true, false)
		read(errOf(a.ListNodes(ctx)))
		read(errOf(a.ClusterInfo(ctx)))
		read(errOf(a.Level(ctx)))
		read(errOf(a.GetTable(ctx, "temp")))
		read(errOf(a.QueryTable(ctx, "temp")))
		read(errOf(a.ReplicaCount(ctx, "temp")))
		read(errOf(a.CompactionProgress(ctx, "temp")))
		read(errOf(a.AtomicIdempotent(ctx, "temp")))
		read(errOf(a.Diagnose(ctx)))
		idempotent(errOf(a.CreateTable(ctx, "new", admin.CreateOptions{})))
		idempotent(errOf(a.SetLevel(ctx, admin.LevelSteady)))
		idempotent(errOf(a.SetReplicaCount(ctx, "temp", 1)))
		idempotent(errOf(a.ClearEnvs(ctx, "temp", "")))
		idempotent(a.ReplaceEnv(ctx, "temp", "k", "", "v"))
		idempotent(a.SetAtomicIdempotent(ctx, "temp", true))
		once(errOf(a.CreateTable(ctx, "new", admin.CreateOptions{FailIfExists: true})))
		once(a.DropTable(ctx, "temp", admin.DropOptions{FailIfMissing: true}))
		once(errOf(a.RecallTable(ctx, 1, "")))
		once(a.DoublePartitions(ctx, "temp", 4))
		once(a.StartCompaction(ctx, "temp", admin.CompactOptions{}))
		once(a.Propose(ctx, admin.PartitionID{}, false))
		once(a.ControlBulkLoad(ctx, "temp", admin.LoadCancel))
		once(a.ClearBulkLoad(ctx, "temp"))
		once(errOf(a.RemoteCommand(ctx, c.Node(0).Addr(), "help")))
	})
}

// The refusal may well be the effect of the first try.
func TestDoubtOutlastsAFinalRefusal(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakekv.Cluster, a *admin.Admin) {
		drop := fakekv.Match{RPC: "DROP_APP"}
		c.Script(drop, 0, fakekv.Action{Reply: &wire.ConfigurationDropAppResponse{Err: base.ErrorCodeOf(code.BusyDropping)}})
		c.Script(drop, 1, fakekv.Action{Disconnect: true})
		for _, unknown := range []bool{true, false} {
			err := a.DropTable(t.Context(), "temp", admin.DropOptions{})
			require.ErrorIs(t, err, admin.ErrBusy)
			require.Equal(t, unknown, admin.IsUnknownOutcome(err))
		}
	})
}

func TestUnreachableServersCauseNoDoubt(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakekv.Cluster, a *admin.Admin) {
		c.Meta(0).Stop()
		c.Meta(1).Pause()
		require.NoError(t, a.RenameTable(t.Context(), "temp", "new"))
		c.Meta(2).Stop()
		err := a.RenameTable(t.Context(), "new", "temp")
		require.Error(t, err)
		require.False(t, admin.IsUnknownOutcome(err), "%v", err)
	})
}

func TestWaitReady(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakekv.Cluster, a *admin.Admin) {
		require.ErrorIs(t, a.WaitReady(t.Context(), "none"), client.ErrTableNotFound)
		c.SetLeader("temp", 1, -1)
		start := time.Now()
		time.AfterFunc(8*time.Second, func() { c.SetLeader("temp", 1, 0) })
		ctx, cancel := context.WithTimeout(t.Context(), 1050*time.Millisecond)
		defer cancel()
		require.ErrorIs(t, a.WaitReady(ctx, "temp"), client.ErrTimeout)
		require.NoError(t, a.WaitReady(t.Context(), "temp"))
		require.GreaterOrEqual(t, time.Since(start), 8*time.Second)
	})
}

func TestReplaceEnvLooksWhetherItTookEffect(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakekv.Cluster, a *admin.Admin) {
		refusal := &wire.ConfigurationUpdateAppEnvResponse{Err: base.ErrorCodeOf(code.InvalidState)}
		for _, applied := range []bool{false, true} {
			c.Script(fakekv.Match{RPC: "UPDATE_APP_ENV", Node: c.Meta(0)}, 1, fakekv.Action{Apply: applied, Reply: refusal})
			require.Equal(t, applied, a.ReplaceEnv(t.Context(), "temp", "default_ttl", "", "5") == nil)
		}
	})
}

// Nodes refuse inside of a successful reply, whose other fields mean nothing then.
func TestRefusalsOfNodes(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakekv.Cluster, a *admin.Admin) {
		ctx, node := t.Context(), c.Node(0).Addr()
		for name, want := range map[string]error{"ERR_BUSY": admin.ErrBusy, "ERR_ACL_DENY": client.ErrDenied, "ERR_OF_A_LATER_RELEASE": client.ErrUnavailable} {
			refusal := &base.ErrorCode{Errno: name}
			c.Script(fakekv.Match{RPC: frame.RPCQueryDiskInfo}, 1, fakekv.Action{Reply: &wire.QueryDiskInfoResponse{Err: refusal}})
			c.Script(fakekv.Match{RPC: frame.RPCDetectHotkey}, 1, fakekv.Action{Reply: &wire.DetectHotkeyResponse{Err: refusal}})
			for _, err := range []error{errOf(a.QueryDisks(ctx, node, "")), errOf(a.DetectHotkey(ctx, node, admin.PartitionID{}, true, admin.HotkeyQuery))} {
				require.ErrorIs(t, err, want)
				require.Regexp(t, node+".*"+name, err)
			}
		}
	})
}

func TestHealthyNeedsEveryReplica(t *testing.T) {
	whole := admin.Partition{Leader: "a", Followers: []string{"b", "c"}, Replicas: 3}
	require.True(t, admin.Routing{Partitions: []admin.Partition{whole}}.Healthy())
	for _, partitions := range [][]admin.Partition{nil, {whole, {Leader: "a", Followers: []string{"b"}, Replicas: 3}}, {{Followers: []string{"a"}, Replicas: 1}}} {
		require.False(t, admin.Routing{Partitions: partitions}.Healthy(), "%v", partitions)
	}
}

func TestUnreadableAnswerOfANodeLeavesDoubt(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakekv.Cluster, a *admin.Admin) {
		c.Script(fakekv.Match{RPC: frame.RPCCLICall}, 1, fakekv.Action{Error: "ERR_OK"}) // success without a result
		_, err := a.RemoteCommand(t.Context(), c.Node(0).Addr(), "help")
		require.True(t, admin.IsUnknownOutcome(err), "%v", err)
	})
}

func TestSentinelOfEachRefusal(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakekv.Cluster, a *admin.Admin) {
		for want, refusals := range map[error][]code.Code{
			client.ErrTableNotFound: {code.AppNotExist, code.AppDropped, code.ObjectNotFound},
			admin.ErrBusy:           {code.BusyCreating, code.BusyDropping, code.Busy, code.Splitting},
			admin.ErrFrozen:         {code.StateFreezed},
			admin.ErrState:          {code.InactiveState, code.ChildRegistered, code.ServiceAlreadyRunning},
			admin.ErrNotReady:       {code.ServiceNotActive, code.UnderRecovery, code.ForwardToOthers},
			client.ErrDisabled:      {code.OperationDisabled},
			client.ErrDenied:        {code.ACLDeny, code.Unauthenticated},
			client.ErrNotSupported:  {code.NotImplemented},
			client.ErrServer:        {code.DiskInsufficient},
		} {
			for _, refusal := range refusals {
				asked := c.Script(fakekv.Match{}, 0, fakekv.Action{Reply: &wire.ConfigurationRenameAppResponse{Err: base.ErrorCodeOf(refusal)}})
				err := a.RenameTable(t.Context(), "temp", "new")
				require.ErrorIs(t, err, want, refusal)
				require.False(t, admin.IsUnknownOutcome(err), refusal)
				require.Equal(t, want == admin.ErrNotReady, asked.Hits() > 1, "only a server that does not lead is passed over: %v", refusal)
			}
		}
	})
}

func TestAdminClosesOnlyAClientOfItsOwn(t *testing.T) {
	simulate(t, func(t *testing.T, _ *fakekv.Cluster, owner *admin.Admin) {
		borrower := admin.New(owner.Client())
		require.NoError(t, borrower.Close())
		require.NoError(t, errOf(owner.ListNodes(t.Context())))
		require.NoError(t, owner.Close())
		err := borrower.RenameTable(t.Context(), "temp", "new")
		require.ErrorIs(t, err, client.ErrClosed)
		require.False(t, admin.IsUnknownOutcome(err))
	})
}
