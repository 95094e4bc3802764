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

// getIdempotent answers false for every table: atomic writes are applied from the log in one order on every replica, and
// need no rewriting.
func (s *front) getIdempotent(_ context.Context, state *catalog.State, q *admin.ConfigurationGetAtomicIdempotentRequest, _ *admin.ConfigurationGetAtomicIdempotentResponse) error {
	_, err := api.TableNamed(state, q.AppName)
	return err
}

// setIdempotent accepts only switching the option off, which changes nothing; see getIdempotent.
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

// notSplitting returns the error for a request about a running partition split. There never is one,
// so even a healthy table gives ERR_INVALID_STATE.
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

// diagnose lists the shards without a leader, each by its first partition, and why: which voters are
// missing. Raft finds a leader by itself as soon as a majority is back, so nothing is asked of the
// operator before that is known to be impossible.
func (s *front) diagnose(_ context.Context, state *catalog.State, q *admin.DddDiagnoseRequest, r *admin.DddDiagnoseResponse) error {
	troubles, _ := s.Troubles(state) // a new leader, to which the nodes have yet to report, lists none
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

// asked reports whether pid selects the shard. Table id -1 selects all, partition index -1 a whole
// table, and any other index the shard that stores this partition.
func asked(pid *base.Gpid, t *catalog.Table, shard int32) bool {
	if pid == nil || pid.AppID == -1 || t.KnownAs(pid.AppID) && pid.PartitionIndex == -1 {
		return true
	}
	return t.KnownAs(pid.AppID) && pid.PartitionIndex >= 0 && pid.PartitionIndex < t.PartitionCount && t.ByPartition()[pid.PartitionIndex] == shard
}
