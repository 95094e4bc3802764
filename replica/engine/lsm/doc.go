// Package lsm decides which table files of a database to merge, and when. It does no I/O: package rocks
// passes it a description of the tables, and runs the resulting jobs in RocksDB.
//
// Keys are distributed by hash, so new records overlap all existing ones, and levelled compaction would
// rewrite each record many times. This package uses the levels as a stack of sorted runs instead:
//
//	level 0   one table for each flush, all overlapping
//	level 1…2 one run each, until it is merged into those below
//	level 3…6 one run each; a new run goes to the deepest level that has only empty ones above it
//
// Tables are never merged because of their age, only for these reasons:
//   - Level 0 has many tables, or the stack is full.
//   - Searching several runs has cost reads more than a merge would, or writes have stopped.
//   - A fifth of the data in some tables is expired, deleted, overwritten or owned by another shard. This is
//     estimated from each table's Summary.
//   - Many tombstones are close together, so range reads have to skip them.
//
// All runs are split into tables at the same keys. A merge can therefore proceed one key range (piece) at a
// time, and frees the space of each piece before starting the next. See docs/design/0040-compaction.md.
package lsm
