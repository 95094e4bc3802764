// The subset of RocksDB's statistics that Arion reports.
#ifndef ARION_ROCKS_COUNTERS_H
#define ARION_ROCKS_COUNTERS_H

#include <rocksdb/statistics.h>

#include <atomic>

#include "reserve.h"
#include "tablefile.h"

namespace arion {

// A cheap replacement for RocksDB's own statistics class, which maintains hundreds of counters and reads the
// clock for its histograms.
class Counters final : public rocksdb::Statistics {
 public:
  enum Kind { kCacheHits, kCacheMisses, kFlushedBytes, kStallMicros, kKinds };

  Counters() { set_stats_level(rocksdb::kExceptHistogramOrTimers); }

  const char* Name() const override { return "arion.Counters"; }

  uint64_t Sum(Kind kind) const {
    uint64_t n = 0;
    for (const auto& stripe : stripes_) n += stripe.counts[kind].load(std::memory_order_relaxed);
    return n;
  }

  void recordTick(uint32_t ticker, uint64_t count) override {
    switch (ticker) {
      case rocksdb::BLOCK_CACHE_HIT:
        return AddRead(kCacheHits, count);
      case rocksdb::BLOCK_CACHE_MISS:
        return AddRead(kCacheMisses, count);
      case rocksdb::FLUSH_WRITE_BYTES:
        return Add(kFlushedBytes, count);
      case rocksdb::STALL_MICROS:
        return Add(kStallMicros, count);
    }
  }

  uint64_t getTickerCount(uint32_t) const override { return 0; }
  uint64_t getAndResetTickerCount(uint32_t) override { return 0; }
  void setTickerCount(uint32_t, uint64_t) override {}
  void histogramData(uint32_t, rocksdb::HistogramData* const) const override {}
  void reportTimeToHistogram(uint32_t, uint64_t) override {}
  void recordInHistogram(uint32_t, uint64_t) override {}
  void measureTime(uint32_t, uint64_t) override {}
  bool HistEnabledForType(uint32_t) const override { return false; }

 private:
  static constexpr unsigned kStripes = 32;

  // Counts a block cache access. Merges are excluded because they bypass the cache, and a memory-only read
  // that was refused is counted when it is retried.
  void AddRead(Kind kind, uint64_t count) {
    if (Merging::Current() == nullptr && !MemoryOnly::Refusing()) Add(kind, count);
  }

  void Add(Kind kind, uint64_t count) {
    thread_local const unsigned mine = next_++ % kStripes;
    stripes_[mine].counts[kind].fetch_add(count, std::memory_order_relaxed);
  }

  // Each stripe has its own cache line, to avoid contention between threads.
  struct alignas(64) Stripe {
    std::atomic<uint64_t> counts[kKinds] = {};
  } stripes_[kStripes];
  static inline std::atomic<unsigned> next_{0};
};

}  // namespace arion

#endif
