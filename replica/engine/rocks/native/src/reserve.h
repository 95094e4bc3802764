// Keeps compactions from filling the disk, and from taking all of its time.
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

// Spaces the writes of all merges.
class Pace {
 public:
  using Clock = std::chrono::steady_clock;

  // Returns when so many bytes may be written.
  Clock::time_point Book(size_t bytes);

  std::atomic<uint64_t> bytes_per_sec{0};  // 0: any

 private:
  std::mutex mu_;
  Clock::time_point free_;
};

// While one lives, the compaction that its thread runs keeps the pace, and fails once *cancel is set.
// CompactFiles has no way to cancel before RocksDB 10.
struct Merging {
  explicit Merging(const std::atomic<bool>* cancel);
  ~Merging();
  static Merging* Current();

  const std::atomic<bool>* const cancel;
  uint64_t written = 0;
};

// Descriptors of deleted tables. They keep the space until Go has it freed in steps, by package reclaim.
class DeletedTables {
 public:
  ~DeletedTables();

  // Returns a descriptor for Add, or -1 if the space of the table is to come back at once.
  int Open(const std::string& path);
  void Add(int fd);
  int Take();  // -1 if there is none

  arion_reclaim limits = {};  // set before a database is opened

 private:
  std::mutex mu_;
  std::vector<int> fds_;
};

// Makes the writes of compactions fail as on a full disk once they would leave less than bytes free.
// Flushes may use the reserve. A database needs both env and listener.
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
