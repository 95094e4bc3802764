// The layout of a table summary; lsm.Summary explains the fields. All numbers are varints, a text is a length
// followed by its bytes, and a list is a count followed by its items.
//
//   format, 1 │ records │ bytes │ bytes of deletes │ dense deletes
//   list of   latest expiry │ bytes
//   list of   hash │ bytes                samples
//   list of   text key │ slot             landmarks
//   list of   text from │ text to         range deletions
#include "summary.h"

#include <algorithm>
#include <bit>
#include <ctime>
#include <map>
#include <vector>

#include "encode.h"
#include "filter.h"

namespace arion {
namespace {

using rocksdb::Slice;
using rocksdb::Status;

constexpr uint64_t kSummaryFormat = 1;
constexpr size_t kMaxSamples = 128;   // lsm.MaxSamples
constexpr size_t kMaxLandmarks = 32;  // at least half of them are used
constexpr size_t kLandmarkLen = 96;   // enough to determine whether a range of sort keys covers a record
constexpr size_t kMaxRanges = 256;
constexpr int64_t kEpochUnix = 1451606400;  // record.EpochUnix

// This hash function is part of the format, because samples from different tables are compared.
uint32_t Hash(const Slice& key) {
  const auto mix = [](uint64_t h) {
    h *= 0x9e3779b97f4a7c15;
    return h ^ h >> 32;
  };
  uint64_t h = key.size();
  for (size_t at = 0; at < key.size(); at += 8) {
    uint64_t word = 0;
    memcpy(&word, key.data() + at, std::min<size_t>(8, key.size() - at));  // assumes a little-endian CPU
    h = mix(h ^ word);
  }
  return static_cast<uint32_t>(mix(h));
}

class Collector final : public rocksdb::TablePropertiesCollector {
 public:
  const char* Name() const override { return kSummaryProperty; }

  Status AddUserKey(const Slice& key, const Slice& value, rocksdb::EntryType type, rocksdb::SequenceNumber,
                    uint64_t) override {
    const uint64_t size = key.size() + value.size();
    const bool put = type == rocksdb::kEntryPut;
    bytes_ += size;
    if (!put) delete_bytes_ += size;
    if (type == rocksdb::kEntryRangeDeletion) {
      AddRange(key, value);
      return Status::OK();
    }
    if (put && !IsInternal(key)) records_++;
    if (const uint32_t expiry = put ? ExpiryOf(key, value) : 0; expiry != 0) AddExpiry(expiry, size);
    AddSample(Hash(key), size);
    AddLandmark(key, put, size);
    CountInSlot(key, put);
    return Status::OK();
  }

  Status Finish(rocksdb::UserCollectedProperties* properties) override {
    EndSlot();
    Encoder e;
    for (const uint64_t n : {kSummaryFormat, records_, bytes_, delete_bytes_, dense_deletes_}) e.Number(n);
    e.Number(expiries_.size());
    for (const auto& [bucket, expiry] : expiries_) {
      e.Number(expiry.latest);
      e.Number(expiry.bytes);
    }
    std::sort_heap(samples_.begin(), samples_.end());
    e.Number(samples_.size());
    for (const auto& [hash, size] : samples_) {
      e.Number(hash);
      e.Number(size);
    }
    e.Number(landmarks_.size());
    for (const auto& [key, slot] : landmarks_) {
      e.Text(key);
      e.Number(slot);
    }
    e.Number(ranges_.size());
    for (const auto& [from, to] : ranges_) {
      e.Text(from);
      e.Text(to);
    }
    (*properties)[kSummaryProperty] = std::move(e.out);
    return Status::OK();
  }

  rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }

 private:
  struct Expiry {
    uint32_t latest = 0;
    uint64_t bytes = 0;
  };

  // Adds an expiry to a histogram whose buckets grow wider with their distance from now, with four buckets
  // per doubling. The wall clock determines only the bucket bounds; each bucket stores the latest expiry that
  // it contains.
  void AddExpiry(uint32_t expiry, uint64_t size) {
    const auto ahead = static_cast<uint64_t>(std::max<int64_t>(expiry - now_, 0));
    const int shift = std::max(static_cast<int>(std::bit_width(ahead)) - 3, 3);
    Expiry& e = expiries_[ahead >> shift << shift];
    e.latest = std::max(e.latest, expiry);
    e.bytes += size;
  }

  void AddSample(uint32_t hash, uint64_t size) {
    if (samples_.size() == kMaxSamples) {
      if (hash >= samples_.front().first) return;
      std::pop_heap(samples_.begin(), samples_.end());
      samples_.pop_back();
    }
    samples_.emplace_back(hash, size);
    std::push_heap(samples_.begin(), samples_.end());
  }

  // An entry becomes a landmark once for each multiple of step_ that the running byte total passes. The
  // table's final size is not known yet, so whenever there are too many landmarks, every second one is
  // dropped and step_ is doubled.
  void AddLandmark(const Slice& key, bool put, uint64_t size) {
    for (walked_ += size; landmarks_.size() * step_ < walked_;) {
      if (landmarks_.size() < kMaxLandmarks) {
        landmarks_.emplace_back(std::string(key.data(), std::min(key.size(), kLandmarkLen)), put ? SlotOf(key) : kNoSlot);
        continue;
      }
      for (size_t i = 1; i < kMaxLandmarks / 2; i++) landmarks_[i] = std::move(landmarks_[2 * i]);
      landmarks_.resize(kMaxLandmarks / 2);
      step_ *= 2;
    }
  }

  // Records a range deletion, merging it with the previous one if they touch. Range deletions arrive in key
  // order, and trimming the change feed produces many adjacent ones.
  void AddRange(const Slice& from, const Slice& to) {
    if (!ranges_.empty() && from.compare(ranges_.back().first) >= 0 && from.compare(ranges_.back().second) <= 0) {
      ranges_.back().second = std::max(ranges_.back().second, to.ToString());
    } else if (ranges_.size() < kMaxRanges) {
      ranges_.emplace_back(from.ToString(), to.ToString());
    }
  }

  void CountInSlot(const Slice& key, bool put) {
    const uint32_t slot = key.size() < 2 ? 0 : static_cast<uint8_t>(key[0]) << 8 | static_cast<uint8_t>(key[1]);
    if (slot != slot_) EndSlot();
    slot_ = slot;
    (put ? slot_puts_ : slot_deletes_)++;
  }

  void EndSlot() {
    if (slot_deletes_ > slot_puts_) dense_deletes_ = std::max(dense_deletes_, slot_deletes_);
    slot_puts_ = slot_deletes_ = 0;
  }

  const int64_t now_ = time(nullptr) - kEpochUnix;
  uint64_t records_ = 0, bytes_ = 0, delete_bytes_ = 0, dense_deletes_ = 0;
  std::map<uint64_t, Expiry> expiries_;
  std::vector<std::pair<uint32_t, uint64_t>> samples_;  // a max-heap ordered by hash
  std::vector<std::pair<std::string, uint32_t>> landmarks_;
  uint64_t walked_ = 0, step_ = 16;
  std::vector<std::pair<std::string, std::string>> ranges_;
  uint32_t slot_ = 0;
  uint64_t slot_puts_ = 0, slot_deletes_ = 0;
};

class CollectorFactory final : public rocksdb::TablePropertiesCollectorFactory {
 public:
  const char* Name() const override { return kSummaryProperty; }
  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context) override { return new Collector; }
};

}  // namespace

std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> Summaries() { return std::make_shared<CollectorFactory>(); }

}  // namespace arion
