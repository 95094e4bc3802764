// Package rocks keeps shards in RocksDB, one database each.
//
// All of it goes through a few C++ files of our own (package native) and costs one crossing
// per page of rows, batch or multi-get. The compaction filter and the prefix extractor
// are C++, too. Nothing there calls back into Go, except for hook.go.
//
// RocksDB starts no compaction by itself. Package lsm plans them, and compactor.go runs them.
// Most gets of clients read the tables without RocksDB; see direct.go.
//
// Why what survives a crash is a prefix of the Apply order: a database has one
// column family and no write-ahead log, writes go into one memtable at a time,
// and RocksDB commits flushed memtables to its manifest in the order they were
// filled, whichever flush ends first. A checkpoint flushes before it links.
//
// Results are copied into buffers that Go supplies. If one is too small, the call returns
// ARION_TOO_SMALL with the size needed, and Go continues with a larger one. Callers therefore never
// hold memory that belongs to RocksDB.
package rocks
