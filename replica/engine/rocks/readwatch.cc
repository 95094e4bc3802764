// Before version 8.7, RocksDB's merging iterator drops a whole level without an error if a read fails
// while it steps into the next file, in either direction, or over a range deletion. The scan then
// succeeds with records missing, or with older versions in their place.
//
// ReadOptions::ignore_range_deletions avoids that code, but the change feed, the indexes and the
// locks are deleted by ranges. So the errors are taken where they arise. RocksDB is linked
// statically, and link.go has the linker route two of its functions through this file. If a
// release changes either of them, the link fails. TestDamageIsRightOrLoud shows that they suffice.
#include "readwatch.h"

#include <rocksdb/io_status.h>

using rocksdb::IOStatus;
using rocksdb::Status;

namespace {

thread_local Status* watched = nullptr;

void Note(const Status& s) {
  if (!s.ok() && watched != nullptr && watched->ok()) *watched = s;
}

}  // namespace

arion::ReadWatch::ReadWatch(Status* failed) { watched = failed; }
arion::ReadWatch::~ReadWatch() { watched = nullptr; }

// IOStatus BlockFetcher::ReadBlockContents() reads every block, checks it and decompresses it.
#define READ_BLOCK "_ZN7rocksdb12BlockFetcher17ReadBlockContentsEv"
IOStatus RealReadBlock(void* fetcher) asm("__real_" READ_BLOCK);
IOStatus WatchedReadBlock(void* fetcher) asm("__wrap_" READ_BLOCK);

IOStatus WatchedReadBlock(void* fetcher) {
  IOStatus s = RealReadBlock(fetcher);
  Note(s);
  return s;
}

// NewErrorInternalIterator<Slice>(const Status&, Arena*) stands in for a table that does not open.
#define ERROR_ITERATOR \
  "_ZN7rocksdb24NewErrorInternalIteratorINS_5SliceEEEPNS_20InternalIteratorBaseIT_EERKNS_6StatusEPNS_5ArenaE"
void* RealErrorIterator(const Status& s, void* arena) asm("__real_" ERROR_ITERATOR);
void* WatchedErrorIterator(const Status& s, void* arena) asm("__wrap_" ERROR_ITERATOR);

void* WatchedErrorIterator(const Status& s, void* arena) {
  Note(s);
  return RealErrorIterator(s, arena);
}
