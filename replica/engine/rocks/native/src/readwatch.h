// Sees the read errors that RocksDB's iterators lose.
#ifndef ARION_ROCKS_READWATCH_H
#define ARION_ROCKS_READWATCH_H

#include <rocksdb/status.h>

namespace arion {

// While a ReadWatch lives, the first failure of its thread to open a table or to read a block is
// stored in *failed. What an iterator shows from then on may be incomplete or outdated, whatever
// its status says. Every use of an iterator over a database needs one. They do not nest.
class ReadWatch {
 public:
  explicit ReadWatch(rocksdb::Status* failed);
  ~ReadWatch();
  ReadWatch(const ReadWatch&) = delete;
  ReadWatch& operator=(const ReadWatch&) = delete;

  // Whether failures are seen with the library as it is linked.
  static bool Works();
};

}  // namespace arion

#endif
