package catalog

import (
	"slices"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// A split moves the upper slots of a shard, the parent, to a new shard, the child. Its progress is
// kept in three fields of the parent:
//
//	after       SplitAt  Attempt  Child
//	SplitShard  slot     0        0      requested; CancelSplit can still undo it
//	CutShard    slot     1        0      the parent's leader is to propose the split entry
//	RetryCut    slot     +1       0      too few replicas have a base; propose it again
//	SpawnChild  slot     n        index  the child exists and owns the upper slots
//	ChildReady  0        0        0      the child has a leader
//
// A base is the copy of its data that a replica of the parent makes when it applies the split
// entry. The child's replica on the same node starts from it, which is why the parent's membership
// is frozen from CutShard to ChildReady. See docs/design/0002.

// Splitting reports whether a shard of the table is to split.
func (t *Table) Splitting() bool {
	return slices.ContainsFunc(t.Shards, func(s Shard) bool { return s.SplitAt != 0 })
}

// Unborn reports whether a shard is the child of a split and has not served yet.
func (t *Table) Unborn(shard int32) bool {
	s := &t.Shards[shard]
	return s.Base != 0 && t.Shards[s.Parent].Child == shard
}

// pendingChildren counts the splits that will still add a shard to the table.
func (t *Table) pendingChildren() (n int) {
	for i := range t.Shards {
		if t.Shards[i].SplitAt != 0 && t.Shards[i].Child == 0 {
			n++
		}
	}
	return n
}

// Cut reports whether a split of the shard is decided: the entry may be in its log.
func (s *Shard) Cut() bool { return s.Attempt != 0 }

// DoublePartitions doubles a table's partition count. No data moves, since a partition is only a
// range of slots. The table gets a new Route with a fresh id, by which clients notice the change.
type DoublePartitions struct {
	Name  string
	Count int32 // the new one
}

// maxRoutes bounds Table.Routes. Earlier routes are kept for clients with a stale routing table. At
// the limit the second oldest is dropped, because the oldest carries the table's own id.
const maxRoutes = 8

func (c *DoublePartitions) fields(f *codec) { f.values(&c.Name, &c.Count) }
func (c *DoublePartitions) apply(s *State) Result {
	t := s.TableNamed(c.Name)
	switch {
	case t == nil:
		return refuse(fault.NoTable, "table %q does not exist", c.Name)
	case t.Status != StatusAvailable:
		return refuse(fault.TableDropped, "table %q is not available", c.Name)
	case t.Envs[setting.ModelName] != "" && t.Envs[setting.ModelName] != "records":
		return refuse(fault.Invalid,
			"table %q must keep its %d partitions, because clients of its model rely on that count", c.Name, t.PartitionCount)
	case c.Count != 2*t.PartitionCount:
		return refuse(fault.Invalid, "the new partition count must be %d, twice the current count", 2*t.PartitionCount)
	case c.Count > MaxPartitions:
		return refuse(fault.Invalid, "a table can have at most %d partitions", MaxPartitions)
	}
	t = s.editTable(t.ID)
	t.PartitionCount = c.Count
	t.Routes = append(slices.Clone(t.Routes), Route{ID: s.Settings.NextTableID, Partitions: c.Count})
	if len(t.Routes) > maxRoutes {
		oldest := 1
		if t.swapped() { // the second route is the mark of that
			oldest = 2
		}
		t.Routes = slices.Delete(t.Routes, oldest, oldest+1)
	}
	s.Settings.NextTableID++
	s.changed(t)
	return Result{TableID: t.ID}
}

// SplitShard requests a split and returns the chosen slot in Result.Value. Nodes are not told yet:
// the reconciler proposes CutShard once the shard is healthy enough.
type SplitShard struct {
	TableID, Shard int32
	At             int32  // first slot of the child, where a partition begins; 0: in the middle
	Why            string // for the timeline; empty: somebody asked for it
}

func (c *SplitShard) fields(f *codec) { f.values(&c.TableID, &c.Shard, &c.At, &c.Why) }
func (c *SplitShard) apply(s *State) Result {
	t, p := s.Table(c.TableID), s.Shard(c.TableID, c.Shard)
	switch {
	case p == nil:
		return refuse(fault.NotFound, "no shard %d.%d", c.TableID, c.Shard)
	case t.Status != StatusAvailable:
		return refuse(fault.TableDropped, "table %q is not available", t.Name)
	case p.SplitAt != 0 || t.Unborn(c.Shard):
		return refuse(fault.Busy, "shard %d.%d is already splitting", t.ID, c.Shard)
	case len(t.Shards)+t.pendingChildren() >= MaxShards:
		return refuse(fault.LimitExceeded, "table %q has reached the limit of %d shards", t.Name, MaxShards)
	}
	at, width := uint32(c.At), key.SlotCount/uint32(t.PartitionCount)
	if at == 0 {
		at = (p.Slots.From + (p.Slots.To-p.Slots.From)/2) / width * width
	}
	switch {
	case p.Slots.To-p.Slots.From <= width:
		return refuse(fault.Invalid,
			"shard %d.%d holds only one partition, and a partition cannot span shards: give table %q more partitions first",
			t.ID, c.Shard, t.Name)
	case at <= p.Slots.From || at >= p.Slots.To || at%width != 0:
		return refuse(fault.Invalid,
			"shard %d.%d cannot be split at slot %04x: it covers %v, and each partition has %d slots", t.ID, c.Shard, at,
			p.Slots, width)
	}
	t = s.editTable(t.ID)
	t.Shards[c.Shard].SplitAt = at
	return Result{TableID: t.ID, Value: int64(at)}
}

// CancelSplit takes a split back that is not decided yet.
type CancelSplit struct{ TableID, Shard int32 }

func (c *CancelSplit) fields(f *codec) { f.values(&c.TableID, &c.Shard) }
func (c *CancelSplit) apply(s *State) Result {
	t, r := s.waiting(c.TableID, c.Shard)
	if r.Code != fault.OK {
		return r
	}
	t = s.editTable(t.ID)
	t.Shards[c.Shard].SplitAt = 0
	return Result{TableID: t.ID}
}

// CutShard commits the cluster to a requested split. From here on the split entry may be in the
// shard's own log, where the catalog cannot take it back, so CancelSplit is refused.
type CutShard struct{ TableID, Shard int32 }

func (c *CutShard) fields(f *codec) { f.values(&c.TableID, &c.Shard) }
func (c *CutShard) apply(s *State) Result {
	t, r := s.waiting(c.TableID, c.Shard)
	if r.Code != fault.OK {
		return r
	}
	if t.Shards[c.Shard].Changing() {
		return refuse(fault.WrongState, "the membership of shard %d.%d is changing", t.ID, c.Shard)
	}
	t = s.editTable(t.ID)
	t.Shards[c.Shard].Attempt = 1
	s.changed(t)
	return Result{TableID: t.ID}
}

// RetryCut starts another attempt at a split, because too few replicas have a base for the child.
// Bases of different attempts are never combined, so all replicas of the child start from the same
// log position.
type RetryCut struct {
	TableID, Shard int32
	Attempt        int32 // the one that did not work
}

func (c *RetryCut) fields(f *codec) { f.values(&c.TableID, &c.Shard, &c.Attempt) }
func (c *RetryCut) apply(s *State) Result {
	t, r := s.childless(c.TableID, c.Shard, c.Attempt)
	if r.Code != fault.OK {
		return r
	}
	t = s.editTable(t.ID)
	t.Shards[c.Shard].Attempt++
	s.changed(t)
	return Result{TableID: t.ID}
}

// SpawnChild creates the child shard and transfers the upper slots to it. The child gets a replica
// on the node of each listed replica of the parent. These must have a base and be a majority of the
// parent's voters, so that acknowledged writes stay on a majority of the nodes. Result.Value is the
// child's index.
type SpawnChild struct {
	TableID, Shard int32   // of the parent
	Attempt        int32   // of the bases
	Replicas       []int64 // of the parent
}

func (c *SpawnChild) fields(f *codec) { f.values(&c.TableID, &c.Shard, &c.Attempt, &c.Replicas) }

func (c *SpawnChild) apply(s *State) Result {
	t, r := s.childless(c.TableID, c.Shard, c.Attempt)
	if r.Code != fault.OK {
		return r
	}
	if len(t.Shards) >= MaxShards {
		return refuse(fault.LimitExceeded, "table %q has reached the limit of %d shards", t.Name, len(t.Shards))
	}
	parent := &t.Shards[c.Shard]
	var nodes []int64
	for i, id := range c.Replicas {
		rep, ok := parent.Find(id)
		if !ok || !rep.Settled() || slices.Contains(c.Replicas[:i], id) {
			return refuse(fault.WrongState, "replica %d of %d.%d cannot be the base for a replica of the child shard", id,
				t.ID, c.Shard)
		}
		nodes = append(nodes, rep.NodeID)
	}
	if voters := parent.voters(); 2*len(nodes) <= voters {
		return refuse(fault.NoMajority, "only %d of %d replicas have a checkpoint for the child shard, which is not a majority",
			len(nodes), voters)
	}
	t = s.editTable(t.ID)
	parent = &t.Shards[c.Shard]
	id := int32(len(t.Shards))
	child := newShard(groupOf(t.Number, id), key.Slots{From: parent.SplitAt, To: parent.Slots.To}, nodes)
	child.Parent, child.Base = c.Shard, c.Attempt
	child.Term, child.TermBase = parent.Term, parent.Term // what is routed never goes back
	parent.Slots.To, parent.Child = parent.SplitAt, id
	t.Shards = append(t.Shards, child)
	s.changed(t)
	return Result{TableID: t.ID, Value: int64(id)}
}

func (s *Shard) voters() int {
	n := 0
	for _, r := range s.Replicas {
		if r.Voting {
			n++
		}
	}
	return n
}

// ChildReady ends a split once the child has a leader. Only now may the parent's membership change
// again, and its replicas discard the records of the upper slots.
type ChildReady struct{ TableID, Shard int32 } // of the parent

func (c *ChildReady) fields(f *codec) { f.values(&c.TableID, &c.Shard) }
func (c *ChildReady) apply(s *State) Result {
	p := s.Shard(c.TableID, c.Shard)
	if p == nil || p.Child == 0 {
		return refuse(fault.WrongState, "shard %d.%d has no child", c.TableID, c.Shard)
	}
	t := s.editTable(c.TableID)
	p = &t.Shards[c.Shard]
	p.SplitAt, p.Attempt, p.Child = 0, 0, 0
	s.changed(t)
	return Result{TableID: t.ID}
}

// waiting finds the table of a shard whose split is asked for and not decided.
func (s *State) waiting(tableID, shard int32) (*Table, Result) {
	p := s.Shard(tableID, shard)
	switch {
	case p == nil || p.SplitAt == 0:
		return nil, refuse(fault.WrongState, "shard %d.%d is not splitting", tableID, shard)
	case p.Cut():
		return nil, refuse(fault.SplitDecided,
			"shard %d.%d has split or is about to, so the split can no longer be cancelled", tableID, shard)
	}
	return s.Table(tableID), Result{}
}

// childless returns the table if the shard is cut, is at the given attempt, and has no child yet.
// Comparing the attempt rejects a command that was planned before a RetryCut.
func (s *State) childless(tableID, shard, attempt int32) (*Table, Result) {
	p := s.Shard(tableID, shard)
	if p == nil || !p.Cut() || p.Attempt != attempt || p.Child != 0 {
		return nil, refuse(fault.WrongState, "shard %d.%d is not at this stage of a split", tableID, shard)
	}
	return s.Table(tableID), Result{}
}
