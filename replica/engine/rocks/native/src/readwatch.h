// Detects the read errors that RocksDB's iterators fail to report.
#ifndef ARION_ROCKS_READWATCH_H
#define ARION_ROCKS_READWATCH_H

#include <rocksdb/status.h>

namespace arion {

// While a ReadWatch exists, its thread's first failure to open a table or read a block is stored in *failed.
// After such a failure, an iterator's results may be incomplete or stale, even if its status is OK. Every use
// of a database iterator must be covered by a ReadWatch. ReadWatches cannot be nested.
class ReadWatch {
 public:
  explicit ReadWatch(rocksdb::Status* failed);
  ~ReadWatch();
  ReadWatch(const ReadWatch&) = delete;
  ReadWatch& operator=(const ReadWatch&) = delete;

  // Reports whether read failures are detected with the library as it is linked.
  static bool Works();
};

}  // namespace arion

#endif
