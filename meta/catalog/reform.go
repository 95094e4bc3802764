package catalog

import "github.com/arionkv/arion/idl/arion/fault"

// ReformShard forms a shard's group anew from one of its replicas, when the majority is lost for good. The new
// group has one member under a new id, on the node of the survivor; whoever belonged to the old group is a stranger to it.
// What the survivor had not applied is lost. Result.Value is the new replica id.
//
// Why there cannot be two groups at work: nodes open what the catalog gives them, and only after a meta server has told
// them so. Members of the old group that return find nothing to open.
type ReformShard struct {
	TableID, Shard int32
	ReplicaID      int64 // the survivor
	Term           int64 // newest term heard of; the new group's terms count on from it
	Number         int64 // random, for the new group
}

func (c *ReformShard) fields(f *codec) {
	f.values(&c.TableID, &c.Shard, &c.ReplicaID, &c.Term, &c.Number)
}

func (c *ReformShard) apply(s *State) Result {
	p := s.Shard(c.TableID, c.Shard)
	if p == nil {
		return refuse(fault.NotFound, "no shard %d.%d", c.TableID, c.Shard)
	}
	survivor, there := p.Find(c.ReplicaID)
	if !there || c.Term < 0 {
		return refuse(fault.NotFound, "shard %d.%d has no replica %d", c.TableID, c.Shard, c.ReplicaID)
	}
	if !validNumber(c.Number) {
		return refuse(fault.Invalid, "a new raft group requires a random number")
	}
	t := s.editTable(c.TableID)
	p = &t.Shards[c.Shard]
	id := p.NextReplicaID
	p.NextReplicaID++
	for _, r := range p.Replicas {
		p.Remove(r.ID)
	}
	p.Initial = []Replica{{ID: id, NodeID: survivor.NodeID, Voting: true}}
	p.Replicas = []Replica{{ID: id, NodeID: survivor.NodeID, Voting: true}}
	p.FormedFrom, p.FormedFromGroup = survivor.ID, p.Group
	p.Group = groupOf(c.Number, c.Shard)
	p.Skip = nil // its log begins anew
	p.TermBase = max(p.Term, c.Term)
	p.Term, p.Leader, p.Told = p.TermBase, 0, 0
	s.changed(t)
	return Result{TableID: t.ID, Value: id}
}
