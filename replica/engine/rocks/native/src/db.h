// Declarations shared by the C++ files of the shim.
#ifndef ARION_ROCKS_DB_H
#define ARION_ROCKS_DB_H

#include <rocksdb/db.h>
#include <rocksdb/perf_level.h>

#include <atomic>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <utility>

#include "filter.h"
#include "library.h"
#include "shim.h"
#include "unflushed.h"

// Stores the error that stopped background work, until RocksDB recovers from it.
class ErrorKeeper final : public rocksdb::EventListener {
 public:
  const char* Name() const override { return "arion.ErrorKeeper"; }
  void OnBackgroundError(rocksdb::BackgroundErrorReason, rocksdb::Status* s) override;
  void OnErrorRecoveryEnd(const rocksdb::BackgroundErrorRecoveryInfo& info) override;
  rocksdb::Status Get();
  // Reports whether any background error has occurred since the database was opened. RocksDB 7.8 still treats
  // a recovered database as stopped, but with an OK status, so calls skip their work and report success.
  bool EverFailed() const { return ever_failed_.load(); }

 private:
  std::atomic<bool> ever_failed_{false};
  std::mutex mu_;
  rocksdb::Status status_;
};

// Calls into Go just before and just after memtables become durable.
class FlushHook final : public rocksdb::EventListener {
 public:
  explicit FlushHook(uintptr_t hook) : hook_(hook) {}
  const char* Name() const override { return "arion.FlushHook"; }
  void OnFlushBegin(rocksdb::DB*, const rocksdb::FlushJobInfo&) override { arion_before_flush(hook_); }
  void OnFlushCompleted(rocksdb::DB*, const rocksdb::FlushJobInfo&) override { arion_after_flush(hook_); }

 private:
  const uintptr_t hook_;
};

std::shared_ptr<rocksdb::Logger> NewInfoLog(const std::string& dir);

constexpr uint32_t kMissing = ~uint32_t{0};  // engine.Missing

inline const rocksdb::Snapshot* SnapshotOf(const arion_snapshot* at) {
  return reinterpret_cast<const rocksdb::Snapshot*>(at);
}

struct arion_db {
  ~arion_db() { db.reset(); }  // destroy the database first, because its threads use the other members

  std::unique_ptr<rocksdb::DB> db;
  std::unique_ptr<rocksdb::Env> env;
  const std::atomic<uint64_t>* reserve_bytes = nullptr;  // see Reserve; null if the database is read-only
  std::shared_ptr<arion::FilterState> filter = std::make_shared<arion::FilterState>();
  std::shared_ptr<ErrorKeeper> errors = std::make_shared<ErrorKeeper>();
  std::shared_ptr<rocksdb::WriteBufferManager> budget;
  std::shared_ptr<arion::Unflushed> unflushed = std::make_shared<arion::Unflushed>();
  std::atomic<bool> fill_cache{true};
  alignas(64) std::atomic<uint64_t> reads{0};

  // Counts n lookups. To avoid contention, each thread accumulates a batch and adds it to whichever database
  // it read last, which is correct on average.
  void CountReads(size_t n) {
    thread_local size_t uncounted = 0;
    if ((uncounted += n) >= 64) reads.fetch_add(std::exchange(uncounted, 0), std::memory_order_relaxed);
  }

  // Copies the values of keys into buf, if the newest memtable contains all of them and they fit. Returns the
  // number of bytes copied.
  std::optional<size_t> CopyRecent(const arion_snapshot* at, std::span<const rocksdb::Slice> keys, char* buf,
                                   size_t cap, arion_row* rows) const;

  rocksdb::ReadOptions Reads(const arion_snapshot* at) const {
    // By default, each thread counts its comparisons and steps for RocksDB's perf context, which is not used
    // here.
    rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable);
    rocksdb::ReadOptions o;
    o.snapshot = SnapshotOf(at);
    o.fill_cache = fill_cache.load(std::memory_order_relaxed);
    return o;
  }
};

struct arion_flag {
  std::atomic<bool> set{false};
};

inline arion_result Ok(uint64_t n = 0) { return {n, nullptr, ARION_OK}; }
inline arion_result NotInMemory() { return {0, nullptr, ARION_NOT_IN_MEMORY}; }
arion_result Result(const rocksdb::Status& s, uint64_t n = 0);

// Returns a slice of bytes borrowed from Go. An empty Go slice may have a null pointer, which would trip
// RocksDB's assertions (enabled in Debian's library).
inline rocksdb::Slice View(const char* p, size_t n) { return n == 0 ? rocksdb::Slice() : rocksdb::Slice(p, n); }

#endif
