package engine

// A Snapshot is a point-in-time view of an engine. It is cheap to create, and should last for only one
// request, because flushes and compactions must keep the versions it sees while it is open. They may still
// drop expired records and records that belong to other shards.
//
// A Snapshot is safe for concurrent use. Close its iterators before closing it. Engine.Close treats an open
// Snapshot like an open iterator.
type Snapshot interface {
	Reader
	// Verbatim reports whether the snapshot returns all records exactly as stored, in which case each index
	// entry has the same expiry as its record. It is false while a rule of package deferred is in effect.
	Verbatim() bool
	// Close releases the snapshot. It is idempotent, and later reads fail with ErrClosed.
	Close()
}

// SnapshotOptions apply to all reads from a Snapshot.
type SnapshotOptions struct {
	// MemoryOnly makes reads fail with ErrNotInMemory instead of waiting for the disk.
	MemoryOnly bool
	// Direct allows reads to take shortcuts that bypass RocksDB; see IterOptions.Direct.
	Direct bool
}
