package engine

// Snapshot is an engine at one moment. It is cheap, and meant for one request: while it is open, flushes and
// compactions keep the versions that it sees. They may still drop expired records and those of other shards.
//
// It is safe for concurrent use. Its iterators must be closed first. Engine.Close treats it like an open iterator.
type Snapshot interface {
	Reader
	// Verbatim reports whether all records are shown as they are stored. An index entry then has the expiry of its
	// record. That is not so under a rule of package deferred.
	Verbatim() bool
	// Close frees the snapshot. Further calls do nothing, and reads fail with ErrClosed.
	Close()
}

// SnapshotOptions hold for all reads of a Snapshot.
type SnapshotOptions struct {
	// MemoryOnly makes reads fail with ErrNotInMemory instead of waiting for the disk.
	MemoryOnly bool
	// Direct allows shortcuts; see IterOptions.Direct.
	Direct bool
}
