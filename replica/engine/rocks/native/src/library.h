// Adapters for the differences between RocksDB versions, and the table format, which must be the same for all
// of them.
#ifndef ARION_ROCKS_LIBRARY_H
#define ARION_ROCKS_LIBRARY_H

#include <rocksdb/db.h>
#include <rocksdb/table.h>
#include <rocksdb/version.h>

#include <memory>

#define ARION_ROCKSDB_FROM(major, minor) (ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR >= (major) * 100 + (minor))

static_assert(ARION_ROCKSDB_FROM(7, 8), "Arion needs RocksDB 7.8 or later");

#if ARION_ROCKSDB_FROM(8, 0)
#include <rocksdb/advanced_cache.h>
#else
#include <rocksdb/cache.h>
#endif

namespace arion {

// Returns the format of all tables that Arion writes, independent of the library's defaults. RocksDB 7.8 can
// read this format.
rocksdb::BlockBasedTableOptions TableFormat();

// Returns options for running CompactFiles on the calling thread, with the output level's configured
// compression.
inline rocksdb::CompactionOptions MergeOptions(uint64_t table_bytes) {
  rocksdb::CompactionOptions o;
#if !ARION_ROCKSDB_FROM(10, 0)  // from version 10 on, this is the default
  o.compression = rocksdb::kDisableCompressionOption;
#endif
  o.output_file_size_limit = table_bytes;
  o.max_subcompactions = 1;
  return o;
}

// Calls open with the pointer type that DB::Open expects in this version of RocksDB.
template <typename Open>
rocksdb::Status OpenInto(std::unique_ptr<rocksdb::DB>* db, Open open) {
#if ARION_ROCKSDB_FROM(10, 0)
  return open(db);
#else
  rocksdb::DB* opened = nullptr;
  const rocksdb::Status s = open(&opened);
  db->reset(opened);
  return s;
#endif
}

}  // namespace arion

#endif
