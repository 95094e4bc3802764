package service

import (
	"context"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/reconcile"
)

// diagnose lists the shards without a leader, each by its first partition, and why: which voters are missing. Raft finds a leader by itself as soon
// as a majority is back, so nothing is asked of the operator before that is known to be impossible.
func (s *Service) diagnose(ctx context.Context, q *admin.DddDiagnoseRequest) (*admin.DddDiagnoseResponse, error) {
	state, err := s.o.Group.Barrier(ctx)
	if err != nil {
		return nil, err
	}
	r := diagnoseReply(code.OK, "")
	if s.o.Tracker.Young() {
		return r, nil // the nodes have not had time to report to this leader
	}
	for _, t := range reconcile.Troubles(state, s.o.Tracker, s.o.Knobs.With(state), s.o.Now().Unix()) {
		if t.NoLeader && asked(q.Pid, state.Table(t.TableID), t.Shard) {
			r.Partitions = append(r.Partitions, s.diagnosis(state, t))
		}
	}
	return r, nil
}

func diagnoseReply(c code.Code, _ string) *admin.DddDiagnoseResponse {
	return &admin.DddDiagnoseResponse{Err: base.ErrorCodeOf(c), Partitions: []*admin.DddPartitionInfo{}}
}

// asked reports whether pid selects the shard. Table id -1 selects all, partition index -1 a whole
// table, and any other index the shard that stores this partition.
func asked(pid *base.Gpid, t *catalog.Table, shard int32) bool {
	if pid == nil || pid.AppID == -1 || t.KnownAs(pid.AppID) && pid.PartitionIndex == -1 {
		return true
	}
	return t.KnownAs(pid.AppID) && pid.PartitionIndex >= 0 && pid.PartitionIndex < t.PartitionCount && t.ByPartition()[pid.PartitionIndex] == shard
}

// diagnosis describes a shard without a leader in the terms of Pegasus. Its dropped nodes are those
// that are not alive; -1 stands for a term or index that this leader has not heard.
func (s *Service) diagnosis(state *catalog.State, t reconcile.Trouble) *admin.DddPartitionInfo {
	table := state.Table(t.TableID)
	info := &admin.DddPartitionInfo{Config: s.shardConfig(state, table, t.Shard), Dropped: []*admin.DddNodeInfo{}, Reason: t.Text}
	for _, r := range table.Shards[t.Shard].Replicas {
		n := state.Node(r.NodeID)
		if n == nil || s.o.Tracker.Alive(r.NodeID) {
			continue
		}
		d := &admin.DddNodeInfo{Node: s.resolver.address(n.RPCAddress), HpNode: hostPort(n.RPCAddress), DropTimeMs: n.AwaySinceUnixSec * 1000,
			Ballot: -1, LastCommittedDecree: -1, LastPreparedDecree: -1}
		if report := s.o.Tracker.Report(r.NodeID, t.TableID, t.Shard, r.ID); report != nil {
			d.IsCollected, d.Ballot = true, report.Term+table.Shards[t.Shard].TermBase
			d.LastCommittedDecree, d.LastPreparedDecree = report.AppliedIndex, report.AppliedIndex
		}
		info.Dropped = append(info.Dropped, d)
	}
	return info
}
