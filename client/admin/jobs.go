package admin

import (
	"cmp"
	"context"
	"time"

	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

// CompactOptions of a manual compaction.
type CompactOptions struct {
	Trigger     time.Time // zero = now
	TargetLevel int       // 0 or -1 = the servers' choice
	Bottommost  bool      // rewrite the last level too
	MaxRunning  int       // partitions at a time per node; 0 = no limit
}

// StartCompaction starts a manual compaction of a whole table and does not wait for it. Poll
// CompactionProgress to see it finish.
func (a *Admin) StartCompaction(ctx context.Context, table string, o CompactOptions) error {
	arg := &wire.StartAppManualCompactRequest{AppName: table, Bottommost: &o.Bottommost}
	if !o.Trigger.IsZero() {
		arg.TriggerTime = new(o.Trigger.Unix())
	}
	if o.TargetLevel != 0 {
		arg.TargetLevel = new(saturated(o.TargetLevel))
	}
	if o.MaxRunning > 0 {
		arg.MaxRunningCount = new(saturated(o.MaxRunning))
	}
	reply := wire.NewStartAppManualCompactResponse()
	return a.meta(ctx, operation{op: "start-compaction", target: table, rpc: frame.RPCStartManualCompact}, arg, reply)
}

// CompactionProgress gives the progress of a compaction, 0 to 100; ErrState if
// none is running.
func (a *Admin) CompactionProgress(ctx context.Context, table string) (int, error) {
	arg := &wire.QueryAppManualCompactRequest{AppName: table}
	reply := wire.NewQueryAppManualCompactResponse()
	err := a.meta(ctx, operation{op: "query-compaction", target: table, rpc: frame.RPCQueryManualCompactStatus, repeatable: true}, arg, reply)
	return int(reply.GetProgress()), err
}

// DoublePartitions doubles the number of a table's partitions. to must be the new number, so that
// calling it again cannot double twice. No data moves, and clients adapt by themselves.
func (a *Admin) DoublePartitions(ctx context.Context, table string, to int) error {
	arg := &wire.StartPartitionSplitRequest{AppName: table, NewPartitionCount_: saturated(to)}
	reply := wire.NewStartPartitionSplitResponse()
	return a.meta(ctx, operation{op: "double-partitions", target: table, rpc: frame.RPCStartPartitionSplit}, arg, reply)
}

// AtomicIdempotent reports whether a table logs atomic writes as the plain writes that they result
// in. This is an option of Apache Pegasus; on Arion it is always off.
func (a *Admin) AtomicIdempotent(ctx context.Context, table string) (bool, error) {
	arg := &wire.ConfigurationGetAtomicIdempotentRequest{AppName: table}
	reply := wire.NewConfigurationGetAtomicIdempotentResponse()
	err := a.meta(ctx, operation{op: "get-atomic-idempotent", target: table, rpc: frame.RPCGetAtomicIdempotent, repeatable: true}, arg, reply)
	return reply.AtomicIdempotent, err
}

// SetAtomicIdempotent switches the option that AtomicIdempotent reads. Arion refuses to turn it on.
func (a *Admin) SetAtomicIdempotent(ctx context.Context, table string, on bool) error {
	arg := &wire.ConfigurationSetAtomicIdempotentRequest{AppName: table, AtomicIdempotent: on}
	reply := wire.NewConfigurationSetAtomicIdempotentResponse()
	return a.meta(ctx, operation{op: "set-atomic-idempotent", target: table, rpc: frame.RPCSetAtomicIdempotent, repeatable: true, changes: true}, arg, reply)
}

// Disk is one disk of a node, with the partitions on it.
type Disk struct {
	Tag, Dir           string
	CapacityMB, FreeMB int64
	Leaders, Followers int // partitions
	// State is "ok", "full", "failed" or "removing", or empty from a server that does not tell.
	// Trouble says why a disk has failed.
	State, Trouble string
}

// QueryDisks asks a node about its disks; an empty table means all tables.
func (a *Admin) QueryDisks(ctx context.Context, addr, table string) ([]Disk, error) {
	arg := &wire.QueryDiskInfoRequest{AppName: table, Node1: &base.RPCAddress{}}
	reply := wire.NewQueryDiskInfoResponse()
	if err := a.askNode(ctx, "query-disks", addr, frame.RPCQueryDiskInfo, arg, reply); err != nil {
		return nil, err
	}
	disks := make([]Disk, 0, len(reply.DiskInfos))
	for _, d := range reply.DiskInfos {
		disk := Disk{Tag: d.Tag, Dir: d.FullDir, CapacityMB: d.DiskCapacityMb, FreeMB: d.DiskAvailableMb}
		disk.State, disk.Trouble = *cmp.Or(d.State, new(string)), *cmp.Or(d.Trouble, new(string))
		for _, held := range d.HoldingPrimaryReplicas {
			disk.Leaders += len(held)
		}
		for _, held := range d.HoldingSecondaryReplicas {
			disk.Followers += len(held)
		}
		disks = append(disks, disk)
	}
	return disks, nil
}
