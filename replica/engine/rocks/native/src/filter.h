// The compaction filter and the prefix extractors: what C++ knows of our formats.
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

// What the threads of one database share with Go.
struct FilterState {
  const std::shared_ptr<Clock> clock = std::make_shared<Clock>();
  // The slots whose records stay: first in the lower half, end in the upper; 0: all.
  std::atomic<uint64_t> owned{0};
  std::atomic<uint64_t> dropped{0};
};

// Whether a key begins with engine.InternalPrefix.
bool IsInternal(const rocksdb::Slice& key);

// The second after which a row may be discarded, or 0 if never.
uint32_t ExpiryOf(const rocksdb::Slice& key, const rocksdb::Slice& value);

// The slot whose shard keeps a row, or kNoSlot if every shard does.
constexpr uint32_t kNoSlot = 1 << 16;  // lsm.NoSlot
uint32_t SlotOf(const rocksdb::Slice& key);

// Whether a record may be discarded under clock. Twin of engine.FilterDrop.
bool FilterDrops(const rocksdb::Slice& key, const rocksdb::Slice& value, uint32_t clock);

// Whether a record lies outside of some slots. Twin of engine.FilterForeign.
bool FilterForeign(const rocksdb::Slice& key, uint32_t from, uint32_t to);

std::shared_ptr<rocksdb::CompactionFilterFactory> NewFilterFactory(std::shared_ptr<FilterState> state);

// Adds to state->dropped what the filters of successful compactions have discarded.
std::shared_ptr<rocksdb::EventListener> NewDropCounter(std::shared_ptr<FilterState> state);

// Slot, length and hash key, the common prefix of all records of a hash key.
std::shared_ptr<const rocksdb::SliceTransform> HashKeyPrefix();

// Gives the rows of engine.LogPrefix files of their own.
std::shared_ptr<rocksdb::SstPartitionerFactory> LogApart();

// While one lives, the compactions that its thread runs also begin a new file at each of some sorted keys.
class CutsAt {
 public:
  explicit CutsAt(const std::vector<std::string>* keys);
  ~CutsAt();
  CutsAt(const CutsAt&) = delete;
  CutsAt& operator=(const CutsAt&) = delete;
};

}  // namespace arion

#endif
