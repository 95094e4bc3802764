#pragma once

#include <rocksdb/db.h>
#include <rocksdb/memtablerep.h>
#include <rocksdb/write_batch.h>

#include <memory>
#include <vector>

#include "unflushed.h"

namespace arion {

// Returns a memtable factory for databases with a single writer and bytewise key order. The memtables are
// fast if keys start with a hash. Each is registered in unflushed until it has been flushed.
std::shared_ptr<rocksdb::MemTableRepFactory> SlotMemtables(std::shared_ptr<Unflushed> unflushed);

// While a Lookahead exists, the memtables know which keys its thread is about to insert, and search for their
// positions in advance. It is only a performance hint. The batch must outlive it.
struct Lookahead final : rocksdb::WriteBatch::Handler {
  explicit Lookahead(const rocksdb::WriteBatch& batch);
  ~Lookahead() override;
  void Put(const rocksdb::Slice& key, const rocksdb::Slice&) override { keys.push_back(key); }
  void Delete(const rocksdb::Slice& key) override { keys.push_back(key); }

  std::vector<rocksdb::Slice> keys;
  size_t inserted = 0;
};

// Returns an iterator that skips all overwritten versions of a memtable key in one step. It must only be
// moved forwards.
rocksdb::Iterator* NewForwardIterator(rocksdb::DB* db, const rocksdb::ReadOptions& o);

}  // namespace arion
