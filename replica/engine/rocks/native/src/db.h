// What the C++ files of the shim share.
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

// Remembers the error that stopped background work until RocksDB recovers.
class ErrorKeeper final : public rocksdb::EventListener {
 public:
  const char* Name() const override { return "arion.ErrorKeeper"; }
  void OnBackgroundError(rocksdb::BackgroundErrorReason, rocksdb::Status* s) override;
  void OnErrorRecoveryEnd(const rocksdb::BackgroundErrorRecoveryInfo& info) override;
  rocksdb::Status Get();
  // Whether there was an error since the database was opened. RocksDB 7.8 goes on counting one that has
  // recovered as stopped, with the status OK: calls then skip their work and report success.
  bool EverFailed() const { return ever_failed_.load(); }

 private:
  std::atomic<bool> ever_failed_{false};
  std::mutex mu_;
  rocksdb::Status status_;
};

// Tells Go that memtables are about to become durable, and that they have.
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
  ~arion_db() { db.reset(); }  // first: its threads use the other members

  std::unique_ptr<rocksdb::DB> db;
  std::shared_ptr<arion::FilterState> filter = std::make_shared<arion::FilterState>();
  std::shared_ptr<ErrorKeeper> errors = std::make_shared<ErrorKeeper>();
  std::shared_ptr<rocksdb::WriteBufferManager> budget;
  std::shared_ptr<arion::Unflushed> unflushed = std::make_shared<arion::Unflushed>();
  std::atomic<bool> fill_cache{true};
  alignas(64) std::atomic<uint64_t> reads{0};

  // Threads add their lookups in lots, to whichever database they read last. That is right on average.
  void CountReads(size_t n) {
    thread_local size_t uncounted = 0;
    if ((uncounted += n) >= 64) reads.fetch_add(std::exchange(uncounted, 0), std::memory_order_relaxed);
  }

  // Copies the values of keys, if the newest memtable has them all and they fit. Returns their bytes.
  std::optional<size_t> CopyRecent(const arion_snapshot* at, std::span<const rocksdb::Slice> keys, char* buf,
                                   size_t cap, arion_row* rows) const;

  rocksdb::ReadOptions Reads(const arion_snapshot* at) const {
    // By default each thread counts its comparisons and steps for a profile that nobody reads.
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

// Bytes borrowed from Go. An empty slice of Go may have a null pointer, on which
// RocksDB's assertions (on in Debian's library) abort.
inline rocksdb::Slice View(const char* p, size_t n) { return n == 0 ? rocksdb::Slice() : rocksdb::Slice(p, n); }

#endif
