// The compaction filter and the prefix extractors. They are the C++ code that depends on Arion's key and
// value formats.
#ifndef ARION_ROCKS_FILTER_H
#define ARION_ROCKS_FILTER_H

#include <rocksdb/compaction_filter.h>
#include <rocksdb/listener.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/sst_partitioner.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "clock.h"

namespace arion {

// State that a database's background threads share with Go.
struct FilterState {
  const std::shared_ptr<Clock> clock = std::make_shared<Clock>();
  // The range of slots whose records are kept: the first slot in the low 32 bits, and the end in the high 32
  // bits. 0 means all slots.
  std::atomic<uint64_t> owned{0};
  std::atomic<uint64_t> dropped{0};
};

// Reports whether key starts with engine.InternalPrefix.
bool IsInternal(const rocksdb::Slice& key);

// Returns the second after which a row may be dropped, or 0 if it never expires.
uint32_t ExpiryOf(const rocksdb::Slice& key, const rocksdb::Slice& value);

// SlotOf returns the slot that a row belongs to, or kNoSlot if every shard keeps the row.
constexpr uint32_t kNoSlot = 1 << 16;  // lsm.NoSlot
uint32_t SlotOf(const rocksdb::Slice& key);

// Reports whether a record may be dropped at the given clock value. Must match engine.FilterDrop.
bool FilterDrops(const rocksdb::Slice& key, const rocksdb::Slice& value, uint32_t clock);

// Reports whether a record is outside the slots [from, to). Must match engine.FilterForeign.
bool FilterForeign(const rocksdb::Slice& key, uint32_t from, uint32_t to);

std::shared_ptr<rocksdb::CompactionFilterFactory> NewFilterFactory(std::shared_ptr<FilterState> state);

// Returns a listener that adds the records dropped by successful compactions to state->dropped.
std::shared_ptr<rocksdb::EventListener> NewDropCounter(std::shared_ptr<FilterState> state);

// Returns the prefix extractor. The prefix consists of slot, length and hash key, and is shared by all
// records of a hash key.
std::shared_ptr<const rocksdb::SliceTransform> HashKeyPrefix();

// Returns a partitioner that keeps rows with engine.LogPrefix in separate files.
std::shared_ptr<rocksdb::SstPartitionerFactory> LogApart();

// While a CutsAt exists, compactions on its thread also start a new output file at each of the given keys,
// which must be sorted.
class CutsAt {
 public:
  explicit CutsAt(const std::vector<std::string>* keys);
  ~CutsAt();
  CutsAt(const CutsAt&) = delete;
  CutsAt& operator=(const CutsAt&) = delete;
};

}  // namespace arion

#endif
