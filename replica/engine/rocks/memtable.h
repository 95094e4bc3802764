#pragma once

#include <rocksdb/memtablerep.h>

#include <memory>

namespace arion {

// Memtables for databases with one writer and keys in bytewise order; quick if they begin with a hash.
std::shared_ptr<rocksdb::MemTableRepFactory> SlotMemtables();

}  // namespace arion
