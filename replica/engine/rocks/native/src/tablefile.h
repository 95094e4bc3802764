// Reading of table files, with a mode that fails instead of waiting for the disk.
#ifndef ARION_ROCKS_TABLEFILE_H
#define ARION_ROCKS_TABLEFILE_H

#include <rocksdb/file_system.h>

#include <memory>

#include "shim.h"

namespace arion {

// Returns a wrapper around the default file system whose reads respect MemoryOnly.
std::shared_ptr<rocksdb::FileSystem> TableFiles();

// Reports whether s is an operating system error from opening or reading a table file.
bool IsReadFailure(const rocksdb::Status& s);

// While an enabled MemoryOnly exists, its thread opens no table files and reads only from the page cache.
// Once Missed returns true, any result from RocksDB must be discarded. Instances cannot be nested.
class MemoryOnly {
 public:
  explicit MemoryOnly(bool on);
  ~MemoryOnly();
  MemoryOnly(const MemoryOnly&) = delete;
  MemoryOnly& operator=(const MemoryOnly&) = delete;

  bool Missed() const { return missed_; }
  static bool Refusing();  // whether this thread's MemoryOnly has missed
  // The asynchronous disk read that was started on the miss. Its size is 0 if the system cannot read ahead.
  const arion_fetch& Fetch() const { return fetch_; }

  // Records a refused read, and returns an error status. Only the first fetch is kept.
  rocksdb::IOStatus Miss(const arion_fetch& fetch = {});

 private:
  bool missed_ = false;
  arion_fetch fetch_ = {};
};

}  // namespace arion

#endif
