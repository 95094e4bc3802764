package admin

import (
	"context"

	"github.com/arionkv/arion/idl/arion"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

// StartSplit doubles the number of partitions of a table. The argument to must be twice the current count.
//
// Deprecated: use DoublePartitions.
func (a *Admin) StartSplit(ctx context.Context, table string, to int) error {
	return a.DoublePartitions(ctx, table, to)
}

// SplitState returns the state of each partition that is still splitting, or ErrState if the table is not
// splitting.
//
// Deprecated: Arion finishes doubling the partitions before it replies, so only Apache Pegasus returns any
// states.
func (a *Admin) SplitState(ctx context.Context, table string) (map[int]string, error) {
	reply := wire.NewQuerySplitResponse()
	c := operation{op: "query-split", target: table, rpc: frame.RPCQueryPartitionSplit, repeatable: true}
	if err := a.meta(ctx, c, &wire.QuerySplitRequest{AppName: table}, reply); err != nil {
		return nil, err
	}
	states := make(map[int]string, len(reply.Status))
	for partition, state := range reply.Status {
		states[int(partition)] = state.String()
	}
	return states, nil
}

// SplitControl selects the action of ControlSplit.
type SplitControl = wire.SplitControlType

// The actions of ControlSplit.
const (
	SplitPause   SplitControl = wire.SplitControlType_PAUSE
	SplitRestart SplitControl = wire.SplitControlType_RESTART
	SplitCancel  SplitControl = wire.SplitControlType_CANCEL
)

// AllPartitions selects every partition of a splitting table in ControlSplit.
const AllPartitions = -1

// ControlSplit pauses or restarts the split of one or all partitions, or cancels the whole split. oldCount is
// the partition count to return to when cancelling.
//
// Deprecated: Arion finishes doubling the partitions before it replies, so this call returns ErrState.
func (a *Admin) ControlSplit(ctx context.Context, table string, what SplitControl, partition, oldCount int) error {
	arg := &wire.ControlSplitRequest{AppName: table, ControlType: what, ParentPidx: saturated(partition)}
	if oldCount > 0 {
		arg.OldPartitionCount = new(saturated(oldCount))
	}
	return a.meta(ctx, operation{op: "control-split", target: table, rpc: frame.RPCControlPartitionSplit}, arg, wire.NewControlSplitResponse())
}

// Replica describes one replica as reported by its node. Partition.Index is the number of its shard.
//
// Deprecated: use NodeState.Replicas, which contains the node's full reports. ReplicaOf converts a report to
// a Replica.
type Replica struct {
	Partition PartitionID
	State     string // for example, SERVING
	Leading   bool
	Term      int64
	Applied   int64 // the last applied raft log index
	SizeBytes int64
	Error     string
}

// ReplicaOf converts an element of NodeState.Replicas for programs that still use Replica.
//
// Deprecated: use the report directly.
func ReplicaOf(r *arion.ReplicaReport) Replica {
	return Replica{
		Partition: PartitionID{r.TableID, r.Shard}, State: r.State.String(),
		Leading: r.LeaderReplicaID != 0 && r.LeaderReplicaID == r.ReplicaID,
		Term:    r.Term, Applied: r.AppliedIndex, SizeBytes: r.SizeBytes, Error: r.Error,
	}
}
