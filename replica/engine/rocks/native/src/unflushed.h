// Tracks the unflushed memtables, to determine whether a key can be read from the table files alone. See
// direct.go.
#pragma once

#include <rocksdb/slice.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <shared_mutex>
#include <vector>

namespace arion {

// The unflushed memtables of one database, oldest first. A memtable is removed once its flushed table is
// live, which starts a new epoch. Every write is therefore either in one of these memtables or in any list of
// tables taken during the current epoch, and no table has a newer version of a key than the memtables.
class Unflushed {
 public:
  class Member {
   public:
    virtual bool Has(const rocksdb::Slice& key) const = 0;
    // Returns the key's value as of a sequence number, or nullopt unless its newest version in this memtable
    // at that point is a put.
    virtual std::optional<rocksdb::Slice> ValueAt(const rocksdb::Slice& key, uint64_t sequence) const = 0;
    // Visit calls the Visitor for each key in [lower, upper) as of a sequence number, until it returns false.
    // A deleted key has no value.
    using Visitor = std::function<bool(const rocksdb::Slice& key, const std::optional<rocksdb::Slice>& value)>;
    virtual void Visit(const rocksdb::Slice& lower, const rocksdb::Slice& upper, bool reverse, uint64_t sequence,
                       const Visitor& visit) const = 0;

   protected:
    ~Member() = default;

   private:
    friend Unflushed;
    bool ranges_ = false;  // the memtable may have range deletions, which RocksDB stores separately
  };

  void Add(Member* m) {
    const auto lock = Exclusive();
    m->ranges_ = range_writers_ > 0;
    members_.push_back(m);
  }

  void Remove(Member* m) {
    const auto lock = Exclusive();
    epoch_ += std::erase(members_, m);
  }

  // BeginRanges and EndRanges must bracket any write that deletes a range, because the write may go into a
  // memtable that does not exist yet.
  void BeginRanges() {
    const auto lock = Exclusive();
    range_writers_++;
    for (Member* m : members_) m->ranges_ = true;
  }

  void EndRanges() {
    const auto lock = Exclusive();
    range_writers_--;
  }

  struct State {
    uint64_t epoch, memtables;
    bool ranges;
  };

  State Now() const {
    const std::shared_lock lock(mu_);
    const bool ranges = std::any_of(members_.begin(), members_.end(), [](const Member* m) { return m->ranges_; });
    return {epoch_, members_.size(), ranges};
  }

  // Returns the current epoch, or 0 if a memtable may contain the key or a range deletion.
  uint64_t EpochWithout(const rocksdb::Slice& key) const {
    const std::shared_lock lock(mu_);
    const auto decides = [&](const Member* m) { return m->ranges_ || m->Has(key); };
    return std::any_of(members_.begin(), members_.end(), decides) ? 0 : epoch_;
  }

  // Calls read on the newest memtable and returns its result. Returns false if a range deletion may hide that
  // memtable's records.
  bool ReadNewest(auto read) const {
    const std::shared_lock lock(mu_);
    return !members_.empty() && !members_.back()->ranges_ && read(*members_.back());
  }

  // Calls read on one of an epoch's memtables, for a read that may take long. Returns false if the epoch has
  // ended.
  bool ReadAtLength(uint64_t epoch, size_t memtable, auto read) const {
    std::unique_lock turn(turnstile_);
    const std::shared_lock lock(mu_);
    turn.unlock();
    if (epoch != epoch_) return false;
    read(*members_[memtable]);
    return true;
  }

  // The number of keys put minus the number deleted in the unflushed memtables.
  std::atomic<int64_t> records{0};

 private:
  // mu_ prefers readers, so overlapping long reads could starve a writer. A waiting writer therefore holds
  // turnstile_, which blocks new long reads.
  std::unique_lock<std::shared_mutex> Exclusive() {
    const std::lock_guard turn(turnstile_);
    return std::unique_lock(mu_);
  }

  alignas(64) mutable std::shared_mutex mu_;
  mutable std::mutex turnstile_;
  std::vector<Member*> members_;
  uint64_t epoch_ = 1;
  int range_writers_ = 0;
};

}  // namespace arion
