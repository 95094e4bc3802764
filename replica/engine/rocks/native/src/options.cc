// Opening databases, and the resources that they share.
#include <rocksdb/cache.h>
#include <rocksdb/listener.h>
#include <rocksdb/options.h>
#include <rocksdb/table.h>
#include <rocksdb/utilities/checkpoint.h>
#include <rocksdb/write_buffer_manager.h>

#include <algorithm>
#include <cstring>
#include <vector>

#include "counters.h"
#include "db.h"
#include "failures.h"
#include "memtable.h"
#include "reserve.h"
#include "summary.h"

using rocksdb::Env;
using rocksdb::Options;
using rocksdb::Status;

struct arion_opener {
  arion::Reserve reserve;
  std::shared_ptr<rocksdb::Cache> cache;
  std::shared_ptr<arion::Counters> counters = std::make_shared<arion::Counters>();
  Options options;  // base options for every database
};

void ErrorKeeper::OnBackgroundError(rocksdb::BackgroundErrorReason, Status* s) {
  if (s->ok()) return;  // an earlier listener has cleared the error
  std::lock_guard<std::mutex> lock(mu_);
  status_ = *s;
  ever_failed_.store(true);
}

void ErrorKeeper::OnErrorRecoveryEnd(const rocksdb::BackgroundErrorRecoveryInfo& info) {
  std::lock_guard<std::mutex> lock(mu_);
  status_ = info.new_bg_error;
}

Status ErrorKeeper::Get() {
  std::lock_guard<std::mutex> lock(mu_);
  return status_;
}

// Indexes and filters are kept in the block cache, so that its size limits all memory used for reads.
static rocksdb::TableFactory* NewTables(const std::shared_ptr<rocksdb::Cache>& cache) {
  rocksdb::BlockBasedTableOptions t = arion::TableFormat();
  t.block_cache = cache;
  t.cache_index_and_filter_blocks = true;
  t.pin_top_level_index_and_filter = true;
  return rocksdb::NewBlockBasedTableFactory(t);
}

static void SetSizes(Options& o, const arion_config& c) {
  o.write_buffer_size = c.memtable_bytes;
  o.max_write_buffer_number = 4;  // writes continue while earlier memtables are flushed
  o.arena_block_size = ARION_ARENA_BLOCK_BYTES;
  o.max_open_files = c.open_files;
  // Allow only one flush at a time: if one of two concurrent flushes fails, RocksDB 7.8 can order their files
  // incorrectly, or delete the other flush's file.
  o.max_background_flushes = 1;
  o.max_background_compactions = c.threads;
  o.target_file_size_base = c.table_bytes;
  o.max_bytes_for_level_base = c.level_bytes;
  o.level_compaction_dynamic_level_bytes = true;
  o.compression = rocksdb::kLZ4Compression;
  o.bottommost_compression = rocksdb::kLZ4Compression;  // see Tune
  // Write tables back to disk incrementally, with at most two megabytes in flight. Otherwise the burst of I/O
  // at the final sync would delay the raft log's syncs.
  o.bytes_per_sync = 1 << 20;
  o.strict_bytes_per_sync = true;
}

// Disables RocksDB's automatic compactions and write throttling. Package lsm chooses the compactions, and
// pressure.go slows writers.
static void SetCompactions(Options& o) {
  o.disable_auto_compactions = true;
  o.periodic_compaction_seconds = 0;
  o.ttl = 0;
  o.compaction_readahead_size = 512 << 10;  // per input file; a job may have twenty
  // A job leaves its output files behind if it is cancelled, or if it fails while an older job is running.
  // RocksDB finds such files only by listing the directory, which it does every six hours by default. With 0
  // it does so after every flush and compaction.
  o.delete_obsolete_files_period_micros = 0;
}

// Each database has one writer and no write-ahead log, so the write path uses its simplest mode, in which
// memtables are filled, switched and flushed strictly in write order.
static void SetWritePath(Options& o) {
  o.allow_concurrent_memtable_write = false;
  o.enable_pipelined_write = false;
  o.unordered_write = false;
  o.two_write_queues = false;
}

// A process can hold up to a thousand databases, most of them idle. These options avoid periodic work per
// database, use few shards for the table cache, and save disk space.
static void SetFrugal(Options& o) {
  o.stats_dump_period_sec = 0;
  o.stats_persist_period_sec = 0;
  o.table_cache_numshardbits = 2;
  o.allow_fallocate = false;  // otherwise each manifest would preallocate 4 MB, and each new table 70 MB
  o.skip_stats_update_on_db_open = true;
  // the default starts 15 threads twice per database; databases are opened in parallel anyway
  o.max_file_opening_threads = 1;
}

// A manifest records the first and last key of each table, and would keep the keys of deleted records for as long as
// it is appended to. RocksDB cannot be asked for a new manifest, so every change to the set of tables starts one. It
// lists the tables from before that change, followed by the change.
static void SetShortManifests(auto& o) {
  o.max_manifest_file_size = 1;
  if constexpr (requires { o.max_manifest_space_amp_pct; }) o.max_manifest_space_amp_pct = 0;
}

// In a table file from an earlier release, the whole filter is a single cache entry, which takes a megabyte
// or more if records are small. A filter that does not fit in its cache shard is reread for every lookup, and
// RocksDB would make shards as small as 512 KB. On the other hand, too few shards cause lock contention
// between readers.
static int CacheShardBits(uint64_t cache_bytes) {
  constexpr uint64_t kMinShardBytes = 8 << 20;
  constexpr int kMaxBits = 6;  // same as RocksDB's maximum
  int bits = 0;
  while (bits < kMaxBits && cache_bytes >> (bits + 1) >= kMinShardBytes) bits++;
  return bits;
}

arion_opener* arion_opener_new(const arion_config* c) {
  auto* opener = new arion_opener;
  opener->cache = rocksdb::NewLRUCache(c->block_cache_bytes, CacheShardBits(c->block_cache_bytes));
  Options& o = opener->options;
  o.env = opener->reserve.env.get();
  o.write_buffer_manager = std::make_shared<rocksdb::WriteBufferManager>(c->memtables_bytes, opener->cache);
  o.table_factory.reset(NewTables(opener->cache));
  o.prefix_extractor = arion::HashKeyPrefix();
  o.sst_partitioner_factory = arion::LogApart();
  o.table_properties_collector_factories = {arion::Summaries()};
  o.statistics = opener->counters;
  SetSizes(o, *c);
  SetCompactions(o);
  SetWritePath(o);
  SetFrugal(o);
  SetShortManifests(o);
  Env::Default()->IncBackgroundThreadsIfNeeded(c->threads, Env::LOW);             // gradual compactions
  Env::Default()->IncBackgroundThreadsIfNeeded((c->threads + 1) / 2, Env::HIGH);  // flushes
  return opener;
}

void arion_opener_free(arion_opener* o) { delete o; }

uint64_t arion_active_bytes(arion_opener* o) {
  return o->options.write_buffer_manager->mutable_memtable_memory_usage();
}

void arion_resize_cache(arion_opener* o, uint64_t bytes) { o->cache->SetCapacity(bytes); }

void arion_set_reserve(arion_opener* o, uint64_t bytes) { o->reserve.bytes.store(bytes); }

void arion_hold_deleted(arion_opener* o, arion_reclaim limits) { o->reserve.deleted.limits = limits; }

int arion_take_deleted(arion_opener* o) { return o->reserve.deleted.Take(); }

void arion_set_merge_rate(arion_opener* o, uint64_t bytes_per_sec) { o->reserve.pace.bytes_per_sec.store(bytes_per_sec); }

arion_usage arion_get_usage(arion_opener* o) {
  using arion::Counters;
  const Counters& c = *o->counters;
  return {o->cache->GetUsage(),         o->cache->GetPinnedUsage(),     o->options.write_buffer_manager->memory_usage(),
          c.Sum(Counters::kCacheHits),  c.Sum(Counters::kCacheMisses), c.Sum(Counters::kFlushedBytes),
          c.Sum(Counters::kStallMicros)};
}

arion_result arion_open(arion_opener* opener, const char* dir, size_t len, int create, uintptr_t hook, arion_db** out) {
  const std::string name(dir, len);
  auto d = std::make_unique<arion_db>();
  Options o = opener->options;
  d->env = arion::NewDatabaseEnv(o.env, name);
  d->reserve_bytes = &opener->reserve.bytes;
  o.env = d->env.get();
  o.create_if_missing = create != 0;
  o.compaction_filter_factory = arion::NewFilterFactory(d->filter);
  o.listeners = {opener->reserve.listener, d->errors, d->filter->clock, std::make_shared<FlushHook>(hook),
                 arion::NewDropCounter(d->filter)};
  o.memtable_factory = arion::SlotMemtables(d->unflushed);
  o.info_log = NewInfoLog(name);
  d->budget = o.write_buffer_manager;
  const Status s = arion::OpenInto(&d->db, [&](auto db) { return rocksdb::DB::Open(o, name, db); });
  if (s.ok()) *out = d.release();
  return Result(s);
}

namespace {

// A logger that discards everything. Without a logger, RocksDB would create a log file in the directory.
class NoLog final : public rocksdb::Logger {
 public:
  using rocksdb::Logger::Logv;
  void Logv(const char*, va_list) override {}
};

}  // namespace

arion_result arion_open_read_only(const char* dir, size_t len, arion_db** out) {
  auto d = std::make_unique<arion_db>();
  Options o;
  o.info_log = std::make_shared<NoLog>();
  const std::string name(dir, len);
  const Status s = arion::OpenInto(&d->db, [&](auto db) { return rocksdb::DB::OpenForReadOnly(o, name, db); });
  if (s.ok()) *out = d.release();
  return Result(s);
}

arion_result arion_get_of_family(const char* dir, size_t len, const char* family, size_t family_len, const char* key,
                                 size_t key_len, char* buf, size_t cap) {
  Options o;
  o.info_log = std::make_shared<NoLog>();
  const std::string name(dir, len), wanted(family, family_len);
  std::vector<std::string> families;
  Status s = rocksdb::DB::ListColumnFamilies(o, name, &families);
  if (!s.ok()) return Result(s);
  if (std::find(families.begin(), families.end(), wanted) == families.end()) return {0, nullptr, ARION_NOT_FOUND};
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  const std::vector<rocksdb::ColumnFamilyDescriptor> both = {{rocksdb::kDefaultColumnFamilyName, o}, {wanted, o}};
  std::unique_ptr<rocksdb::DB> db;
  s = arion::OpenInto(&db, [&](auto to) { return rocksdb::DB::OpenForReadOnly(o, name, both, &handles, to); });
  if (!s.ok()) return Result(s);
  std::string value;
  s = db->Get(rocksdb::ReadOptions(), handles[1], std::string(key, key_len), &value);
  for (auto* h : handles) db->DestroyColumnFamilyHandle(h);
  if (s.IsNotFound()) return {0, nullptr, ARION_NOT_FOUND};
  if (!s.ok()) return Result(s);
  if (value.size() > cap) return {value.size(), nullptr, ARION_TOO_SMALL};
  memcpy(buf, value.data(), value.size());
  return Ok(value.size());
}

void arion_close(arion_db* d) { delete d; }

arion_result arion_checkpoint(arion_db* d, const char* dir, size_t len) {
  // Flush first, because there is no write-ahead log and the checkpoint's own flush may fail to wait; see
  // ErrorKeeper::EverFailed.
  if (const arion_result r = arion_flush(d, 1); r.code != ARION_OK) return r;
  rocksdb::Checkpoint* c = nullptr;
  Status s = rocksdb::Checkpoint::Create(d->db.get(), &c);
  const std::unique_ptr<rocksdb::Checkpoint> owned(c);
  if (s.ok()) s = c->CreateCheckpoint(std::string(dir, len));
  return Result(s);
}
