// Package lsm decides which files of a database are merged, and when. It does no I/O: package rocks
// describes the tables to it, and has RocksDB carry out the jobs that it returns.
//
// Keys are spread by their hash, so new records overlap all old ones, and levelled compaction rewrites
// each many times. Here the levels are used as a stack of sorted runs instead:
//
//	level 0   one table for each flush, all overlapping
//	level 1…2 one run each, until it is merged into those below
//	level 3…6 one run each; a new run goes to the deepest level that has only empty ones above it
//
// Tables are merged for these reasons, and never for their age:
//   - Level 0 has many tables, or the stack is full.
//   - Reads have spent more on looking into several runs than a merge costs, or writing has stopped.
//   - A fifth of some tables is expired, deleted, overwritten or of another shard. Each table has a
//     Summary, from which that is estimated.
//   - Many deletes lie close together, so that range reads must step over them.
//
// All runs are cut into tables at the same keys. A merge can thus go piece by piece, and gives the
// space of each piece back before it begins the next. See docs/design/0040-compaction.md.
package lsm
