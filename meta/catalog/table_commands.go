package catalog

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/kv/unicode15"
)

// The status of a table changes as follows. TableReady, AbandonTable and PurgeTables are proposed
// by the reconciler.
//
//	CreateTable   (none)               → creating
//	TableReady    creating, recalling  → available
//	AbandonTable  creating             → (purged)
//	DropTable     available            → dropped
//	RecallTable   dropped              → recalling
//	PurgeTables   dropped              → (purged)

// CreateTable makes a table in state creating. Placement is decided by the proposer and travels in the command.
type CreateTable struct {
	Name   string
	Number int64 // random, see DrawNumber
	// Above is the highest table id that any node has reported. The new id will be higher, so that
	// it cannot collide with data left by a catalog that was lost.
	Above          int32
	PartitionCount int32
	ReplicaCount   int32
	SuccessIfExist bool
	Envs           map[string]string
	NowUnixSec     int64
	Placement      [][]int64 // node ids per shard, of which there are as many; the first is where the leader is wanted
	// FirstSlots are where the shards begin, in ascending order; none = equal parts. A restored table is cut as its backup was.
	FirstSlots []uint32
}

func (c *CreateTable) fields(f *codec) {
	f.values(&c.Name, &c.Number, &c.Above, &c.PartitionCount, &c.ReplicaCount, &c.SuccessIfExist, &c.Envs, &c.NowUnixSec)
	list(f, &c.Placement, 1, plain)
	list(f, &c.FirstSlots, 1, plain)
}

func (c *CreateTable) apply(s *State) Result {
	if r := c.Check(s); r.Code != fault.OK || r.TableID != 0 {
		return r
	}
	if r := c.checkPlacement(s); r.Code != fault.OK {
		return r
	}
	id := max(s.Settings.NextTableID, c.Above+1)
	t := &Table{
		ID: id, Number: c.Number, Name: c.Name, Status: StatusCreating,
		PartitionCount: c.PartitionCount, InitPartitionCount: c.PartitionCount, ReplicaCount: c.ReplicaCount,
		Routes: []Route{{ID: id, Partitions: c.PartitionCount}}, Envs: maps.Clone(c.Envs), CreateUnixSec: c.NowUnixSec,
	}
	if t.Envs == nil {
		t.Envs = map[string]string{}
	}
	s.yieldRedisDatabase(t)
	for i, nodes := range c.Placement {
		t.Shards = append(t.Shards, newShard(groupOf(t.Number, int32(i)), c.slots(i), nodes))
	}
	s.Settings.NextTableID = id + 1
	s.setTable(t)
	s.editNames()[t.Name] = t.ID
	s.changed(t)
	return Result{TableID: t.ID}
}

// slots returns the range of a new shard: an equal part, or from its entry in FirstSlots to the
// next.
func (c *CreateTable) slots(shard int) key.Slots {
	switch len(c.FirstSlots) {
	case 0:
		return key.PartitionSlots(int32(shard), int32(len(c.Placement)))
	case shard + 1:
		return key.Slots{From: c.FirstSlots[shard], To: key.SlotCount}
	}
	return key.Slots{From: c.FirstSlots[shard], To: c.FirstSlots[shard+1]}
}

// wholePartitions reports whether the shards cover all slots, and cut no partition.
func (c *CreateTable) wholePartitions() bool {
	n := len(c.Placement)
	if len(c.FirstSlots) == 0 {
		return n&(n-1) == 0 && n <= int(c.PartitionCount)
	}
	for i, first := range c.FirstSlots {
		if !c.slots(i).Valid() || first%(key.SlotCount/uint32(c.PartitionCount)) != 0 {
			return false
		}
	}
	return len(c.FirstSlots) == n && c.FirstSlots[0] == 0
}

// newShard returns a shard with one voting replica on each of nodes, numbered from 1. These
// replicas bootstrap the raft group.
func newShard(group int64, slots key.Slots, nodes []int64) Shard {
	p := Shard{Slots: slots, MadeEnd: slots.To, Group: group, NextReplicaID: int64(len(nodes)) + 1}
	for i, n := range nodes {
		p.Initial = append(p.Initial, Replica{ID: int64(i) + 1, NodeID: n, Voting: true})
	}
	p.Replicas = slices.Clone(p.Initial)
	return p
}

// Check validates everything but the placement, without changing s, so that a proposer can call it
// before choosing nodes. OK with a TableID means that a matching table exists or is being created
// and nothing is left to do. OK without one means that the table can be created.
func (c *CreateTable) Check(s *State) Result {
	switch {
	case s.Settings.Level <= LevelFreezed:
		return refuse(fault.Frozen, "cannot create tables while the meta level is %s", s.Settings.Level)
	case !validText(c.Name):
		return refuseName(c.Name)
	case c.PartitionCount < 1 || c.PartitionCount > MaxPartitions || c.PartitionCount&(c.PartitionCount-1) != 0:
		return refuse(fault.Invalid, "partition count %d is not a power of two in 1..%d", c.PartitionCount, MaxPartitions)
	case c.ReplicaCount < 1 || c.ReplicaCount > MaxReplicas:
		return refuse(fault.Invalid, "replica count %d is not in 1..%d", c.ReplicaCount, MaxReplicas)
	}
	if r := checkEnvs(c.Envs); r.Code != fault.OK {
		return r
	}
	if t := s.TableNamed(c.Name); t != nil {
		return c.onExisting(t)
	}
	if len(s.tables) >= MaxTables || s.Settings.NextTableID < 1 {
		return refuse(fault.LimitExceeded, "the cluster has reached the limit of %d tables, including dropped tables; "+
			"remove one with table drop --reserve 1s, after table recall if it is already dropped", len(s.tables))
	}
	if c.Envs[setting.RestoredFrom] == "" { // a restored table does without the number
		return s.checkRedisDatabase(c.Envs, 0)
	}
	return Result{}
}

// onExisting decides the result when the name is taken by t. An identical request for a table that
// is still being created counts as a retry, and succeeds even without SuccessIfExist.
func (c *CreateTable) onExisting(t *Table) Result {
	if t.Status == StatusCreating && c.describes(t) {
		return Result{TableID: t.ID} // clients that wait for a second ask the other metas as well: one answer for all
	}
	if r := busy(t); r.Code != fault.OK {
		return r
	}
	if !c.SuccessIfExist {
		return refuse(fault.TableExists, "table %q exists", t.Name)
	}
	if !c.describes(t) {
		return refuse(fault.Invalid, "table %q already exists with different options", t.Name)
	}
	return Result{TableID: t.ID}
}

// describes reports whether t has the options that c asks for. Number and Placement are ignored,
// since they are chosen anew for every attempt.
func (c *CreateTable) describes(t *Table) bool {
	return t.PartitionCount == c.PartitionCount && t.ReplicaCount == c.ReplicaCount && maps.Equal(t.Envs, c.Envs)
}

// checkPlacement guards the invariant that no two replicas of a shard share a node, and that nodes exist.
func (c *CreateTable) checkPlacement(s *State) Result {
	if !validNumber(c.Number) {
		return refuse(fault.Invalid, "a new table requires a random number")
	}
	if n := len(c.Placement); n < 1 || n > MaxShards || !c.wholePartitions() {
		return refuse(fault.Invalid,
			"cannot create %d shards for %d partitions: the shard count must be a power of two and at most the partition "+
				"count", n, c.PartitionCount)
	}
	for i, nodes := range c.Placement {
		if len(nodes) != int(c.ReplicaCount) {
			return refuse(fault.Invalid, "placement of shard %d has %d replicas", i, len(nodes))
		}
		for j, n := range nodes {
			node := s.nodes[n]
			if node == nil || node.State != NodeActive || slices.Contains(nodes[:j], n) {
				return refuse(fault.WrongState, "the placement of shard %d includes an unknown, inactive or duplicate node", i)
			}
		}
	}
	return Result{}
}

func refuseName(name string) Result {
	const shown = 40
	if len(name) > shown {
		name = name[:shown] + "…"
	}
	return refuse(fault.Invalid,
		"%q is not a valid table name: it must be 1 to %d bytes of text without control characters",
		name, MaxNameLen)
}

// validText reports whether text is 1 to MaxNameLen bytes of UTF-8 without control characters.
// Table names have no further restriction, because Pegasus allows spaces and punctuation in them.
func validText(text string) bool {
	return text != "" && len(text) <= MaxNameLen && utf8.ValidString(text) &&
		!strings.ContainsFunc(text, unicode15.IsControl)
}

// TableReady ends the creation or recall of a table: every shard serves.
type TableReady struct{ TableID int32 }

func (c *TableReady) fields(f *codec) { f.values(&c.TableID) }
func (c *TableReady) apply(s *State) Result {
	t := s.Table(c.TableID)
	if t == nil || (t.Status != StatusCreating && t.Status != StatusRecalling) {
		return refuse(fault.WrongState, "table %d is not being created or recalled", c.TableID)
	}
	t = s.editTable(t.ID)
	t.Revive()
	s.changed(t)
	return Result{TableID: t.ID}
}

// AbandonTable purges a table that is still being created, without a retention time. No client has
// been routed to it. If TableReady commits first, this command is refused.
type AbandonTable struct{ TableID int32 }

func (c *AbandonTable) fields(f *codec) { f.values(&c.TableID) }
func (c *AbandonTable) apply(s *State) Result {
	t := s.Table(c.TableID)
	if t == nil || t.Status != StatusCreating {
		return refuse(fault.WrongState, "table %d is not being created", c.TableID)
	}
	s.purge(t)
	delete(s.editNames(), t.Name)
	return Result{TableID: t.ID}
}

// DropTable frees a table's name and starts its retention time. The replicas stay assigned until
// PurgeTables ends it, so that RecallTable finds the data. A table with an unfinished split is
// refused.
type DropTable struct {
	Name              string
	SuccessIfNotExist bool
	NowUnixSec        int64
	ReserveSec        int64 // <= 0: DefaultReserve
}

func (c *DropTable) fields(f *codec) {
	f.values(&c.Name, &c.SuccessIfNotExist, &c.NowUnixSec, &c.ReserveSec)
}

func (c *DropTable) apply(s *State) Result {
	t := s.TableNamed(c.Name)
	if t == nil && c.SuccessIfNotExist {
		return Result{}
	}
	if t == nil {
		return refuse(fault.NoTable, "no table %q", c.Name)
	}
	if r := busy(t); r.Code != fault.OK {
		return r
	}
	if t.Splitting() {
		return refuse(fault.Splitting, "table %q is splitting", t.Name)
	}
	reserve := min(c.ReserveSec, maxReserve)
	if reserve <= 0 {
		reserve = DefaultReserve
	}
	t = s.editTable(t.ID)
	t.Drop(c.NowUnixSec, reserve)
	delete(s.editNames(), t.Name)
	s.changed(t)
	return Result{TableID: t.ID}
}

// Drop marks t as dropped and recallable for reserveSec. t must be a private copy, not a table of a
// published State.
func (t *Table) Drop(nowUnixSec, reserveSec int64) {
	t.Status, t.DropUnixSec, t.ExpireUnixSec, t.LeftSec = StatusDropped, nowUnixSec, nowUnixSec+reserveSec, reserveSec
}

// Revive marks t as available and clears what Drop set. t must be a private copy.
func (t *Table) Revive() {
	t.Status, t.DropUnixSec, t.ExpireUnixSec, t.LeftSec = StatusAvailable, 0, 0, 0
}

// busy returns a refusal if t is being created or recalled, and otherwise the zero Result.
func busy(t *Table) Result {
	if t.Status == StatusCreating || t.Status == StatusRecalling {
		return refuse(fault.TableCreating, "table %q is being created", t.Name)
	}
	return Result{}
}

// RecallTable gives a dropped table a name again and stops its countdown. Clients are routed to it
// only after TableReady. Repeating the command before that succeeds.
type RecallTable struct {
	TableID int32
	NewName string // empty: the old one
}

func (c *RecallTable) fields(f *codec) { f.values(&c.TableID, &c.NewName) }

func (c *RecallTable) apply(s *State) Result {
	t := s.Table(c.TableID)
	if t == nil {
		return refuse(fault.NoTable, "no dropped table with id %d", c.TableID)
	}
	name := cmp.Or(c.NewName, t.Name)
	if t.Status == StatusRecalling && name == t.Name {
		return Result{TableID: t.ID} // asked again, as a create may be
	}
	if r := busy(t); r.Code != fault.OK {
		return r
	}
	switch {
	case t.Status == StatusAvailable:
		return refuse(fault.TableExists, "table %d (%q) is not dropped", t.ID, t.Name)
	case !validText(name):
		return refuseName(name)
	case s.TableNamed(name) != nil:
		return refuse(fault.Invalid, "the name %q is in use", name)
	}
	t = s.editTable(t.ID)
	t.Name, t.Status = name, StatusRecalling
	s.yieldRedisDatabase(t)
	s.editNames()[name] = t.ID
	s.changed(t)
	return Result{TableID: t.ID}
}

// RenameTable gives a table another name; id and data stay.
type RenameTable struct{ OldName, NewName string }

func (c *RenameTable) fields(f *codec) { f.values(&c.OldName, &c.NewName) }

func (c *RenameTable) apply(s *State) Result {
	t := s.TableNamed(c.OldName)
	if t == nil {
		return refuse(fault.NoTable, "table %q does not exist", c.OldName)
	}
	if r := busy(t); r.Code != fault.OK {
		return r
	}
	if s.TableNamed(c.NewName) != nil {
		return refuse(fault.Invalid, "table %q already exists", c.NewName)
	}
	if !validText(c.NewName) {
		return refuseName(c.NewName)
	}
	t = s.editTable(t.ID)
	delete(s.editNames(), t.Name)
	t.Name = c.NewName
	s.editNames()[t.Name] = t.ID
	s.changed(t)
	return Result{TableID: t.ID}
}
