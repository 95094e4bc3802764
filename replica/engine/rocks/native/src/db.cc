// Point reads, writes, maintenance and statistics.
#include "db.h"

#include <rocksdb/convenience.h>
#include <rocksdb/options.h>
#include <rocksdb/write_batch.h>
#include <rocksdb/write_buffer_manager.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <cstring>
#include <string>
#include <thread>
#include <unordered_map>

#include "memtable.h"
#include "tablefile.h"

using rocksdb::DB;
using rocksdb::PinnableSlice;
using rocksdb::Slice;
using rocksdb::Status;

// When gets miss memory, the filters no longer fit in the CPU caches, or even in the block cache. Probing a
// run is then about this many times more expensive, so merges pay off that much sooner.
static constexpr size_t kLookupsPerMiss = 8;

static int32_t CodeOf(const Status& s) {
  if (s.IsCorruption()) return ARION_CORRUPTION;
  if (s.IsNoSpace()) return ARION_NO_SPACE;
  if (s.IsPathNotFound()) return ARION_NO_FILE;
  if (s.IsManualCompactionPaused()) return ARION_CANCELLED;
  if (s.IsShutdownInProgress()) return ARION_CLOSED;
  return ARION_ERROR;
}

arion_result Result(const Status& s, uint64_t n) {
  if (s.ok()) return Ok(n);
  return {0, strdup(s.ToString().c_str()), CodeOf(s)};
}

void arion_set_owned(arion_db* d, uint32_t from, uint32_t to) {
  d->filter->owned.store(uint64_t{to} << 32 | from, std::memory_order_release);
}

void arion_set_clock(arion_db* d, uint32_t sec) { d->filter->clock->Set(sec); }

arion_state arion_get_state(arion_db* d) {
  const uint64_t owned = d->filter->owned.load();
  const arion::Clock& clock = *d->filter->clock;
  return {d->reads.load(), clock.Latest(), clock.Durable(), static_cast<uint32_t>(owned), static_cast<uint32_t>(owned >> 32)};
}

arion_result arion_background_error(arion_db* d) { return Result(d->errors->Get()); }

arion_moment arion_snapshot_new(arion_db* d) {
  const auto* snapshot = reinterpret_cast<const arion_snapshot*>(d->db->GetSnapshot());
  const arion::Unflushed::State now = d->unflushed->Now();
  return {snapshot, now.epoch, now.memtables, now.ranges};
}

void arion_snapshot_free(arion_db* d, const arion_snapshot* at) { d->db->ReleaseSnapshot(SnapshotOf(at)); }

arion_result arion_get(arion_db* d, const arion_snapshot* at, const char* key, size_t key_len, char* buf, size_t cap,
                       int memory_only, arion_fetch* fetch) {
  const rocksdb::Slice k = View(key, key_len);
  arion_row row;
  if (memory_only && d->CopyRecent(at, {&k, 1}, buf, cap, &row)) return Ok(row.value_len);
  arion::MemoryOnly memory(memory_only != 0);
  d->CountReads(1);
  PinnableSlice value;
  const Status s = d->db->Get(d->Reads(at), d->db->DefaultColumnFamily(), k, &value);
  if (memory.Missed()) {
    d->CountReads(kLookupsPerMiss);
    *fetch = memory.Fetch();
    return NotInMemory();
  }
  if (s.IsNotFound()) return {0, nullptr, ARION_NOT_FOUND};
  if (!s.ok()) return Result(s);
  if (value.size() > cap) return {value.size(), nullptr, ARION_TOO_SMALL};
  memcpy(buf, value.data(), value.size());
  return Ok(value.size());
}

arion_result arion_apply(arion_db* d, const char* repr, size_t len, int ranges) {
  rocksdb::WriteBatch batch(std::string(repr, len));
  arion::Lookahead ahead(batch);
  rocksdb::WriteOptions o;
  o.disableWAL = true;
  if (ranges) d->unflushed->BeginRanges();
  const Status s = d->db->Write(o, &batch);
  if (ranges) d->unflushed->EndRanges();
  return Result(s, d->budget->mutable_memtable_memory_usage());
}

static uint64_t IntProperty(DB* db, const std::string& name) {
  uint64_t v = 0;
  db->GetIntProperty(name, &v);
  return v;
}

// Waits for pending flushes in the case where RocksDB fails to; see ErrorKeeper::EverFailed. A memtable
// counts as pending until its table is in the manifest.
static Status AwaitFlushes(arion_db* d) {
  while (IntProperty(d->db.get(), DB::Properties::kNumImmutableMemTable) > 0) {
    if (Status s = d->errors->Get(); !s.ok()) return s;
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return Status::OK();
}

// Reports whether the disk is almost completely full, and has no room for the memtables. With more space than half of
// the reserve, a flush is worth trying, because compression may make it fit.
static bool TooFullToFlush(arion_db* d) {
  using P = DB::Properties;
  constexpr uint64_t kSlackBytes = 1 << 20;
  DB* db = d->db.get();
  struct statvfs disk;
  if (d->reserve_bytes == nullptr || statvfs(db->GetName().c_str(), &disk) != 0) return false;
  const uint64_t needed = std::min(IntProperty(db, P::kCurSizeAllMemTables) + kSlackBytes, d->reserve_bytes->load() / 2);
  return uint64_t{disk.f_bavail} * disk.f_frsize < needed &&
         IntProperty(db, P::kNumEntriesActiveMemTable) + IntProperty(db, P::kNumEntriesImmMemTables) > 0;
}

// Returns an error if the database must get no flush request for lack of disk space. There are two cases:
//  - A flush has failed. RocksDB drops each further request and then keeps its flush thread busy for a second, and it
//    resumes only while that thread is idle.
//  - A flush would fail. RocksDB would then reject all writes, and a replica that cannot apply its log cannot serve
//    reads either.
static Status AwaitedSpace(arion_db* d) {
  if (const Status s = d->errors->Get(); s.IsNoSpace()) return s;
  return TooFullToFlush(d) ? Status::NoSpace("the memtable does not fit on the disk") : Status::OK();
}

arion_result arion_flush(arion_db* d, int wait) {
  if (const Status s = AwaitedSpace(d); !s.ok()) return Result(s);
  rocksdb::FlushOptions o;
  o.wait = wait != 0;
  // Without this, a flush first waits for compaction to catch up, which would block raft's Sync.
  o.allow_write_stall = true;
  if (!o.wait) return Result(d->db->Flush(o));
  return Result(d->filter->clock->During([&] {
    const Status s = d->db->Flush(o);
    return s.ok() && d->errors->EverFailed() ? AwaitFlushes(d) : s;
  }));
}

// Verifies a table file. RocksDB's verification skips the filter partitions, so they are pinned, which makes
// RocksDB read them when it opens the table.
static Status VerifyTable(const std::string& path) {
  rocksdb::BlockBasedTableOptions t = arion::TableFormat();
  t.block_cache = rocksdb::NewLRUCache(1 << 20, 0);
  t.metadata_cache_options.partition_pinning = rocksdb::PinningTier::kAll;
  // Never freed, because threads may outlive static destructors.
  static rocksdb::Env* const env = rocksdb::NewCompositeEnv(arion::TableFiles()).release();
  rocksdb::Options o;
  o.env = env;
  o.table_factory.reset(rocksdb::NewBlockBasedTableFactory(t));
  rocksdb::ReadOptions reads;  // fill_cache stays on, or version 9 would not read the partitions
  reads.readahead_size = 1 << 20;
  return rocksdb::VerifySstFileChecksum(o, rocksdb::EnvOptions(o), reads, path);
}

arion_result arion_verify(arion_db* d) {
  std::vector<rocksdb::LiveFileMetaData> tables;
  d->db->GetLiveFilesMetaData(&tables);
  for (const auto& t : tables) {
    if (const Status s = VerifyTable(t.db_path + t.name); !s.ok()) return Result(s);
  }
  return Ok();
}

arion_result arion_verify_table(const char* path, size_t len) { return Result(VerifyTable(std::string(path, len))); }

arion_flag* arion_flag_new(void) { return new arion_flag; }
void arion_flag_set(arion_flag* f) { f->set.store(true); }
void arion_flag_free(arion_flag* f) { delete f; }

arion_result arion_compact(arion_db* d, const char* from, size_t from_len, const char* to, size_t to_len,
                           int bottom, arion_flag* cancel) {
  if (const Status s = AwaitedSpace(d); !s.ok()) return Result(s);  // CompactRange begins with a flush
  using Bottom = rocksdb::BottommostLevelCompaction;
  rocksdb::CompactRangeOptions o;
  o.exclusive_manual_compaction = false;
  // Indexed by setting.Bottom. The first option also rewrites the last level, which holds most expired
  // records, but skips the files that this compaction itself has written there.
  static constexpr Bottom kBottoms[] = {Bottom::kForceOptimized, Bottom::kForce, Bottom::kSkip};
  o.bottommost_level_compaction = kBottoms[bottom >= 0 && bottom < 3 ? bottom : 0];
  o.canceled = &cancel->set;
  const Slice begin = View(from, from_len), end = View(to, to_len);
  return Result(d->db->CompactRange(o, &begin, &end));
}

arion_result arion_limit_compactions(arion_db* d, uint64_t input_bytes) {
  return Result(d->db->SetOptions({{"max_compaction_bytes", std::to_string(input_bytes)}}));
}

arion_result arion_tune(arion_db* d, const char* options, size_t len, int fill_cache) {
  std::unordered_map<std::string, std::string> map;
  Status s = rocksdb::StringToMap(std::string(options, len), &map);
  if (s.ok()) s = d->db->SetOptions(map);
  if (s.ok()) d->fill_cache.store(fill_cache != 0, std::memory_order_relaxed);
  return Result(s);
}

static uint64_t FilesAt(DB* db, int level) {
  std::string v;
  db->GetProperty(DB::Properties::kNumFilesAtLevelPrefix + std::to_string(level), &v);
  return strtoull(v.c_str(), nullptr, 10);
}

uint64_t arion_active_memtable_bytes(arion_db* d) {
  return IntProperty(d->db.get(), DB::Properties::kCurSizeActiveMemTable);
}

uint64_t arion_active_memtable_entries(arion_db* d) {
  return IntProperty(d->db.get(), DB::Properties::kNumEntriesActiveMemTable);
}

uint64_t arion_active_memtable_deletes(arion_db* d) {
  return IntProperty(d->db.get(), DB::Properties::kNumDeletesActiveMemTable);
}

uint64_t arion_running_compactions(arion_db* d) { return IntProperty(d->db.get(), DB::Properties::kNumRunningCompactions); }

uint64_t arion_last_sequence(arion_db* d) { return d->db->GetLatestSequenceNumber(); }

uint64_t arion_oldest_snapshot(arion_db* d) {
  return IntProperty(d->db.get(), DB::Properties::kOldestSnapshotSequence);
}

uint64_t arion_size_of(arion_db* d, const char* from, size_t from_len, const char* to, size_t to_len) {
  const rocksdb::Range range(View(from, from_len), View(to, to_len));
  uint64_t size = 0;
  return range.start.compare(range.limit) < 0 && d->db->GetApproximateSizes(&range, 1, &size).ok() ? size : 0;
}

void arion_get_stats(arion_db* d, arion_stats* out) {
  using P = DB::Properties;
  DB* db = d->db.get();
  out->size_bytes = IntProperty(db, P::kLiveSstFilesSize);
  // tables may be added or removed between the two calls
  const uint64_t all_bytes = IntProperty(db, P::kTotalSstFilesSize);
  out->held_bytes = all_bytes > out->size_bytes ? all_bytes - out->size_bytes : 0;
  out->estimated_keys = IntProperty(db, P::kEstimateNumKeys);
  out->memtable_bytes = IntProperty(db, P::kCurSizeAllMemTables);
  out->memtable_keys = IntProperty(db, P::kNumEntriesActiveMemTable) + IntProperty(db, P::kNumEntriesImmMemTables);
  out->level0_files = FilesAt(db, 0);
  out->table_files = 0;
  for (int level = 0; level < db->NumberLevels(); level++) out->table_files += FilesAt(db, level);
  out->table_reader_bytes = IntProperty(db, P::kEstimateTableReadersMem);
  out->unflushed_records = d->unflushed->records.load();
  out->running_compactions = IntProperty(db, P::kNumRunningCompactions);
  out->running_flushes = IntProperty(db, P::kNumRunningFlushes);
  out->filter_dropped = d->filter->dropped.load(std::memory_order_relaxed);
  out->write_delayed = IntProperty(db, P::kActualDelayedWriteRate) > 0;
  out->write_stopped = IntProperty(db, P::kIsWriteStopped);
  out->must_reopen = d->errors->EverFailed();
}

int arion_filter_foreign(const char* key, size_t key_len, uint32_t from, uint32_t to) {
  return arion::FilterForeign(View(key, key_len), from, to);
}

int arion_filter_drops(const char* key, size_t key_len, const char* value, size_t value_len, uint32_t clock) {
  return arion::FilterDrops(View(key, key_len), View(value, value_len), clock);
}
