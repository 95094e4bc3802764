#include "library.h"

#include <rocksdb/convenience.h>
#include <rocksdb/filter_policy.h>

#include <algorithm>
#include <cstring>
#include <string>

#include "db.h"
#include "readwatch.h"

using rocksdb::Status;

rocksdb::BlockBasedTableOptions arion::TableFormat() {
  rocksdb::BlockBasedTableOptions t;
  t.format_version = 5;
  t.checksum = rocksdb::kXXH3;
  t.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));  // bits per key: about 1 % false positives
  // A point lookup finds its place in a block by hash instead of by binary search,
  // about a tenth of the time of a cached get, for less than two bytes per record.
  t.data_block_index_type = rocksdb::BlockBasedTableOptions::kDataBlockBinaryAndHash;
  // Indexes and filters are read and cached in pieces of 4 KB. Whole ones take a megabyte for a table
  // of small records, which each lookup would read anew once they do not all fit the cache.
  t.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  t.partition_filters = true;
  return t;
}

char* arion_library_version(void) { return strdup(rocksdb::GetRocksVersionAsString().c_str()); }

arion_result arion_check_library(void) {
  // The layout of RocksDB's classes changes with every minor version, and the name of its library may not.
  const std::string built = std::to_string(ROCKSDB_MAJOR) + "." + std::to_string(ROCKSDB_MINOR);
  if (rocksdb::GetRocksVersionAsString(/*with_patch=*/false) != built) {
    return {0, strdup(("this program was built for version " + built + "; build it again").c_str()), ARION_ERROR};
  }
  const auto& supported = rocksdb::GetSupportedCompressions();
  for (const auto needed : {rocksdb::kLZ4Compression, rocksdb::kZSTD}) {
    if (std::find(supported.begin(), supported.end(), needed) == supported.end()) {
      return {0, strdup("it was built without LZ4 or ZSTD, and Arion's files need both"), ARION_ERROR};
    }
  }
  if (!arion::ReadWatch::Works()) {
    return {0, strdup("as a shared library it would hide read errors; use 8.7 or later, or build with the tag static"),
            ARION_ERROR};
  }
  return Ok();
}
