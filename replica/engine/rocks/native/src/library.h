// What differs between the versions of RocksDB, and what must not.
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

// The format of all tables that Arion writes, whatever the defaults of the library. RocksDB 7.8 reads it.
rocksdb::BlockBasedTableOptions TableFormat();

// For CompactFiles on the calling thread, with the compression that the level has.
inline rocksdb::CompactionOptions MergeOptions(uint64_t table_bytes) {
  rocksdb::CompactionOptions o;
#if !ARION_ROCKSDB_FROM(10, 0)  // the default since
  o.compression = rocksdb::kDisableCompressionOption;
#endif
  o.output_file_size_limit = table_bytes;
  o.max_subcompactions = 1;
  return o;
}

// Calls open with the kind of pointer that this version's DB::Open fills.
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
