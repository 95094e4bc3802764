package toolapi

import (
	"errors"
	"time"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/query"
)

// Duplicated is what a shard says to a cluster that sends it changes.
type Duplicated struct {
	Table   uint64    // random number of the table
	Slots   key.Slots // of the shard
	History uint64    // another one says that it may lack what it had before
	Known   uint64    // version up to which the sender has what was written there
	Next    []byte    // of a part of a copy: the key to go on with, empty if it is done
	// Restored says that the table was made from a backup.
	Restored bool
	// NowMS is the time of that cluster in Unix milliseconds.
	NowMS uint64
	// ReleaseLevel is the level of that cluster.
	ReleaseLevel int32
	// Notes is the page that DuplicateNotes has asked for.
	Notes []byte
	// Rules and Hidden are the results of DuplicateRules.
	Rules  []byte
	Hidden bool
}

// ErrShardSplit means that the shard no longer stores all of a request's slots.
var ErrShardSplit = errors.New("the shard was split")

// IndexReport is the result of VerifyIndex.
type IndexReport struct {
	// Indexed is the number of records that are found through the index. Missing is the number of records that
	// should be in the index but are not.
	Indexed, Missing int64
	// Unused is the number of index entries whose records have expired, were deleted in bulk, or have just
	// changed. Queries skip these entries.
	Unused int64
	// Stale is the number of index entries that match no stored record, and will never be removed. Queries skip
	// them, but a count may include them until the index is rebuilt.
	Stale int64
	// Examples contains the first few missing records, without their values.
	Examples []query.Record
}

// Placed is a record of an ordered table, with what is needed to copy it into the same partition of another table.
type Placed[R any] struct {
	Record R
	// PartitionKey is empty if the record is stored in the partition of its own key. Otherwise the record was written
	// with client.With, or is part of a sequence. The original partition key is not stored, so this is a substitute that
	// maps to the same partition in a table with the same number of Partitions.
	PartitionKey string
	Partitions   int
}

// ExpiryRules says what determines the expiry of a table's records, apart from their own TTLs.
type ExpiryRules struct {
	Default  bool // the table has a default TTL
	HashKeys bool // some hash key may expire as a whole
}

// HashExpiry describes a hash key as a Redis hash.
type HashExpiry struct {
	Unsupported bool // the servers have no hashes, as in Apache Pegasus
	Exists      bool // the hash key has a record
	// Key is the expiry of the whole hash. It is zero if there is none, or if the hash key is not a hash.
	Key time.Time
	// Fields has the own expiry of each requested field that exists, or the zero time. It is nil if Key is zero.
	Fields map[string]time.Time
}
