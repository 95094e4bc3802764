// Tells whether the tables of a database alone decide a key. See direct.go.
#pragma once

#include <rocksdb/slice.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>
#include <shared_mutex>
#include <vector>

namespace arion {

// The memtables of one database, from their making to their end. RocksDB ends a memtable only after its
// table is live, and that begins a new epoch. So every write is in one of these memtables, or in the tables
// of any list that was taken in the present epoch.
class Unflushed {
 public:
  class Member {
   public:
    virtual bool Has(const rocksdb::Slice& key) const = 0;
    // The value of a key as of a sequence number, if its newest version here up to then is a put.
    virtual std::optional<rocksdb::Slice> ValueAt(const rocksdb::Slice& key, uint64_t sequence) const = 0;

   protected:
    ~Member() = default;

   private:
    friend Unflushed;
    bool ranges_ = false;  // RocksDB may keep range deletions beside it
  };

  void Add(Member* m) {
    const std::unique_lock lock(mu_);
    m->ranges_ = range_writers_ > 0;
    members_.push_back(m);
  }

  void Remove(Member* m) {
    const std::unique_lock lock(mu_);
    std::erase(members_, m);
    epoch_++;
  }

  // These enclose a write that deletes a range. It may go into a memtable that does not exist yet.
  void BeginRanges() {
    const std::unique_lock lock(mu_);
    range_writers_++;
    for (Member* m : members_) m->ranges_ = true;
  }

  void EndRanges() {
    const std::unique_lock lock(mu_);
    range_writers_--;
  }

  uint64_t Epoch() const {
    const std::shared_lock lock(mu_);
    return epoch_;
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

  // The keys that the memtables have put, less those that they have deleted, until they are flushed.
  std::atomic<int64_t> records{0};

 private:
  alignas(64) mutable std::shared_mutex mu_;
  std::vector<Member*> members_;
  uint64_t epoch_ = 1;
  int range_writers_ = 0;
};

}  // namespace arion
