// Iteration in pages, so that one cgo call returns many rows.
#include <rocksdb/options.h>
#include <rocksdb/perf_context.h>
#include <rocksdb/sst_file_reader.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "db.h"
#include "memtable.h"
#include "readwatch.h"
#include "tablefile.h"

using rocksdb::Slice;

// The read-ahead size for bulk iterators, which read tables sequentially. Disks gain little from larger
// reads, and this size is small relative to a block cache shard.
static constexpr size_t kBulkReadahead = 1 << 20;

// Positioning an iterator in one run of tables costs about this many lookups.
static constexpr size_t kLookupsPerSeek = 4;

// Stepping over this many entries takes about as long as a seek.
static constexpr size_t kLongRun = 32;

// While an enabled PassCounter exists, RocksDB counts the entries that this thread's iterators skip.
class PassCounter {
 public:
  explicit PassCounter(bool on) { rocksdb::SetPerfLevel(on ? rocksdb::PerfLevel::kEnableCount : rocksdb::PerfLevel::kDisable); }
  ~PassCounter() { rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable); }
  size_t Total() const { return counts_->internal_delete_skipped_count + counts_->internal_key_skipped_count; }

 private:
  const rocksdb::PerfContext* const counts_ = rocksdb::get_perf_context();
};

struct arion_iter {
  std::string lower, upper;
  Slice lower_slice, upper_slice;  // RocksDB keeps pointers to these
  bool has_upper, reverse, started = false;
  bool taken = true;  // the current row has been returned, or there is none yet
  size_t passed = 0;  // number of entries skipped before the current row, if at least kLongRun
  bool memory_only = false, missed = false, count_passed = false;
  uint32_t value_prefix;
  // set when iterating over a standalone file; must outlive the iterator
  std::unique_ptr<rocksdb::SstFileReader> table;
  std::unique_ptr<rocksdb::Iterator> it;
  rocksdb::Status failed;  // status of the first failed read; see ReadWatch

  // Reports whether all keys in [lower, upper) have the same hash key as lower. If so, tables whose filter
  // excludes that hash key can be skipped.
  bool WithinHashKey() const {
    const auto& transform = *arion::HashKeyPrefix();
    if (!has_upper || !transform.InDomain(lower_slice)) return false;
    const Slice prefix = transform.Transform(lower_slice);
    return upper_slice.starts_with(prefix) || IsSuccessor(prefix, upper_slice);
  }

  // Moves to the next row. This is done lazily, only when the row is needed, because a long run of tombstones
  // may precede it.
  void Advance(const PassCounter& counter) {
    if (!std::exchange(taken, false)) return;
    const size_t before = counter.Total();
    if (std::exchange(started, true)) {
      reverse ? it->Prev() : it->Next();
    } else if (reverse) {
      it->SeekToLast();
    } else if (lower.empty()) {
      it->SeekToFirst();
    } else {
      it->Seek(lower_slice);
    }
    if (const size_t run = counter.Total() - before; run >= kLongRun) passed = run;
  }

  Slice Value() const {
    const Slice v = it->value();
    return value_prefix > 0 && v.size() > value_prefix ? Slice(v.data(), value_prefix) : v;
  }

 private:
  // Reports whether upper is the smallest key greater than all keys that start with prefix.
  static bool IsSuccessor(const Slice& prefix, const Slice& upper) {
    size_t n = prefix.size();
    while (n > 0 && static_cast<uint8_t>(prefix[n - 1]) == 0xff) n--;
    return n > 0 && upper.size() == n && memcmp(prefix.data(), upper.data(), n - 1) == 0 &&
           static_cast<uint8_t>(upper[n - 1]) == static_cast<uint8_t>(prefix[n - 1]) + 1;
  }
};

arion_iter* arion_iter_new(arion_db* d, const arion_snapshot* at, const char* lower, size_t lower_len,
                           const char* upper, size_t upper_len, int has_upper, int reverse, int bulk, int memory_only,
                           uint32_t value_prefix, size_t max_passed, size_t readahead) {
  auto* i = new arion_iter;
  i->lower = View(lower, lower_len).ToString();
  i->upper = View(upper, upper_len).ToString();
  i->lower_slice = i->lower;
  i->upper_slice = i->upper;
  i->has_upper = has_upper != 0;
  i->reverse = reverse != 0;
  i->value_prefix = value_prefix;
  i->memory_only = memory_only != 0;
  i->count_passed = bulk == 0;  // counting costs a tenth of an iteration's time

  d->CountReads(kLookupsPerSeek);
  rocksdb::ReadOptions o = d->Reads(at);
  o.max_skippable_internal_keys = max_passed;
  if (!i->lower.empty() || i->has_upper) o.iterate_lower_bound = &i->lower_slice;
  if (i->has_upper) o.iterate_upper_bound = &i->upper_slice;
  // In reverse, RocksDB would check the filter for the hash key of upper instead.
  o.prefix_same_as_start = !i->reverse && i->WithinHashKey();
  o.total_order_seek = !o.prefix_same_as_start;
  // Obsolete files are deleted by a background thread, not by the reader.
  o.background_purge_on_iterator_cleanup = true;
  if (bulk) {
    o.fill_cache = false;
    o.readahead_size = readahead > 0 ? readahead : kBulkReadahead;
  }
  const arion::ReadWatch watch(&i->failed);
  arion::MemoryOnly memory(i->memory_only);
  i->it.reset(i->reverse ? d->db->NewIterator(o) : arion::NewForwardIterator(d->db.get(), o));
  i->missed = memory.Missed();
  return i;
}

arion_result arion_iter_of_table(const char* path, size_t len, arion_iter** out) {
  using rocksdb::Status;
  auto i = std::make_unique<arion_iter>();
  i->table = std::make_unique<rocksdb::SstFileReader>(rocksdb::Options());
  const Status s = i->table->Open(std::string(path, len));
  if (!s.ok()) return Result(s.IsIOError() || s.IsCorruption() ? s : Status::Corruption(s.ToString()));
  const auto p = i->table->GetTableProperties();
  if (p->num_deletions + p->num_range_deletions + p->num_merge_operands > 0) {
    return Result(Status::Corruption("the file contains deletes or merges, but only puts can be loaded"));
  }
  if (p->comparator_name != rocksdb::BytewiseComparator()->Name()) {
    return Result(Status::Corruption("the file is not sorted in bytewise order"));
  }
  rocksdb::ReadOptions o;
  o.fill_cache = false;
  o.readahead_size = kBulkReadahead;
  i->it.reset(i->table->NewIterator(o));
  *out = i.release();
  return Ok();
}

void arion_iter_free(arion_iter* it) { delete it; }

// Changes the iterator's bounds. This works because RocksDB rereads the bounds on every seek.
void arion_iter_narrow(arion_iter* i, const char* lower, size_t lower_len, const char* upper, size_t upper_len) {
  i->lower_slice = i->lower = View(lower, lower_len).ToString();
  i->upper_slice = i->upper = View(upper, upper_len).ToString();
  i->started = false;
  i->taken = true;
}

arion_result arion_iter_next(arion_iter* i, size_t max_rows, size_t max_bytes, char* buf, size_t cap, arion_row* rows,
                             arion_filled* filled) {
  if (i->missed) return NotInMemory();
  const arion::ReadWatch watch(&i->failed);
  arion::MemoryOnly memory(i->memory_only);
  const PassCounter counter(i->count_passed);
  *filled = {};
  size_t n = 0, used = 0;
  while (n < max_rows && (n == 0 || used < max_bytes) && filled->passed == 0) {
    i->Advance(counter);
    if (memory.Missed() || !i->failed.ok()) break;
    if (!i->it->Valid()) {
      *filled = {0, std::exchange(i->passed, 0), n};
      break;
    }
    const Slice key = i->it->key(), value = i->Value();
    const size_t need = key.size() + value.size();
    if (need > cap - used) {
      if (n == 0) return {need, nullptr, ARION_TOO_SMALL};
      break;
    }
    memcpy(buf + used, key.data(), key.size());
    memcpy(buf + used + key.size(), value.data(), value.size());
    *filled = {0, std::exchange(i->passed, 0), n};
    rows[n++] = {static_cast<uint32_t>(used), static_cast<uint32_t>(key.size()), static_cast<uint32_t>(value.size())};
    used += need;
    i->taken = true;
  }
  i->missed = memory.Missed();
  if (i->missed) return NotInMemory();
  if (i->failed.ok() && i->it->status().IsIncomplete()) return {0, strdup("too many consecutive deleted entries"), ARION_TOO_MUCH};
  filled->bytes = used;
  return Result(i->failed.ok() ? i->it->status() : i->failed, n);
}
