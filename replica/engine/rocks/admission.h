// Decides which walks over the page cache put their blocks into the block cache.
#pragma once

namespace arion {

// Caching a block of records costs more than reading it again from the page cache, since another must be evicted for it.
// So few walks do it, and a block gets in if it is read often. Partitions of indexes and filters are always worth
// it, but RocksDB has one switch for all blocks. Walks therefore fill the cache for as long as they miss partitions.
class Admission {
 public:
  // Called once for each walk of this thread.
  static bool FillsCache() {
    if (owed_ == 0) return ++walks_ % kOneIn == 0;
    owed_--;
    return true;
  }

  static void MissedPartition() { owed_ = kWalksAfterMiss; }

 private:
  static constexpr unsigned kOneIn = 32, kWalksAfterMiss = 4;
  static inline thread_local unsigned walks_ = 0, owed_ = 0;
};

}  // namespace arion
