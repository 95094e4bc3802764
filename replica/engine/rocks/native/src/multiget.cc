// Lookups of many keys in one cgo call.
#include <rocksdb/options.h>

#include <algorithm>
#include <cstring>
#include <functional>
#include <numeric>
#include <string>
#include <vector>

#include "db.h"
#include "memtable.h"
#include "readwatch.h"
#include "tablefile.h"

using rocksdb::DB;
using rocksdb::PinnableSlice;
using rocksdb::Slice;
using rocksdb::Status;

static constexpr uint64_t kMaxLookup = uint64_t{4} << 20;  // engine.MaxLookup

// Holds the values of a multi-get until the caller has allocated a large enough buffer. They are either
// pinned as RocksDB returned them, or packed together with their row descriptors.
struct arion_values {
  std::vector<PinnableSlice> values;
  std::vector<Status> statuses;
  std::string packed;
  std::vector<arion_row> rows;

  // Looks up all keys at one sequence number, and returns the first failure. The status is Aborted if the
  // values exceed kMaxLookup.
  Status Load(DB* db, rocksdb::ReadOptions o, std::vector<Slice>& keys) {
    o.value_size_soft_limit = kMaxLookup;
    values.resize(keys.size());
    statuses.resize(keys.size());
    db->MultiGet(o, db->DefaultColumnFamily(), keys.size(), keys.data(), values.data(), statuses.data());
    for (const Status& s : statuses) {
      if (!s.ok() && !s.IsNotFound()) return s;
    }
    return Status::OK();
  }

  uint64_t Bytes() const {
    uint64_t n = 0;
    for (size_t i = 0; i < values.size(); i++) n += statuses[i].ok() ? values[i].size() : 0;
    return n;
  }

  void Copy(char* buf, arion_row* out) const {
    if (!rows.empty()) {
      memcpy(buf, packed.data(), packed.size());
      std::copy(rows.begin(), rows.end(), out);
      return;
    }
    uint32_t off = 0;
    for (size_t i = 0; i < values.size(); i++) {
      if (!statuses[i].ok()) {
        out[i] = {off, 0, kMissing};
        continue;
      }
      const auto len = static_cast<uint32_t>(values[i].size());
      memcpy(buf + off, values[i].data(), len);
      out[i] = {off, 0, len};
      off += len;
    }
  }
};

namespace {

// Looks up keys of one hash key by iterating from the first to the last. If most records in that range are
// requested, an iterator step costs a fifth of a lookup; see BenchmarkMultiGetDense. If the keys are far
// apart, the walk gives up early and all keys are looked up individually.
class Walk {
 public:
  // With fewer keys, creating the iterator costs more than it saves.
  static constexpr size_t kLeastKeys = 8;

  Walk(arion_db* d, const arion_snapshot* at, const std::vector<Slice>& keys, char* buf, size_t cap, arion_row* rows)
      : d_(d), at_(at), keys_(keys), buf_(buf), cap_(cap), rows_(rows) {}

  // Returns false if the keys are unsuitable for iteration or the walk gave up. The output is then invalid.
  bool Run() {
    if (keys_.size() < kLeastKeys || !SameHashKey(keys_.front(), keys_.back())) return false;
    order_.resize(keys_.size());
    std::iota(order_.begin(), order_.end(), 0);
    const auto less = [this](uint32_t a, uint32_t b) { return keys_[a].compare(keys_[b]) < 0; };
    distinct_ = std::adjacent_find(order_.begin(), order_.end(), std::not_fn(less)) == order_.end();
    if (!distinct_) std::sort(order_.begin(), order_.end(), less);
    if (!SameHashKey(keys_[order_.front()], keys_[order_.back()])) return false;

    // The iterator keeps a pointer to its bound, so it is destroyed before this function returns.
    const std::string upper = keys_[order_.back()].ToString() + '\0';
    const Slice upper_slice = upper;
    Status failed;
    const arion::ReadWatch watch(&failed);
    const bool found = FindAll(&upper_slice);
    it_.reset();
    return found && failed.ok();
  }

  arion_result Finish(arion_values** held) {
    if (!spilled_) return Ok(used_);
    auto v = std::make_unique<arion_values>();
    v->packed = std::move(spill_);
    v->rows.assign(rows_, rows_ + keys_.size());
    *held = v.release();
    return {used_, nullptr, ARION_TOO_SMALL};
  }

 private:
  // The maximum number of steps towards a key before seeking instead. A seek costs about this many steps.
  static constexpr int kSteps = 6;
  // The walk gives up if it needs more than one seek per kKeysPerSeek keys.
  static constexpr size_t kKeysPerSeek = 8;
  // The maximum number of consecutive deleted records that a walk will skip.
  static constexpr uint64_t kMostDeleted = 64;

  bool FindAll(const Slice* upper) {
    rocksdb::ReadOptions o = d_->Reads(at_);
    o.iterate_upper_bound = upper;
    o.prefix_same_as_start = true;
    o.max_skippable_internal_keys = kMostDeleted;
    o.background_purge_on_iterator_cleanup = true;
    it_.reset(arion::NewForwardIterator(d_->db.get(), o));
    it_->Seek(keys_[order_[0]]);
    bool there = false;
    for (size_t n = 0; n < order_.size(); n++) {
      if (there && distinct_) it_->Next();
      if (!Reach(keys_[order_[n]], n, &there) || !Take(order_[n], there)) return false;
    }
    return true;
  }

  static bool SameHashKey(const Slice& a, const Slice& b) {
    const auto& transform = *arion::HashKeyPrefix();
    return transform.InDomain(a) && b.starts_with(transform.Transform(a));
  }

  // Moves to the first record at or after key, which is the n-th key. Sets *there if that record's key
  // matches. Returns false if the walk should give up.
  bool Reach(const Slice& key, size_t n, bool* there) {
    *there = false;
    for (int steps = 0; it_->Valid(); steps++) {
      const int c = it_->key().compare(key);
      *there = c == 0;
      if (c >= 0) return true;
      if (steps < kSteps) {
        it_->Next();
      } else if (++seeks_ > 1 + n / kKeysPerSeek) {
        return false;
      } else {
        it_->Seek(key);
      }
    }
    // Incomplete means too many deleted records. Other errors are left for MultiGet to report, because it
    // reads only the requested keys.
    return it_->status().ok();
  }

  // Stores the result for key i: the iterator's value if there is set, and otherwise a missing marker.
  bool Take(uint32_t i, bool there) {
    if (!there) {
      rows_[i] = {static_cast<uint32_t>(used_), 0, kMissing};
      return true;
    }
    const Slice v = it_->value();
    if (used_ > kMaxLookup) return false;  // MultiGet will report the error
    if (!spilled_ && v.size() > cap_ - used_) {
      spilled_ = true;
      spill_.assign(buf_, used_);
    }
    if (spilled_) {
      spill_.append(v.data(), v.size());
    } else {
      memcpy(buf_ + used_, v.data(), v.size());
    }
    rows_[i] = {static_cast<uint32_t>(used_), 0, static_cast<uint32_t>(v.size())};
    used_ += v.size();
    return true;
  }

  arion_db* const d_;
  const arion_snapshot* const at_;
  const std::vector<Slice>& keys_;
  char* const buf_;
  const size_t cap_;
  arion_row* const rows_;

  std::vector<uint32_t> order_;  // indexes into keys_, in ascending key order
  bool distinct_ = false;        // set if the keys are known to have no duplicates
  std::unique_ptr<rocksdb::Iterator> it_;
  size_t seeks_ = 0, used_ = 0;
  bool spilled_ = false;
  std::string spill_;  // holds all values once they no longer fit in buf_
};

}  // namespace

arion_result arion_multi_get(arion_db* d, const arion_snapshot* at, const char* packed, const uint32_t* lens, size_t n,
                             char* buf, size_t cap, arion_row* rows, int memory_only, arion_values** held) {
  arion::MemoryOnly memory(memory_only != 0);
  d->CountReads(n);
  std::vector<Slice> keys;
  keys.reserve(n);
  for (size_t i = 0; i < n; packed += lens[i], i++) keys.push_back(View(packed, lens[i]));
  Walk walk(d, at, keys, buf, cap, rows);
  const bool walked = walk.Run();
  if (memory.Missed()) return NotInMemory();
  if (walked) return walk.Finish(held);
  if (memory_only) {
    if (const auto bytes = d->CopyRecent(at, keys, buf, std::min<uint64_t>(cap, kMaxLookup), rows)) return Ok(*bytes);
  }

  auto v = std::make_unique<arion_values>();
  const Status s = v->Load(d->db.get(), d->Reads(at), keys);
  if (memory.Missed()) return NotInMemory();
  if (s.IsAborted()) return {0, strdup(s.ToString().c_str()), ARION_TOO_MUCH};
  if (!s.ok()) return Result(s);
  const uint64_t bytes = v->Bytes();
  if (bytes > cap) {
    *held = v.release();
    return {bytes, nullptr, ARION_TOO_SMALL};
  }
  v->Copy(buf, rows);
  return Ok(bytes);
}

void arion_values_copy(arion_values* held, char* buf, arion_row* rows) {
  if (buf != nullptr) held->Copy(buf, rows);
  delete held;
}
