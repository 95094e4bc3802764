package catalog

import (
	"slices"
	"strconv"

	"github.com/arionkv/arion/idl/arion/fault"
)

// The life of a replica that is added to a running shard: AddReplica (it opens and copies, without a vote),
// PromoteReplica (raft has given it a vote), RetireReplica (it is to go), RemoveReplica (raft has let go of it). A shard
// has at most one replica between two of these steps: two changes at once could leave no quorum that both agree with.

// AddReplica gives a shard a further, non-voting replica on a node. Result.Value is its id.
type AddReplica struct {
	TableID, Shard int32
	NodeID         int64
	Replaces       int64 // replica to retire once the new one votes; 0: none
	Why            Reason
}

func (c *AddReplica) fields(f *codec) { f.values(&c.TableID, &c.Shard, &c.NodeID, &c.Replaces, &c.Why) }

func (c *AddReplica) apply(s *State) Result {
	p := s.Shard(c.TableID, c.Shard)
	node := s.nodes[c.NodeID]
	if p == nil || node == nil {
		return refuse(fault.NotFound, "no such shard or node")
	}
	if len(p.Initial) == 0 {
		return refuse(fault.WrongState, "shard %d.%d has not started yet", c.TableID, c.Shard)
	}
	if _, taken := p.On(c.NodeID); taken || node.State != NodeActive {
		return refuse(fault.WrongState, "the node already has a replica of the shard, or does not accept new replicas")
	}
	if _, there := p.Find(c.Replaces); c.Replaces != 0 && !there {
		return refuse(fault.NotFound, "shard %d.%d has no replica %d", c.TableID, c.Shard, c.Replaces)
	}
	if p.Cut() {
		return refuse(fault.WrongState, "shard %d.%d is splitting: try again after the split", c.TableID, c.Shard)
	}
	// A shard may exceed MaxReplicas by one, because a replacement is added before the old replica
	// leaves.
	if len(p.Replicas) > MaxReplicas || p.Changing() {
		return refuse(fault.WrongState, "the membership of shard %d.%d is already changing", c.TableID, c.Shard)
	}
	t := s.editTable(c.TableID)
	p = &t.Shards[c.Shard]
	id := p.NextReplicaID
	p.NextReplicaID++
	p.Replicas = append(slices.Clone(p.Replicas), Replica{ID: id, NodeID: c.NodeID, Replaces: c.Replaces, Why: c.Why})
	s.changedShard(t, c.Shard)
	return Result{TableID: t.ID, Value: id}
}

// PromoteReplica records that raft has made a replica a voter. The change is not announced to the
// nodes, which learn of it from the shard's own log.
type PromoteReplica struct {
	TableID, Shard int32
	ReplicaID      int64
}

func (c *PromoteReplica) fields(f *codec) { f.values(&c.TableID, &c.Shard, &c.ReplicaID) }
func (c *PromoteReplica) apply(s *State) Result {
	t, p, at, r := s.editReplica(c.TableID, c.Shard, c.ReplicaID)
	if r.Code != fault.OK {
		return r
	}
	p.Replicas[at].Voting = true
	return Result{TableID: t.ID}
}

// RetireReplica marks a replica as leaving. It remains assigned to its node until the reconciler
// has removed it from the raft group and proposed RemoveReplica. Retiring a replica that does not
// vote yet cancels its addition.
type RetireReplica struct {
	TableID, Shard int32
	ReplicaID      int64
}

func (c *RetireReplica) fields(f *codec) { f.values(&c.TableID, &c.Shard, &c.ReplicaID) }
func (c *RetireReplica) apply(s *State) Result {
	t, p, at, r := s.editReplica(c.TableID, c.Shard, c.ReplicaID)
	if r.Code != fault.OK {
		return r
	}
	if p.Cut() {
		return refuse(fault.WrongState, "shard %d.%d is splitting: try again after the split", c.TableID, c.Shard)
	}
	for i, o := range p.Replicas {
		if i != at && !o.Settled() {
			return refuse(fault.WrongState, "the membership of shard %d.%d is already changing", c.TableID, c.Shard)
		}
	}
	p.Replicas[at].Leaving = true
	if !slices.ContainsFunc(p.Replicas, Replica.Settled) {
		return refuse(fault.NoMajority, "the last voting replica cannot be removed")
	}
	return Result{TableID: t.ID}
}

// RestoreReplica withdraws a retirement, because the quorum has come to need the replica. If raft
// has removed it already, the reconciler finds that out from the reports and replaces it as lost.
type RestoreReplica struct {
	TableID, Shard int32
	ReplicaID      int64
}

func (c *RestoreReplica) fields(f *codec) { f.values(&c.TableID, &c.Shard, &c.ReplicaID) }
func (c *RestoreReplica) apply(s *State) Result {
	t, p, at, r := s.editReplica(c.TableID, c.Shard, c.ReplicaID)
	if r.Code != fault.OK {
		return r
	}
	p.Replicas[at].Leaving = false
	return Result{TableID: t.ID}
}

// RemoveReplica deletes a replica from its shard and leaves a tombstone, which permits its node to
// discard the data. Raft must have removed the member before. The last voter is never removed.
type RemoveReplica struct {
	TableID, Shard int32
	ReplicaID      int64
}

func (c *RemoveReplica) fields(f *codec) { f.values(&c.TableID, &c.Shard, &c.ReplicaID) }
func (c *RemoveReplica) apply(s *State) Result {
	t, p, at, r := s.editReplica(c.TableID, c.Shard, c.ReplicaID)
	if r.Code != fault.OK {
		return r
	}
	p.Replicas = slices.Delete(p.Replicas, at, at+1)
	p.Remove(c.ReplicaID)
	if !slices.ContainsFunc(p.Replicas, func(r Replica) bool { return r.Voting }) {
		return refuse(fault.NoMajority, "the last voting replica cannot be removed")
	}
	s.changedShard(t, c.Shard)
	return Result{TableID: t.ID}
}

// editReplica prepares a replica for modification. It returns private copies of its table and shard
// and its index in the shard's cloned Replicas, or a refusal if there is no such replica.
func (s *State) editReplica(tableID, index int32, replicaID int64) (*Table, *Shard, int, Result) {
	p := s.Shard(tableID, index)
	if p == nil {
		return nil, nil, 0, refuse(fault.NotFound, "no shard %d.%d", tableID, index)
	}
	at := slices.IndexFunc(p.Replicas, func(r Replica) bool { return r.ID == replicaID })
	if at < 0 {
		return nil, nil, 0, refuse(fault.NotFound, "shard %d.%d has no replica %d", tableID, index, replicaID)
	}
	t := s.editTable(tableID)
	p = &t.Shards[index]
	p.Replicas = slices.Clone(p.Replicas)
	return t, p, at, Result{}
}

// AdoptReplica adds a replica to the catalog that is already a member of the shard's raft group.
// This is needed when a recovered catalog lacks the AddReplica that created it. An id that is
// recorded as removed cannot be adopted.
type AdoptReplica struct {
	TableID, Shard    int32
	ReplicaID, NodeID int64
	Voting            bool
}

func (c *AdoptReplica) fields(f *codec) {
	f.values(&c.TableID, &c.Shard, &c.ReplicaID, &c.NodeID, &c.Voting)
}

func (c *AdoptReplica) apply(s *State) Result {
	p := s.Shard(c.TableID, c.Shard)
	if p == nil || s.nodes[c.NodeID] == nil {
		return refuse(fault.NotFound, "no such shard or node")
	}
	_, there := p.Find(c.ReplicaID)
	_, taken := p.On(c.NodeID)
	if c.ReplicaID < 1 || there || taken || p.HasRemoved(c.ReplicaID) || len(p.Initial) == 0 || len(p.Replicas) > MaxReplicas || p.Changing() {
		return refuse(fault.WrongState, "replica %d cannot be a member of %d.%d", c.ReplicaID, c.TableID, c.Shard)
	}
	t := s.editTable(c.TableID)
	p = &t.Shards[c.Shard]
	p.NextReplicaID = max(p.NextReplicaID, c.ReplicaID+1)
	p.Replicas = append(slices.Clone(p.Replicas), Replica{ID: c.ReplicaID, NodeID: c.NodeID, Voting: c.Voting, Why: ForRepair})
	s.changed(t)
	return Result{TableID: t.ID}
}

// CountEnv is the setting that shows a change of the replica count under way, as the Pegasus tools know it.
const CountEnv = "max_replica_count.update"

// SetReplicaCount changes how many replicas each shard of a table should have. Result.Value is the count before.
// The shards follow one by one; CountEnv is set meanwhile.
type SetReplicaCount struct {
	Name  string
	Count int32
}

func (c *SetReplicaCount) fields(f *codec) { f.values(&c.Name, &c.Count) }
func (c *SetReplicaCount) apply(s *State) Result {
	t := s.TableNamed(c.Name)
	switch {
	case t == nil:
		return refuse(fault.NoTable, "table %q does not exist", c.Name)
	case t.Status != StatusAvailable:
		return refuse(fault.WrongState, "table %q is not available", c.Name)
	case s.Settings.Level <= LevelFreezed:
		return refuse(fault.Frozen, "the meta level is %s", s.Settings.Level)
	case c.Count < 1 || c.Count > MaxReplicas:
		return refuse(fault.Invalid, "replica count %d is not in 1..%d", c.Count, MaxReplicas)
	case t.Envs[CountEnv] != "":
		return refuse(fault.Disabled, "the replica count of %q is already being changed (%s)", c.Name, t.Envs[CountEnv])
	}
	old := int64(t.ReplicaCount)
	if t.ReplicaCount == c.Count {
		return Result{TableID: t.ID, Value: old, Hint: "the table already has this replica count: nothing to do"}
	}
	t = s.editTable(t.ID)
	t.ReplicaCount = c.Count
	t.Envs[CountEnv] = "updating;" + strconv.Itoa(int(c.Count))
	s.changed(t)
	return Result{TableID: t.ID, Value: old}
}

// ReplicaCountDone removes CountEnv, which allows the next change of the count. The proposer has
// checked that all shards have followed, or is about to set another count.
type ReplicaCountDone struct{ TableID int32 }

func (c *ReplicaCountDone) fields(f *codec) { f.values(&c.TableID) }
func (c *ReplicaCountDone) apply(s *State) Result {
	t := s.Table(c.TableID)
	if t == nil || t.Envs[CountEnv] == "" {
		return refuse(fault.WrongState, "table %d has no replica count change in progress", c.TableID)
	}
	t = s.editTable(t.ID)
	delete(t.Envs, CountEnv)
	s.changed(t)
	return Result{TableID: t.ID}
}
