package admin_test

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
)

func TestCompactionLeavesToTheServersWhatIsNotGiven(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakekv.Cluster, a *admin.Admin) {
		for o, want := range map[admin.CompactOptions]*wire.StartAppManualCompactRequest{
			{}: {AppName: "temp", Bottommost: new(false)},
			{Trigger: time.Unix(7, 0), TargetLevel: -1, Bottommost: true, MaxRunning: 1 << 40}: {
				AppName: "temp", TriggerTime: new(int64(7)), TargetLevel: new(int32(-1)), Bottommost: new(true), MaxRunningCount: new(int32(math.MaxInt32)),
			},
		} {
			start := func() error { return a.StartCompaction(t.Context(), "temp", o) }
			require.Equal(t, want, exchange[wire.StartAppManualCompactRequest](t, c, frame.RPCStartManualCompact, &wire.StartAppManualCompactResponse{Err: success}, start))
		}
	})
}

// Each call reads code and reason from fields of its own reply.
func TestRefusalsOfJobsKeepTheirReason(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakekv.Cluster, a *admin.Admin) {
		ctx, no, why := t.Context(), base.ErrorCodeOf(code.InvalidState), "not now"
		for rpc, reply := range map[string]frame.Message{
			frame.RPCStartManualCompact:       &wire.StartAppManualCompactResponse{Err: no, HintMsg: why},
			frame.RPCQueryManualCompactStatus: &wire.QueryAppManualCompactResponse{Err: no, HintMsg: why},
			frame.RPCStartPartitionSplit:      &wire.StartPartitionSplitResponse{Err: no, HintMsg: why},
			frame.RPCGetAtomicIdempotent:      &wire.ConfigurationGetAtomicIdempotentResponse{Err: no, HintMessage: why},
			frame.RPCSetAtomicIdempotent:      &wire.ConfigurationSetAtomicIdempotentResponse{Err: no, HintMessage: why},
			frame.RPCSetMaxReplicaCount:       &wire.ConfigurationSetMaxReplicaCountResponse{Err: no, HintMessage: why},
			frame.RPCControlBulkLoad:          &wire.ControlBulkLoadResponse{Err: no, HintMsg: &why},
			frame.RPCClearBulkLoad:            &wire.ClearBulkLoadStateResponse{Err: no, HintMsg: why},
		} {
			c.Script(fakekv.Match{RPC: rpc}, 1, fakekv.Action{Reply: reply})
		}
		for _, err := range []error{
			a.StartCompaction(ctx, "temp", admin.CompactOptions{}), errOf(a.CompactionProgress(ctx, "temp")), a.DoublePartitions(ctx, "temp", 4),
			errOf(a.AtomicIdempotent(ctx, "temp")), a.SetAtomicIdempotent(ctx, "temp", true), errOf(a.SetReplicaCount(ctx, "temp", 1)),
			a.ControlBulkLoad(ctx, "temp", admin.LoadPause), a.ClearBulkLoad(ctx, "temp"),
		} {
			require.Regexp(t, "^[a-z-]+ temp: wrong state: ERR_INVALID_STATE: not now$", err)
		}
	})
}

func TestDisksCountTheReplicasOfAllTables(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakekv.Cluster, a *admin.Admin) {
		c.Script(fakekv.Match{Node: c.Node(1)}, 1, fakekv.Action{Reply: &wire.QueryDiskInfoResponse{Err: success, DiskInfos: []*wire.DiskInfo{{
			Tag: "ssd", FullDir: "/data", DiskCapacityMb: 100, DiskAvailableMb: 40,
			HoldingPrimaryReplicas:   map[int32][]*base.Gpid{1: {{AppID: 1}, {AppID: 1, PartitionIndex: 1}}, 2: {{AppID: 2}}},
			HoldingSecondaryReplicas: map[int32][]*base.Gpid{3: {{AppID: 3}}},
		}}}})
		want := []admin.Disk{{Tag: "ssd", Dir: "/data", CapacityMB: 100, FreeMB: 40, Leaders: 3, Followers: 1}}
		require.Equal(t, want, must(a.QueryDisks(t.Context(), c.Node(1).Addr(), "")))
	})
}
