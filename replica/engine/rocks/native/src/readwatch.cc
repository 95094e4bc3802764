// Before version 8.7, RocksDB's merging iterator silently drops a whole level if a read fails while it moves
// to the next file (in either direction) or over a range deletion. The scan then succeeds, but records are
// missing or replaced by older versions.
//
// ReadOptions::ignore_range_deletions would avoid that code, but Arion uses range deletions for the change
// feed, indexes and locks. This file therefore intercepts the errors at their source, in two RocksDB
// functions. With static linking, link_static.go makes the linker route those calls through this file. A
// shared library resolves them to the definitions here instead of its own, unless it was linked to prefer its
// own symbols, which Works detects. TestDamageIsRightOrLoud verifies that these two functions are enough.
#include "readwatch.h"

#include <rocksdb/io_status.h>

#include "library.h"

using rocksdb::IOStatus;
using rocksdb::Status;

// IOStatus BlockFetcher::ReadBlockContents() reads, verifies and decompresses every block.
#define READ_BLOCK "_ZN7rocksdb12BlockFetcher17ReadBlockContentsEv"
// NewErrorInternalIterator<Slice>(const Status&, Arena*) creates the placeholder iterator for a table that
// fails to open.
#define ERROR_ITERATOR \
  "_ZN7rocksdb24NewErrorInternalIteratorINS_5SliceEEEPNS_20InternalIteratorBaseIT_EERKNS_6StatusEPNS_5ArenaE"

#ifdef ARION_STATIC
IOStatus RealReadBlock(void* fetcher) asm("__real_" READ_BLOCK);
IOStatus WatchedReadBlock(void* fetcher) asm("__wrap_" READ_BLOCK);
void* RealErrorIterator(const Status& s, void* arena) asm("__real_" ERROR_ITERATOR);
void* WatchedErrorIterator(const Status& s, void* arena) asm("__wrap_" ERROR_ITERATOR);
#endif

#if ARION_ROCKSDB_FROM(8, 7)

arion::ReadWatch::ReadWatch(Status*) {}
arion::ReadWatch::~ReadWatch() {}
bool arion::ReadWatch::Works() { return true; }

#ifdef ARION_STATIC
// The linker flags cannot depend on the RocksDB version, so the wrappers must exist even when they are not
// needed.
IOStatus WatchedReadBlock(void* fetcher) { return RealReadBlock(fetcher); }
void* WatchedErrorIterator(const Status& s, void* arena) { return RealErrorIterator(s, arena); }
#endif

#else

#include <dlfcn.h>
#include <rocksdb/env.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/sst_file_writer.h>

namespace {

thread_local Status* watched = nullptr;

void Note(const Status& s) {
  if (!s.ok() && watched != nullptr && watched->ok()) *watched = s;
}

}  // namespace

arion::ReadWatch::ReadWatch(Status* failed) { watched = failed; }
arion::ReadWatch::~ReadWatch() { watched = nullptr; }

// Tests the interception by reading an in-memory table whose first block is corrupt.
bool arion::ReadWatch::Works() {
  const std::unique_ptr<rocksdb::Env> env(rocksdb::NewMemEnv(rocksdb::Env::Default()));
  rocksdb::Options o;
  o.env = env.get();
  const std::string path = "/table";
  rocksdb::SstFileWriter writer(rocksdb::EnvOptions(o), o);
  std::string content;
  if (!writer.Open(path).ok() || !writer.Put("key", "value").ok() || !writer.Finish().ok() ||
      !rocksdb::ReadFileToString(env.get(), path, &content).ok()) {
    return false;
  }
  content[0] ^= 1;
  rocksdb::SstFileReader reader(o);
  if (!rocksdb::WriteStringToFile(env.get(), content, path).ok() || !reader.Open(path).ok()) return false;
  Status failed;
  const ReadWatch watch(&failed);
  std::unique_ptr<rocksdb::Iterator>(reader.NewIterator(rocksdb::ReadOptions()))->SeekToFirst();
  return failed.IsCorruption();
}

#ifndef ARION_STATIC
IOStatus WatchedReadBlock(void* fetcher) asm(READ_BLOCK);
void* WatchedErrorIterator(const Status& s, void* arena) asm(ERROR_ITERATOR);

static IOStatus RealReadBlock(void* fetcher) {
  static const auto real = reinterpret_cast<decltype(&RealReadBlock)>(dlsym(RTLD_NEXT, READ_BLOCK));
  return real(fetcher);
}

static void* RealErrorIterator(const Status& s, void* arena) {
  static const auto real = reinterpret_cast<decltype(&RealErrorIterator)>(dlsym(RTLD_NEXT, ERROR_ITERATOR));
  return real(s, arena);
}
#endif

IOStatus WatchedReadBlock(void* fetcher) {
  IOStatus s = RealReadBlock(fetcher);
  Note(s);
  return s;
}

void* WatchedErrorIterator(const Status& s, void* arena) {
  Note(s);
  return RealErrorIterator(s, arena);
}

#endif
