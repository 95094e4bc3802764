#include "filter.h"

#include <algorithm>
#include <utility>

namespace arion {
namespace {

using rocksdb::CompactionFilter;
using rocksdb::Slice;

// The record header of replica/record/record.go; change both or neither.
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

// The twin of fieldindex.RecordAt.
Slice RecordOfFieldEntry(const Slice& key) {
  if (key.size() < kFieldEntryHeadLen + 2) return {};
  const size_t end = key.size() - 2, start = kFieldEntryHeadLen + BigEndian16(key.data() + end);
  return start > end ? Slice() : Slice(key.data() + start, end - start);
}

// The records that the compaction of this thread has left out of its output so far.
thread_local uint64_t left_out = 0;

// Serves one compaction and runs on one thread. The value of the clock at its start is
// safe throughout: the clock grows, and when it is set back, what has expired by it is
// deleted first and what is written later is not in this compaction.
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

// A compaction that fails or is cancelled has discarded nothing, and the next one meets the same records.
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

// Makes a filter per compaction. Rules that an operator sets will be read here once
// per compaction.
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

// The name is stored in every table; a new rule needs a new name.
class HashKeyTransform final : public rocksdb::SliceTransform {
 public:
  const char* Name() const override { return "arion.HashKey.1"; }

  bool InDomain(const Slice& key) const override { return !IsInternal(key) && key.size() >= PrefixLen(key); }

  Slice Transform(const Slice& key) const override { return Slice(key.data(), std::min(PrefixLen(key), key.size())); }

 private:
  // Slot, length and hash key.
  static size_t PrefixLen(const Slice& key) { return key.size() < 4 ? 4 : 4 + BigEndian16(key.data() + 2); }
};

thread_local const std::vector<std::string>* cuts = nullptr;  // see CutsAt

bool CutBetween(const Slice& before, const Slice& key) {
  if (cuts == nullptr) return false;
  const auto next = std::upper_bound(cuts->begin(), cuts->end(), before,
                                     [](const Slice& k, const std::string& cut) { return k.compare(cut) < 0; });
  return next != cuts->end() && key.compare(*next) >= 0;
}

// A compaction of new records takes all files between its first and its last key along.
// New rows of a log lie in front of the old ones, whose files it leaves alone if no
// file holds both rows and records.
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
