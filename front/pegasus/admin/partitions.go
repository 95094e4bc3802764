package admin

import (
	"cmp"
	"context"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
)

func (s *front) getReplicaCount(_ context.Context, state *catalog.State, q *admin.ConfigurationGetMaxReplicaCountRequest, r *admin.ConfigurationGetMaxReplicaCountResponse) error {
	t, err := api.TableNamed(state, q.AppName)
	if err == nil {
		r.MaxReplicaCount = t.ReplicaCount
	}
	return err
}

func (s *front) setReplicaCount(ctx context.Context, state *catalog.State, q *admin.ConfigurationSetMaxReplicaCountRequest, r *admin.ConfigurationSetMaxReplicaCountResponse) error {
	t, err := api.TableNamed(state, q.AppName)
	if err != nil {
		return err
	}
	r.OldMaxReplicaCount = t.ReplicaCount
	return s.SetReplicaCount(ctx, state, t, q.MaxReplicaCount)
}

// getIdempotent reports atomic_idempotent as false for every table. Every replica applies atomic writes from
// the log in the same order, so they do not have to be rewritten into idempotent ones.
func (s *front) getIdempotent(_ context.Context, state *catalog.State, q *admin.ConfigurationGetAtomicIdempotentRequest, _ *admin.ConfigurationGetAtomicIdempotentResponse) error {
	_, err := api.TableNamed(state, q.AppName)
	return err
}

// setIdempotent only accepts requests to turn atomic_idempotent off, which is a no-op; see getIdempotent.
func (s *front) setIdempotent(_ context.Context, state *catalog.State, q *admin.ConfigurationSetAtomicIdempotentRequest, r *admin.ConfigurationSetAtomicIdempotentResponse) error {
	switch _, err := api.AvailableTable(state, q.AppName); {
	case fault.Of(err) == fault.TableDropped:
		return fault.Wrap(fault.WrongState, err)
	case err != nil:
		return err
	case state.Settings.Level <= catalog.LevelFreezed:
		return fault.Errorf(fault.Frozen, "the meta level is %s", state.Settings.Level)
	case q.AtomicIdempotent:
		return fault.Errorf(fault.Disabled,
			"atomic_idempotent is not needed: every replica applies atomic writes in the same order")
	}
	r.HintMessage = "atomic_idempotent is already off; nothing to do"
	return nil
}

func (s *front) startSplit(ctx context.Context, _ *catalog.State, q *admin.StartPartitionSplitRequest, _ *admin.StartPartitionSplitResponse) error {
	return s.DoublePartitions(ctx, q.AppName, q.NewPartitionCount_)
}

// notSplitting returns the error for a request that refers to a partition split in progress. In Arion a new
// partition count takes effect immediately, so the result is ERR_INVALID_STATE even for a healthy table.
func notSplitting(state *catalog.State, name string) error {
	_, err := api.AvailableTable(state, name)
	return cmp.Or(err,
		fault.Errorf(fault.WrongState, "the table is not splitting: a new partition count takes effect immediately"))
}

func (s *front) controlSplit(_ context.Context, state *catalog.State, q *admin.ControlSplitRequest, _ *admin.ControlSplitResponse) error {
	if q.ControlType < 0 || q.ControlType > admin.SplitControlType_CANCEL {
		return invalid("unknown split control type")
	}
	return notSplitting(state, q.AppName)
}

func (s *front) querySplit(_ context.Context, state *catalog.State, q *admin.QuerySplitRequest, _ *admin.QuerySplitResponse) error {
	return notSplitting(state, q.AppName)
}

// diagnose lists the shards that have no leader, together with their missing voters. Each shard is identified by
// its first partition. Raft elects a leader automatically as soon as a majority of the replicas is back. The
// reply therefore asks the operator to act only if an automatic election is known to be impossible.
func (s *front) diagnose(_ context.Context, state *catalog.State, q *admin.DddDiagnoseRequest, r *admin.DddDiagnoseResponse) error {
	troubles, _ := s.Troubles(state) // empty on a new meta leader until the nodes have reported to it
	for _, trouble := range troubles {
		t := state.Table(trouble.TableID)
		if !trouble.NoLeader || !asked(q.Pid, t, trouble.Shard) {
			continue
		}
		info := &admin.DddPartitionInfo{Config: s.shardConfig(state, t, trouble.Shard), Reason: trouble.Text}
		for _, a := range s.AbsentReplicas(state, t, trouble.Shard) {
			info.Dropped = append(info.Dropped, &admin.DddNodeInfo{
				Node: s.packed(a.Node.RPCAddress), HpNode: base.HostPortOf(a.Node.RPCAddress),
				DropTimeMs:  a.Node.AwaySinceUnixSec * 1000,
				IsCollected: a.Reported, Ballot: a.Term, LastCommittedDecree: a.Applied, LastPreparedDecree: a.Applied,
			})
		}
		r.Partitions = append(r.Partitions, info)
	}
	return nil
}

// asked reports whether pid selects the given shard of t. Table ID -1 selects all shards, partition index -1
// selects a whole table, and any other index selects the shard that stores that partition.
func asked(pid *base.Gpid, t *catalog.Table, shard int32) bool {
	if pid == nil || pid.AppID == -1 || t.KnownAs(pid.AppID) && pid.PartitionIndex == -1 {
		return true
	}
	return t.KnownAs(pid.AppID) && pid.PartitionIndex >= 0 && pid.PartitionIndex < t.PartitionCount && t.ByPartition()[pid.PartitionIndex] == shard
}
