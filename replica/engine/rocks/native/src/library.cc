#include "library.h"

#include <rocksdb/convenience.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/flush_block_policy.h>

#include <algorithm>
#include <cstring>
#include <memory>
#include <string>

#include "db.h"
#include "readwatch.h"

using rocksdb::Status;

namespace {

// Makes data blocks larger when their keys share a long prefix. The index has one key per block, which is at
// least as long as the prefix that the block shares with the next one. With a very long hash key, each record
// would get its own block and each block its own index partition. The top level of the index, which stays in
// memory, would then contain every key. To prevent this, the block size grows in proportion to the prefix.
class LongPrefixPolicy final : public rocksdb::FlushBlockPolicy {
 public:
  explicit LongPrefixPolicy(rocksdb::FlushBlockPolicy* by_size) : by_size_(by_size) {}

  // Reports whether the current block should end before this record.
  bool Update(const rocksdb::Slice& key, const rocksdb::Slice& value) override {
    const bool ends = by_size_->Update(key, value) && block_bytes_ >= LeastBytesBefore(key);
    if (ends) block_bytes_ = 0;
    block_bytes_ += key.size() + value.size();
    previous_.clear();
    if (key.size() >= kLongPrefix) previous_.assign(key.data(), key.size());
    return ends;
  }

 private:
  static constexpr size_t kLongPrefix = 2 << 10;  // two such prefixes do not fit in one index partition
  static constexpr size_t kPrefixesPerBlock = 64;
  static constexpr size_t kLargeBlock = 4 << 20;  // enough for the longest hash key

  size_t LeastBytesBefore(const rocksdb::Slice& key) const {
    const size_t shared = key.difference_offset(previous_);
    return shared < kLongPrefix ? 0 : std::min(shared * kPrefixesPerBlock, kLargeBlock);
  }

  const std::unique_ptr<rocksdb::FlushBlockPolicy> by_size_;
  size_t block_bytes_ = 0;  // size of the current block, without prefix compression
  std::string previous_;    // the previous key, if it was long
};

// The factory keeps the name of its base class, so that RocksDB's tools can still load the database's
// options.
class LongPrefixPolicies final : public rocksdb::FlushBlockBySizePolicyFactory {
 public:
  rocksdb::FlushBlockPolicy* NewFlushBlockPolicy(const rocksdb::BlockBasedTableOptions& options,
                                                 const rocksdb::BlockBuilder& block) const override {
    return new LongPrefixPolicy(FlushBlockBySizePolicyFactory::NewFlushBlockPolicy(options, block));
  }
};

}  // namespace

rocksdb::BlockBasedTableOptions arion::TableFormat() {
  rocksdb::BlockBasedTableOptions t;
  t.format_version = 5;
  t.checksum = rocksdb::kXXH3;
  t.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));  // bits per key: about 1 % false positives
  // Point lookups use a hash index within each block instead of binary search. This saves about a tenth of
  // the time of a cached get, and costs less than two bytes per record.
  t.data_block_index_type = rocksdb::BlockBasedTableOptions::kDataBlockBinaryAndHash;
  // Indexes and filters are read and cached in 4 KB partitions. Unpartitioned, they take a megabyte for a
  // table of small records, and every lookup would reread them once they no longer all fit in the cache.
  t.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  t.partition_filters = true;
  t.flush_block_policy_factory = std::make_shared<LongPrefixPolicies>();
  return t;
}

char* arion_library_version(void) { return strdup(rocksdb::GetRocksVersionAsString().c_str()); }

arion_result arion_check_library(void) {
  // The layout of RocksDB's classes changes with every minor version, but the library's file name may stay
  // the same.
  const std::string built = std::to_string(ROCKSDB_MAJOR) + "." + std::to_string(ROCKSDB_MINOR);
  if (rocksdb::GetRocksVersionAsString(/*with_patch=*/false) != built) {
    return {0, strdup(("this program was built for version " + built + "; rebuild it").c_str()), ARION_ERROR};
  }
  const auto& supported = rocksdb::GetSupportedCompressions();
  for (const auto needed : {rocksdb::kLZ4Compression, rocksdb::kZSTD}) {
    if (std::find(supported.begin(), supported.end(), needed) == supported.end()) {
      return {0, strdup("it was built without LZ4 or ZSTD, and Arion's files need both"), ARION_ERROR};
    }
  }
  if (!arion::ReadWatch::Works()) {
    return {0, strdup("as a shared library, this version would hide read errors; use 8.7 or later, or build with the tag static"),
            ARION_ERROR};
  }
  return Ok();
}
