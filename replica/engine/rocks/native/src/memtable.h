#pragma once

#include <rocksdb/db.h>
#include <rocksdb/memtablerep.h>
#include <rocksdb/write_batch.h>

#include <memory>
#include <vector>

#include "unflushed.h"

namespace arion {

// Memtables for databases with one writer and keys in bytewise order; quick if they begin with a hash.
// Each is a member of unflushed until it is flushed.
std::shared_ptr<rocksdb::MemTableRepFactory> SlotMemtables(std::shared_ptr<Unflushed> unflushed);

// While one lives, these memtables know which keys its thread is about to insert, and search
// for their places ahead. It is a hint only. The batch must outlive it.
struct Lookahead final : rocksdb::WriteBatch::Handler {
  explicit Lookahead(const rocksdb::WriteBatch& batch);
  ~Lookahead() override;
  void Put(const rocksdb::Slice& key, const rocksdb::Slice&) override { keys.push_back(key); }
  void Delete(const rocksdb::Slice& key) override { keys.push_back(key); }

  std::vector<rocksdb::Slice> keys;
  size_t inserted = 0;
};

// Returns an iterator that passes all overwritten versions of a key in a memtable in one step. It must
// not go backwards.
rocksdb::Iterator* NewForwardIterator(rocksdb::DB* db, const rocksdb::ReadOptions& o);

}  // namespace arion
