// Package sst performs point lookups and range scans directly on RocksDB's table files, without calling
// RocksDB.
//
// It supports only the format that Arion writes (docs/formats/tables.md), and returns a result only when it
// is certain to be correct. In all other cases, including corruption, it returns ErrUndecided and the caller
// falls back to RocksDB.
//
// A View is the set of a database's tables at one point in time. Their filters and indexes are read in
// partitions and kept in a Cache, along with some blocks of secondary index entries. Blocks of records are
// cached only by the page cache. See docs/design/0050-direct-gets.md.
package sst

import (
	"errors"
	"fmt"
)

// ErrUndecided means that this package cannot answer a lookup, and the caller must ask RocksDB.
var ErrUndecided = errors.New("the lookup is left to RocksDB")

// ErrFormat wraps ErrUndecided. It is returned for a table that is corrupt or in an unsupported format.
var ErrFormat = fmt.Errorf("%w: the table is damaged or has another format", ErrUndecided)

// Other errors that wrap ErrUndecided.
var (
	ErrLargeBlock   = fmt.Errorf("%w: a block is too large", ErrFormat)
	ErrDeletedRange = fmt.Errorf("%w: a range deletion may hide a row", ErrUndecided)
	ErrManyRuns     = fmt.Errorf("%w: too many runs have a part of the range", ErrUndecided)
)

// File is an open table file. It is safe for concurrent use, also during and after Close.
type File interface {
	// Read fills b from the given offset. If memoryOnly is set, it fails instead of waiting for the disk.
	Read(b []byte, offset uint64, memoryOnly bool) error
	Close()
}
