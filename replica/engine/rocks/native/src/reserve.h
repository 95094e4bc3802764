// Prevents compactions from filling the disk or using all of its bandwidth.
#ifndef ARION_ROCKS_RESERVE_H
#define ARION_ROCKS_RESERVE_H

#include <rocksdb/env.h>
#include <rocksdb/listener.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "shim.h"

namespace arion {

// A rate limiter for the writes of all merges.
class Pace {
 public:
  using Clock = std::chrono::steady_clock;

  // Reserves bandwidth for bytes, and returns the time at which they may be written.
  Clock::time_point Book(size_t bytes);

  std::atomic<uint64_t> bytes_per_sec{0};  // 0 means unlimited

 private:
  std::mutex mu_;
  Clock::time_point free_;
};

// While a Merging exists, the compaction on its thread is rate-limited, and fails once *cancel is set. This
// is needed because CompactFiles cannot be cancelled before RocksDB 10.
struct Merging {
  explicit Merging(const std::atomic<bool>* cancel);
  ~Merging();
  static Merging* Current();

  const std::atomic<bool>* const cancel;
  uint64_t written = 0;
};

// Holds open file descriptors of deleted tables. They keep the disk space allocated until the Go package
// reclaim frees it gradually.
class DeletedTables {
 public:
  ~DeletedTables();

  // Opens a table that is about to be deleted, and returns a descriptor to pass to Add. Returns -1 if the
  // table's space should be freed immediately.
  int Open(const std::string& path);
  void Add(int fd);
  int Take();  // returns -1 if there is none

  arion_reclaim limits = {};  // must be set before any database is opened

 private:
  std::mutex mu_;
  std::vector<int> fds_;
};

// Makes compaction writes fail with a disk-full error if they would leave less than bytes free. Flushes may
// use the reserved space. A database must be opened with both env and listener.
struct Reserve {
  Reserve();

  std::atomic<uint64_t> bytes{0};
  Pace pace;
  DeletedTables deleted;
  const std::unique_ptr<rocksdb::Env> env;
  const std::shared_ptr<rocksdb::EventListener> listener;
};

}  // namespace arion

#endif
