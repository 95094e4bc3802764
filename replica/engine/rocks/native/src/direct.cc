// Support for gets and iterators that read RocksDB's table files directly. See direct.go.
#include <algorithm>

#include "db.h"
#include "tablefile.h"

namespace rocksdb {
// The hash function of the Bloom filters. It is part of the table format, but is not declared in the
// installed headers.
uint64_t Hash64(const char* data, size_t n);
}  // namespace rocksdb

// RocksDB takes about this many times longer to probe a run than a direct get does, so with direct gets,
// merges pay off that much later.
static constexpr unsigned kProbesPerLookup = 4;

uint64_t arion_epoch(arion_db* d) { return d->unflushed->Now().epoch; }

arion_probe arion_probe_key(arion_db* d, const char* key, size_t key_len) {
  const rocksdb::Slice k = View(key, key_len);
  thread_local unsigned probes = 0;
  if (++probes % kProbesPerLookup == 0) d->CountReads(1);
  return {arion::IsInternal(k) ? 0 : d->unflushed->EpochWithout(k), rocksdb::Hash64(k.data(), k.size())};
}

std::optional<size_t> arion_db::CopyRecent(const arion_snapshot* at, std::span<const rocksdb::Slice> keys, char* buf,
                                           size_t cap, arion_row* rows) const {
  // Read the sequence number first, so that no newer memtable can contain writes at or below it.
  const uint64_t sequence = at != nullptr ? SnapshotOf(at)->GetSequenceNumber() : db->GetLatestSequenceNumber();
  size_t used = 0;
  const bool all = unflushed->ReadNewest([&](const arion::Unflushed::Member& memtable) {
    for (const rocksdb::Slice& key : keys) {
      const auto value = arion::IsInternal(key) ? std::nullopt : memtable.ValueAt(key, sequence);
      if (!value || value->size() > cap - used) return false;
      std::copy_n(value->data(), value->size(), buf + used);
      *rows++ = {static_cast<uint32_t>(used), 0, static_cast<uint32_t>(value->size())};
      used += value->size();
    }
    return true;
  });
  return all ? std::optional(used) : std::nullopt;
}

// A direct iterator reads one block from each run, which takes about as long as this many RocksDB probes of a
// run.
static constexpr size_t kLookupsPerWalk = 3;

arion_copied arion_copy_memtable(arion_db* d, arion_moment at, size_t memtable, const char* lower, size_t lower_len,
                                 const char* upper, size_t upper_len, int reverse, size_t value_prefix, char* buf,
                                 size_t cap, arion_row* rows, size_t max_rows) {
  d->CountReads(kLookupsPerWalk);
  arion_copied c = {0, 0, ARION_OK, false};
  const auto copy = [&](const rocksdb::Slice& key, const std::optional<rocksdb::Slice>& value) {
    const size_t value_len = value ? std::min(value->size(), value_prefix) : 0;
    const size_t need = key.size() + value_len;
    c.more = c.rows == max_rows || need > cap - c.bytes;
    if (c.more) {
      if (c.rows == 0) c = {0, need, ARION_TOO_SMALL, true};
      return false;
    }
    std::copy_n(key.data(), key.size(), buf + c.bytes);
    if (value) std::copy_n(value->data(), value_len, buf + c.bytes + key.size());
    rows[c.rows++] = {static_cast<uint32_t>(c.bytes), static_cast<uint32_t>(key.size()),
                      value ? static_cast<uint32_t>(value_len) : kMissing};
    c.bytes += need;
    return true;
  };
  const uint64_t sequence = SnapshotOf(at.snapshot)->GetSequenceNumber();
  const bool current = d->unflushed->ReadAtLength(at.epoch, memtable, [&](const arion::Unflushed::Member& m) {
    m.Visit(View(lower, lower_len), View(upper, upper_len), reverse != 0, sequence, std::cref(copy));
  });
  if (!current) c.code = ARION_NOT_FOUND;
  return c;
}

struct arion_file {
  std::unique_ptr<rocksdb::FSRandomAccessFile> file;
};

arion_result arion_file_open(const char* path, size_t len, arion_file** out) {
  auto f = std::make_unique<arion_file>();
  const rocksdb::Status s = arion::TableFiles()->NewRandomAccessFile(std::string(path, len), {}, &f->file, nullptr);
  if (!s.ok()) return Result(s);
  f->file->Hint(rocksdb::FSRandomAccessFile::kRandom);
  *out = f.release();
  return Ok();
}

int arion_file_read(arion_file* f, uint64_t offset, char* buf, size_t n, int memory_only, arion_fetch* fetch) {
  static const auto* const options = new rocksdb::IOOptions;  // threads may outlive static destructors
  arion::MemoryOnly memory(memory_only != 0);
  rocksdb::Slice got;
  const bool whole = f->file->Read(offset, n, *options, &got, buf, nullptr).ok() && got.size() == n;
  *fetch = memory.Fetch();
  return whole;
}

void arion_file_close(arion_file* f) { delete f; }
