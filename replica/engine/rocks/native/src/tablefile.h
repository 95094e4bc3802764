// Reads of table files, which can refuse to wait for the disk.
#ifndef ARION_ROCKS_TABLEFILE_H
#define ARION_ROCKS_TABLEFILE_H

#include <rocksdb/file_system.h>

#include <memory>

#include "shim.h"

namespace arion {

// The default file system, with reads that obey MemoryOnly.
std::shared_ptr<rocksdb::FileSystem> TableFiles();

// Whether the system has failed to open or read one of these files.
bool IsReadFailure(const rocksdb::Status& s);

// While one lives and is on, its thread opens no table and reads only what the page cache holds.
// Once Missed, whatever RocksDB answers must be discarded. They do not nest.
class MemoryOnly {
 public:
  explicit MemoryOnly(bool on);
  ~MemoryOnly();
  MemoryOnly(const MemoryOnly&) = delete;
  MemoryOnly& operator=(const MemoryOnly&) = delete;

  bool Missed() const { return missed_; }
  static bool Refusing();  // this thread has one that has missed
  // What the disk has been asked for at the miss. It has no bytes if the system cannot read ahead.
  const arion_fetch& Fetch() const { return fetch_; }

  // Notes the first read that is refused.
  rocksdb::IOStatus Miss(const arion_fetch& fetch = {});

 private:
  bool missed_ = false;
  arion_fetch fetch_ = {};
};

}  // namespace arion

#endif
