// Package sst looks up keys and walks over ranges in RocksDB's table files, without RocksDB.
//
// It knows only the format that Arion writes (docs/formats/tables.md), and answers only what is certain. For anything
// else, damage included, it fails with ErrUndecided, and the caller asks RocksDB.
//
// A View holds the tables of a database at one moment. Their filters and indexes are read in partitions, which
// a Cache keeps, as it does some blocks of index entries. Blocks of records are left to the page cache.
// See docs/design/0050-direct-gets.md.
package sst

import (
	"errors"
	"fmt"
)

// ErrUndecided says that only RocksDB can answer a lookup.
var ErrUndecided = errors.New("the lookup is left to RocksDB")

// ErrFormat is the ErrUndecided of a table that is damaged or has another format.
var ErrFormat = fmt.Errorf("%w: the table is damaged or has another format", ErrUndecided)

// Further causes of ErrUndecided.
var (
	ErrLargeBlock   = fmt.Errorf("%w: a block is too large", ErrFormat)
	ErrDeletedRange = fmt.Errorf("%w: a range deletion may hide a row", ErrUndecided)
	ErrManyRuns     = fmt.Errorf("%w: too many runs have a part of the range", ErrUndecided)
)

// File is an open table file. It is safe for concurrent use, also during and after Close.
type File interface {
	// Read fills b. With memoryOnly it fails instead of waiting for the disk.
	Read(b []byte, offset uint64, memoryOnly bool) error
	Close()
}
