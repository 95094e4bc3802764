// Tells whether the tables of a database alone decide a key. See direct.go.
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

// The memtables of one database, oldest first. A memtable leaves once its table is live, and that begins a
// new epoch. So every write is in one of these memtables, or in the tables of any list that was taken in the
// present epoch, and no table has a newer version of a key than the memtables.
class Unflushed {
 public:
  class Member {
   public:
    virtual bool Has(const rocksdb::Slice& key) const = 0;
    // The value of a key as of a sequence number, if its newest version here up to then is a put.
    virtual std::optional<rocksdb::Slice> ValueAt(const rocksdb::Slice& key, uint64_t sequence) const = 0;
    // Shows the keys in [lower, upper) as of a sequence number, until visit returns false. A deleted key has no value.
    using Visitor = std::function<bool(const rocksdb::Slice& key, const std::optional<rocksdb::Slice>& value)>;
    virtual void Visit(const rocksdb::Slice& lower, const rocksdb::Slice& upper, bool reverse, uint64_t sequence,
                       const Visitor& visit) const = 0;

   protected:
    ~Member() = default;

   private:
    friend Unflushed;
    bool ranges_ = false;  // RocksDB may keep range deletions beside it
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

  // These enclose a write that deletes a range. It may go into a memtable that does not exist yet.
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

  // The present epoch, or 0 if a memtable may decide the key.
  uint64_t EpochWithout(const rocksdb::Slice& key) const {
    const std::shared_lock lock(mu_);
    const auto decides = [&](const Member* m) { return m->ranges_ || m->Has(key); };
    return std::any_of(members_.begin(), members_.end(), decides) ? 0 : epoch_;
  }

  // Returns what read makes of the newest memtable, or false if a range deletion may hide its records.
  bool ReadNewest(auto read) const {
    const std::shared_lock lock(mu_);
    return !members_.empty() && !members_.back()->ranges_ && read(*members_.back());
  }

  // Calls read with one of the memtables of an epoch, or returns false if the epoch has ended.
  bool ReadAtLength(uint64_t epoch, size_t memtable, auto read) const {
    std::unique_lock turn(turnstile_);
    const std::shared_lock lock(mu_);
    turn.unlock();
    if (epoch != epoch_) return false;
    read(*members_[memtable]);
    return true;
  }

  // The keys that the memtables have put, less those that they have deleted, until they are flushed.
  std::atomic<int64_t> records{0};

 private:
  // mu_ prefers readers, so long reads that overlap could keep a writer out for good. A waiting writer stops them at
  // the turnstile.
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
