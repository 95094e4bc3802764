package admin

import (
	"context"

	"github.com/arionkv/arion/idl/arion"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

// StartSplit doubles the partitions of a table; to must be twice the present number.
//
// Deprecated: use DoublePartitions.
func (a *Admin) StartSplit(ctx context.Context, table string, to int) error {
	return a.DoublePartitions(ctx, table, to)
}

// SplitState returns the state of each partition that is still splitting, or ErrState if the table is not splitting.
//
// Deprecated: Arion has finished a doubling when it answers, so only Apache Pegasus returns states.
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

// SplitControl is what ControlSplit does.
type SplitControl = wire.SplitControlType

// The controls of a split.
const (
	SplitPause   SplitControl = wire.SplitControlType_PAUSE
	SplitRestart SplitControl = wire.SplitControlType_RESTART
	SplitCancel  SplitControl = wire.SplitControlType_CANCEL
)

// AllPartitions stands for every partition of a splitting table.
const AllPartitions = -1

// ControlSplit pauses or restarts the split of one partition or of all, or cancels the whole split.
// oldCount is the count to go back to when cancelling.
//
// Deprecated: Arion has finished a doubling when it answers, so this returns ErrState.
func (a *Admin) ControlSplit(ctx context.Context, table string, what SplitControl, partition, oldCount int) error {
	arg := &wire.ControlSplitRequest{AppName: table, ControlType: what, ParentPidx: saturated(partition)}
	if oldCount > 0 {
		arg.OldPartitionCount = new(saturated(oldCount))
	}
	return a.meta(ctx, operation{op: "control-split", target: table, rpc: frame.RPCControlPartitionSplit}, arg, wire.NewControlSplitResponse())
}

// Replica is one replica as its node sees it. Partition.Index is the number of its shard.
//
// Deprecated: NodeState.Replicas holds the node's full reports. ReplicaOf converts one.
type Replica struct {
	Partition PartitionID
	State     string // SERVING and others
	Leading   bool
	Term      int64
	Applied   int64 // index in the raft log
	SizeBytes int64
	Error     string
}

// ReplicaOf converts an element of NodeState.Replicas for programs that use Replica.
//
// Deprecated: read the report itself.
func ReplicaOf(r *arion.ReplicaReport) Replica {
	return Replica{
		Partition: PartitionID{r.TableID, r.Shard}, State: r.State.String(),
		Leading: r.LeaderReplicaID != 0 && r.LeaderReplicaID == r.ReplicaID,
		Term:    r.Term, Applied: r.AppliedIndex, SizeBytes: r.SizeBytes, Error: r.Error,
	}
}
