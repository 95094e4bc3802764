// Package proto defines the data that raft replicas store and exchange, and its encodings, which
// docs/formats/raft.md describes. It depends on no raft library, so that the formats are Arion's own.
//
// A shard id is the number of a raft group. A replica id names a member within its group.
package proto

// ID names one replica of one group.
type ID struct{ ShardID, ReplicaID uint64 }

// EntryKind says what a log entry holds.
type EntryKind uint8

// The kinds of entries. They are stored, so their numbers never change.
const (
	// EntryEmpty is what a new leader appends in order to commit the entries before it.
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

// State is what a replica must remember besides its entries. The zero State means that there is none.
type State struct{ Term, Vote, Commit uint64 }

// Snapshot records that the state machine holds the effect of all entries up to Index, so that the
// log no longer has to. It contains no data. An Index of 0 means that there is no snapshot.
type Snapshot struct {
	Index, Term uint64
	// DataIndex is the index of the last command up to Index. A state machine that has applied less
	// has lost data.
	DataIndex uint64
	// Received marks a snapshot that came from a leader. It is recorded before the state machine
	// switches to its data, so that switch may still be outstanding after a crash.
	Received bool
	Members  Members
}

// Bootstrap makes a replica known to the log while it has no entries.
type Bootstrap struct {
	// Members are the founding members of a new group. Only earlier releases stored them here.
	Members map[uint64]Target
	// Join marks a replica that was added to an existing group.
	Join bool
}

// Update is what one replica adds to the log. It is stored entirely or not at all.
type Update struct {
	ShardID, ReplicaID uint64
	// State replaces the stored state, unless it is zero.
	State
	// Snapshot, if there is one, replaces all entries.
	Snapshot Snapshot
	// EntriesToSave replace the stored entries from their first index on.
	EntriesToSave []Entry
	// Sync makes the update durable even if it changes only the commit index.
	Sync bool
}
