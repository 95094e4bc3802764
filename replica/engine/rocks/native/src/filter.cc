#include "filter.h"

#include <algorithm>
#include <utility>

namespace arion {
namespace {

using rocksdb::CompactionFilter;
using rocksdb::Slice;

// The layout of the record header. It must match replica/record/record.go.
constexpr size_t kHeaderLen = 19;
constexpr char kFormat = 1;
constexpr char kForeign = '\x80';
constexpr char kExact = '\x40';
constexpr size_t kExpireOffset = 1;

// engine.IndexPrefix, engine.TxnPrefix and engine.IndexedLen.
constexpr size_t kIndexPrefixLen = 5;
constexpr size_t kIndexedLen = 22;
bool IsAttached(const Slice& key) {
  return key.starts_with(Slice("\xff\xff\xff\xffx", kIndexPrefixLen)) ||
         key.starts_with(Slice("\xff\xff\xff\xffw", kIndexPrefixLen));
}

// engine.LogPrefix.
bool IsLog(const Slice& key) {
  return key.starts_with(Slice("\xff\xff\xff\xffz", 5));
}

uint32_t BigEndian32(const char* p) {
  const auto* u = reinterpret_cast<const uint8_t*>(p);
  return uint32_t{u[0]} << 24 | uint32_t{u[1]} << 16 | uint32_t{u[2]} << 8 | uint32_t{u[3]};
}

uint32_t BigEndian16(const char* p) {
  return uint32_t{static_cast<uint8_t>(p[0])} << 8 | static_cast<uint8_t>(p[1]);
}

// engine.FieldIndexPrefix and engine.FieldEntryHeadLen.
constexpr size_t kFieldEntryHeadLen = 13;
bool IsFieldEntry(const Slice& key) { return key.starts_with(Slice("\xff\xff\xff\xffy", kIndexPrefixLen)); }

// The C++ equivalent of fieldindex.RecordAt.
Slice RecordOfFieldEntry(const Slice& key) {
  if (key.size() < kFieldEntryHeadLen + 2) return {};
  const size_t end = key.size() - 2, start = kFieldEntryHeadLen + BigEndian16(key.data() + end);
  return start > end ? Slice() : Slice(key.data() + start, end - start);
}

// The number of records that this thread's compaction has dropped so far.
thread_local uint64_t left_out = 0;

// A compaction filter for one compaction on one thread. It can safely use the clock value from the start of
// the compaction throughout. The clock normally only advances. Before it is set back, the records that have
// expired are deleted, and records written afterwards are not part of this compaction.
class Filter final : public CompactionFilter {
 public:
  explicit Filter(const FilterState& state)
      : clock_(state.clock->Durable()), owned_(state.owned.load(std::memory_order_acquire)) {
    left_out = 0;
  }

  const char* Name() const override { return "arion.Filter"; }

  Decision FilterV2(int, const Slice& key, ValueType type, const Slice& value, std::string*,
                    std::string*) const override {
    if (type != ValueType::kValue || !(FilterDrops(key, value, clock_) || Foreign(key))) return Decision::kKeep;
    left_out++;
    return Decision::kRemove;
  }

 private:
  bool Foreign(const Slice& key) const {
    return FilterForeign(key, static_cast<uint32_t>(owned_), static_cast<uint32_t>(owned_ >> 32));
  }

  const uint32_t clock_;
  const uint64_t owned_;
};

// Counts dropped records only for successful compactions. A failed or cancelled compaction drops nothing, and
// the next one sees the same records again.
class DropCounter final : public rocksdb::EventListener {
 public:
  explicit DropCounter(std::shared_ptr<FilterState> state) : state_(std::move(state)) {}

  const char* Name() const override { return "arion.DropCounter"; }

  void OnSubcompactionCompleted(const rocksdb::SubcompactionJobInfo& info) override {
    const uint64_t records = std::exchange(left_out, 0);
    if (info.status.ok()) state_->dropped.fetch_add(records, std::memory_order_relaxed);
  }

 private:
  const std::shared_ptr<FilterState> state_;
};

// Creates one filter per compaction, so that each compaction reads the filter state once.
class Factory final : public rocksdb::CompactionFilterFactory {
 public:
  explicit Factory(std::shared_ptr<FilterState> state) : state_(std::move(state)) {}

  const char* Name() const override { return "arion.FilterFactory"; }

  std::unique_ptr<CompactionFilter> CreateCompactionFilter(const CompactionFilter::Context&) override {
    return std::make_unique<Filter>(*state_);
  }

 private:
  const std::shared_ptr<FilterState> state_;
};

// The name is stored in every table file, so changing the prefix rule requires a new name.
class HashKeyTransform final : public rocksdb::SliceTransform {
 public:
  const char* Name() const override { return "arion.HashKey.1"; }

  bool InDomain(const Slice& key) const override { return !IsInternal(key) && key.size() >= PrefixLen(key); }

  Slice Transform(const Slice& key) const override { return Slice(key.data(), std::min(PrefixLen(key), key.size())); }

 private:
  // The length of the prefix that consists of slot, hash key length and hash key.
  static size_t PrefixLen(const Slice& key) { return key.size() < 4 ? 4 : 4 + BigEndian16(key.data() + 2); }
};

thread_local const std::vector<std::string>* cuts = nullptr;  // see CutsAt

bool CutBetween(const Slice& before, const Slice& key) {
  if (cuts == nullptr) return false;
  const auto next = std::upper_bound(cuts->begin(), cuts->end(), before,
                                     [](const Slice& k, const std::string& cut) { return k.compare(cut) < 0; });
  return next != cuts->end() && key.compare(*next) >= 0;
}

// Keeps log rows (engine.LogPrefix) and records in separate files. A compaction of new records includes every
// file between its first and last key. New log rows sort before the old ones, so the files with old log rows
// are left alone, provided that no file contains both log rows and records.
class LogPartitioner final : public rocksdb::SstPartitioner {
 public:
  const char* Name() const override { return "arion.Log"; }

  rocksdb::PartitionerResult ShouldPartition(const rocksdb::PartitionerRequest& r) override {
    const Slice &before = *r.prev_user_key, &key = *r.current_user_key;
    return IsLog(before) != IsLog(key) || CutBetween(before, key) ? rocksdb::kRequired : rocksdb::kNotRequired;
  }

  bool CanDoTrivialMove(const Slice& smallest, const Slice& largest) override {
    return IsLog(smallest) == IsLog(largest);
  }
};

class LogPartitioners final : public rocksdb::SstPartitionerFactory {
 public:
  const char* Name() const override { return "arion.Log"; }

  std::unique_ptr<rocksdb::SstPartitioner> CreatePartitioner(const rocksdb::SstPartitioner::Context&) const override {
    return std::make_unique<LogPartitioner>();
  }
};

}  // namespace

bool IsInternal(const Slice& key) { return key.starts_with(Slice("\xff\xff\xff\xff", 4)); }

uint32_t ExpiryOf(const Slice& key, const Slice& value) {
  if ((IsInternal(key) && !IsAttached(key) && !IsFieldEntry(key)) || value.size() < kHeaderLen || (value[0] & ~(kForeign | kExact)) != kFormat) return 0;
  return BigEndian32(value.data() + kExpireOffset);
}

uint32_t SlotOf(const Slice& full) {
  Slice key = full;
  if (IsAttached(key) && key.size() > kIndexPrefixLen + kIndexedLen) key.remove_prefix(key.size() - kIndexedLen);
  if (IsFieldEntry(full)) key = RecordOfFieldEntry(full);
  return key.size() < 2 || IsInternal(key) ? kNoSlot : BigEndian16(key.data());
}

bool FilterDrops(const Slice& key, const Slice& value, uint32_t clock) {
  const uint32_t expire = ExpiryOf(key, value);
  return expire > 0 && expire < clock;
}

bool FilterForeign(const Slice& key, uint32_t from, uint32_t to) {
  const uint32_t slot = SlotOf(key);
  return to != 0 && slot != kNoSlot && (slot < from || slot >= to);
}

std::shared_ptr<rocksdb::CompactionFilterFactory> NewFilterFactory(std::shared_ptr<FilterState> state) {
  return std::make_shared<Factory>(std::move(state));
}

std::shared_ptr<rocksdb::EventListener> NewDropCounter(std::shared_ptr<FilterState> state) {
  return std::make_shared<DropCounter>(std::move(state));
}

std::shared_ptr<const rocksdb::SliceTransform> HashKeyPrefix() {
  static const auto transform = std::make_shared<const HashKeyTransform>();
  return transform;
}

CutsAt::CutsAt(const std::vector<std::string>* keys) { cuts = keys; }
CutsAt::~CutsAt() { cuts = nullptr; }

std::shared_ptr<rocksdb::SstPartitionerFactory> LogApart() {
  static const auto factory = std::make_shared<LogPartitioners>();
  return factory;
}

}  // namespace arion
