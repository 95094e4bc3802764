// Package proto defines the data that raft replicas store and exchange, and its encodings, which are
// described in docs/formats/raft.md. It does not depend on any raft library, so the formats are under Arion's
// control.
//
// A shard id identifies a raft group. A replica id identifies a member within its group.
package proto

// ID identifies one replica of one group.
type ID struct{ ShardID, ReplicaID uint64 }

// EntryKind is the type of a log entry.
type EntryKind uint8

// The entry kinds. They are stored on disk, so their values must never change.
const (
	// EntryEmpty is an empty entry, which a new leader appends to commit the entries of earlier terms.
	EntryEmpty EntryKind = iota
	// EntryCommand holds a command for the state machine.
	EntryCommand
	// EntryChange holds an encoded Change.
	EntryChange
)

// Entry is one entry of a raft log.
type Entry struct {
	Index, Term uint64
	Kind        EntryKind
	Cmd         []byte
}

// State is a replica's persistent raft state, apart from its entries. The zero value means that no state is
// stored.
type State struct{ Term, Vote, Commit uint64 }

// Snapshot records that the state machine contains the effects of all entries up to Index, so the log no
// longer needs them. It holds only metadata. An Index of 0 means that there is no snapshot.
type Snapshot struct {
	Index, Term uint64
	// DataIndex is the index of the last command at or before Index. A state machine whose applied index is
	// lower has lost data.
	DataIndex uint64
	// Received marks a snapshot that was received from a leader. It is recorded before the state machine
	// installs the data, so after a crash the installation may still be pending.
	Received bool
	Members  Members
}

// Bootstrap registers a replica in the log before the replica has any entries.
type Bootstrap struct {
	// Members are the initial members of a new group. Only earlier releases stored them here.
	Members map[uint64]Target
	// Join marks a replica that was added to an existing group.
	Join bool
}

// Update is one replica's write to the log. It is stored atomically.
type Update struct {
	ShardID, ReplicaID uint64
	// State replaces the stored state, unless it is zero.
	State
	// Snapshot, if set, replaces all entries.
	Snapshot Snapshot
	// EntriesToSave overwrite any stored entries from their first index onwards.
	EntriesToSave []Entry
	// Sync makes the update durable even if it changes only the commit index.
	Sync bool
}
