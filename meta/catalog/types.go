package catalog

import (
	"slices"

	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/kv/key"
)

// Limits of the catalog. Commands that would exceed one are refused, so that a faulty client or a
// typing error cannot grow the replicated state without bound.
const (
	MaxNameLen    = 255   // bytes of a table name: a file name's limit, since names end up in paths and labels
	MaxPartitions = 4096  // per table; each is an entry in what clients are told of it
	MaxShards     = 4096  // that a table ever had; each is a raft group on every one of its nodes
	MaxReplicas   = 5     // per shard; what the Pegasus admin protocol allows
	MaxTables     = 16384 // dropped ones included
	MaxNodes      = 2048  // replica servers ever registered and not forgotten
	// MaxMetas counts the meta servers that have not been removed.
	MaxMetas        = 9
	MaxEnvs         = 256     // per table
	MaxEnvKeyLen    = 255     // bytes
	MaxEnvValueLen  = 1 << 16 // bytes; user_specified_compaction is a JSON text of some KiB
	MaxAddressLen   = 255     // bytes of one address of a node
	MaxOptions      = 64      // cluster settings changed at run time
	DefaultReserve  = 604800  // seconds that a dropped table can be recalled (7 days) if nothing says how long; drops carry meta.drop_reserve
	maxReserve      = 100 * 365 * 24 * 3600
	maxLeaderEvents = 1 << 16
)

// Status of a table. The numbers are those of app_status in the Pegasus protocol.
type Status uint8

// The states of a table's life. The protocol's CreateFailed, Dropping and DropFailed (3 to 5) do not occur: a drop is one
// command.
const (
	StatusInvalid   Status = 0
	StatusAvailable Status = 1
	StatusCreating  Status = 2
	StatusDropped   Status = 6
	StatusRecalling Status = 7
)

func (s Status) valid() bool {
	return s == StatusAvailable || s == StatusCreating || s == StatusDropped || s == StatusRecalling
}

// Level is how much the meta server may do by itself. The numbers are those of meta_function_level.
type Level int32

// The levels, from nothing to everything. Creating tables needs more than LevelFreezed, balancing needs LevelLively.
const (
	LevelStopped Level = 100
	LevelBlind   Level = 200
	LevelFreezed Level = 300
	LevelSteady  Level = 400
	LevelLively  Level = 500
)

// String gives the word operators know.
func (l Level) String() string {
	switch l {
	case LevelStopped:
		return "stopped"
	case LevelBlind:
		return "blind"
	case LevelFreezed:
		return "freezed"
	case LevelSteady:
		return "steady"
	case LevelLively:
		return "lively"
	}
	return "unknown"
}

// Valid reports whether l is one of the five levels.
func (l Level) Valid() bool { return l.String() != "unknown" }

// Settings are the cluster-wide facts.
type Settings struct {
	ClusterName string
	// ClusterID is drawn at random with the first era. It distinguishes clusters with the same
	// name.
	ClusterID   int64
	Level       Level
	NextTableID int32            // ids grow from 1 and are never reused
	Options     map[string]int64 // what operators changed at run time; absent: the default of the build or its configuration

	ReleaseLevel int32 // that every server knows; see RaiseRelease
}

// Table is one table. Shared with readers, never changed in place.
type Table struct {
	ID int32
	// Number identifies the table at random (see DrawNumber). Unlike ID, it is not handed out again
	// if the catalog is lost or rolled back.
	Number             int64
	Name               string
	Status             Status
	PartitionCount     int32
	InitPartitionCount int32 // the count the table was created with
	Routes             []Route
	ReplicaCount       int32 // wanted replicas of each shard
	Envs               map[string]string
	CreateUnixSec      int64
	// DropUnixSec is the time of the drop. It is zero while the table is available.
	DropUnixSec   int64
	ExpireUnixSec int64  // when a dropped table will be purged; only shown
	LeftSec       int64  // until then, in running time of the leading meta server; see PurgeTables
	Version       uint64 // index of the command that last changed what nodes see of the table
	Shards        []Shard
}

// Route pairs a table id given to clients with the partition count given along with it. The first
// route of a table carries Table.ID, and the last is the one that clients receive now.
type Route struct{ ID, Partitions int32 }

// Route is what clients are told now.
func (t *Table) Route() Route { return t.Routes[len(t.Routes)-1] }

// KnownAs reports whether clients may mean this table by an id: its own, or one that routes have carried.
func (t *Table) KnownAs(id int32) bool {
	return slices.ContainsFunc(t.Routes, func(r Route) bool { return r.ID == id })
}

// ByPartition returns, for each partition, the index of the shard that stores it. Neighbouring
// partitions do not have neighbouring slots (see key.PartitionAt): of two equal shards, one has the
// even partitions and the other the odd ones. The slice is built anew by each call.
func (t *Table) ByPartition() []int32 {
	out := make([]int32, t.PartitionCount)
	for i := range t.Shards {
		for slot := t.Shards[i].Slots.From; slot < t.Shards[i].Slots.To; slot += key.SlotCount / uint32(t.PartitionCount) {
			out[key.PartitionAt(uint16(slot), t.PartitionCount)] = int32(i)
		}
	}
	return out
}

// Live reports whether the table holds its name: everything that is not dropped does.
func (t *Table) Live() bool { return t.Status != StatusDropped }

// Made reports whether the table may hold records. From then on its replicas are looked after until it is purged: a dropped
// table that nobody repairs could not be recalled.
func (t *Table) Made() bool { return t.Status != StatusCreating }

// Shard is a range of a table's slots, stored by one raft group with one database per replica. It
// is identified by its index in Table.Shards, which never changes.
type Shard struct {
	Slots   key.Slots // whose records it holds; a split takes the upper ones away
	MadeEnd uint32    // end of the slots that it was made with
	// Initial is the membership that the raft group was bootstrapped with; any other replica joins
	// the running group. It changes only when the group is re-formed.
	Initial         []Replica
	Replicas        []Replica // desired membership; the first is where the leader is wanted
	NextReplicaID   int64     // replica ids are never reused within a shard
	Term            int64     // newest term that a leader was confirmed in; 0 before the first
	Leader          int64     // replica id of that leader; 0 before the first
	Group           int64     // number of the raft group, drawn anew where it is formed anew
	Removed         []IDs     // replicas that were taken out, of former groups too
	FormedFrom      int64     // replica whose data Initial began with when the group was formed anew; 0: it never was
	FormedFromGroup int64     // number of the group before, which that replica is of
	// Told is set by a rebuild of the catalog. It is the table version known to the node that this
	// shard's description came from. Zero stands for Table.Version.
	Told uint64
	// TermBase is added to the group's raft terms to give Term and the ballot that clients see. A
	// re-formed group, or the child of a split, starts its terms from the beginning, but the ballot
	// of a partition must not decrease.
	TermBase int64
	Skip     []int64 // log entries that nobody can read, passed over by order of an operator

	SplitAt uint32 // slot from which on a child is to have the records; 0: no split is wanted
	Attempt int32  // of the split entry that is wanted in the log; 0: it is not decided yet
	Child   int32  // that was made by the split under way; 0: not yet
	Parent  int32  // of a shard made by a split
	Base    int32  // the attempt whose bases its initial replicas begin with; 0: no split made it
}

// Find returns the replica with this id.
func (p *Shard) Find(replicaID int64) (Replica, bool) {
	for _, r := range p.Replicas {
		if r.ID == replicaID {
			return r, true
		}
	}
	return Replica{}, false
}

// On returns the replica that lives on the node.
func (p *Shard) On(nodeID int64) (Replica, bool) {
	for _, r := range p.Replicas {
		if r.NodeID == nodeID {
			return r, true
		}
	}
	return Replica{}, false
}

// Initially reports whether the replica is part of the bootstrap membership.
func (p *Shard) Initially(replicaID int64) bool {
	return slices.ContainsFunc(p.Initial, func(r Replica) bool { return r.ID == replicaID })
}

// Replica is one copy of a shard on a node.
type Replica struct {
	ID       int64
	NodeID   int64
	Voting   bool
	Leaving  bool   // on its way out: raft is told to remove it, then it is forgotten
	Outdated bool   // it lies in an older copy of its node's directory and must not speak again
	Replaces int64  // replica that leaves once this one votes; 0: none
	Why      Reason // why it was added; decides whether the addition is called off
}

// Settled reports whether no change of the replica is under way.
func (r Replica) Settled() bool { return r.Voting && !r.Leaving }

// Changing reports whether a change of the shard's membership is under way. There is never more than one.
func (p *Shard) Changing() bool {
	return slices.ContainsFunc(p.Replicas, func(r Replica) bool { return !r.Settled() })
}

// Reason says why a replica was added.
type Reason uint8

// The reasons. Never renumber.
const (
	ForCreation Reason = 0
	ForRepair   Reason = 1 // a replica is gone, or there are too few
	ForDrain    Reason = 2 // its node is being emptied
	ForBalance  Reason = 3
	ForOperator Reason = 4 // somebody asked for it
)

// String gives the word shown to operators.
func (r Reason) String() string {
	return [...]string{"creation", "repair", "drain", "balance", "operator"}[min(r, ForOperator)]
}

// NodeState says whether new replicas may go to a node.
type NodeState uint8

// A replaced node is one whose address was taken over by another node id: its disk is gone. A relieved one keeps its
// replicas and leads nothing, as before a restart.
const (
	NodeActive   NodeState = 1
	NodeDraining NodeState = 2
	NodeReplaced NodeState = 3
	NodeRelieved NodeState = 4
)

// String gives the word shown to operators.
func (s NodeState) String() string {
	switch s {
	case NodeActive:
		return "active"
	case NodeDraining:
		return "draining"
	case NodeReplaced:
		return "replaced"
	case NodeRelieved:
		return "relieved"
	}
	return "unknown"
}

// Node is one replica server as it last registered.
type Node struct {
	ID                int64
	Boot              int64 // grows with each start of the process; an older one is a ghost
	RPCAddress        string
	RaftAddress       string
	GossipAddress     string
	Version           string
	ReleaseLevel      int32 // the highest that its build knows
	Zone              string
	State             NodeState
	RegisteredUnixSec int64
	AwaySinceUnixSec  int64             // when it fell silent, as the meta leader of that time saw it; 0: it is not away
	Position          identity.Position // of its directory, when it was heard of last; at most a minute old while the node lives
	Cert              string            // name in the certificate that it showed first; empty: it showed none yet
	Missing           bool              // it was not there when the catalog was rebuilt, and has not been heard of since
	Taken             Position          // up to which what the node knew was taken into a catalog that had lost it; zero: it never was
}

// Same reports whether registering b would tell the catalog nothing new about n. It ignores what
// the meta servers note themselves, and the log position, which NotePositions records in batches.
func (n *Node) Same(b *Node) bool {
	return n.ID == b.ID && n.Boot == b.Boot && n.Position.Life == b.Position.Life && n.RPCAddress == b.RPCAddress && n.RaftAddress == b.RaftAddress &&
		n.GossipAddress == b.GossipAddress && n.Version == b.Version && n.Zone == b.Zone && n.Cert == b.Cert
}
