// This file implements memory-only reads in a file system layer below RocksDB. RocksDB has a read tier that
// is restricted to the block cache, but it ignores the page cache, and depending on the version and the call
// it reports a miss either as an error or as an empty value. Reads that need the disk are therefore rejected
// and recorded here.
#include "tablefile.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <mutex>
#include <shared_mutex>
#include <string>
#include <unordered_map>
#include <utility>

#include "reserve.h"

namespace arion {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;
using rocksdb::Slice;

thread_local MemoryOnly* memory_only = nullptr;  // this thread's active MemoryOnly, if any

constexpr size_t kLeastRefillBytes = 256 << 10;  // see compaction_readahead_size
constexpr size_t kLongWalkBytes = 16 << 10;      // see Prefetch

struct Descriptor {
  explicit Descriptor(int fd) : fd(fd) {}
  ~Descriptor() { close(fd); }
  Descriptor(const Descriptor&) = delete;
  const int fd;
};

// Tracks the file descriptors of open tables. A fetch identifies its file only by descriptor number, and the
// table may be closed before or during the wait for the fetch. If another table has reused the number by
// then, the only harm is a wasted read.
class OpenTables {
 public:
  static OpenTables& All() {
    static auto* all = new OpenTables;  // threads may outlive static destructors
    return *all;
  }

  void Add(int fd) {
    const std::unique_lock lock(mu_);
    open_[fd] = std::make_shared<Descriptor>(fd);
  }

  void Remove(int fd) {
    const auto last = Find(fd);  // closing a deleted table frees its blocks, so do that after releasing the lock
    const std::unique_lock lock(mu_);
    open_.erase(fd);
  }

  std::shared_ptr<Descriptor> Find(int fd) {
    const std::shared_lock lock(mu_);
    const auto found = open_.find(fd);
    return found == open_.end() ? nullptr : found->second;
  }

 private:
  std::shared_mutex mu_;
  std::unordered_map<int, std::shared_ptr<Descriptor>> open_;
};

// The prefixes of error messages. IsReadFailure and readerror.go match them to recognise read failures.
constexpr char kReading[] = "While reading ", kOpening[] = "While opening ";

IOStatus Failure(const char* doing, const std::string& path, int error) {
  const std::string what = doing + path;
  return error == ENOENT ? IOStatus::PathNotFound(what, strerror(error)) : IOStatus::IOError(what, strerror(error));
}

// Reads from offset for as long as the data is in the page cache. Fails on systems that do not support this.
ssize_t ReadCached([[maybe_unused]] int fd, [[maybe_unused]] char* to, [[maybe_unused]] size_t n,
                   [[maybe_unused]] off_t offset) {
#ifdef RWF_NOWAIT
  const iovec part = {to, n};
  return preadv2(fd, &part, 1, offset, RWF_NOWAIT);
#else
  errno = ENOTSUP;
  return -1;
#endif
}

// Starts reading a byte range into the page cache, without waiting.
void ReadAhead([[maybe_unused]] int fd, [[maybe_unused]] uint64_t offset, [[maybe_unused]] size_t n) {
#ifdef POSIX_FADV_WILLNEED
  posix_fadvise(fd, static_cast<off_t>(offset), static_cast<off_t>(n), POSIX_FADV_WILLNEED);
#endif
}

// Reports whether a failed ReadCached also starts the disk read, as it does since Linux 5.9.
bool RefusalReadsAhead() {
  static const bool does = [] {
    utsname system;
    int major, minor;
    return uname(&system) == 0 && sscanf(system.release, "%d.%d", &major, &minor) == 2 && std::pair(major, minor) >= std::pair(5, 9);
  }();
  return does;
}

class TableFile final : public rocksdb::FSRandomAccessFile {
 public:
  TableFile(int fd, std::string path, off_t size) : fd_(fd), path_(std::move(path)), size_(size) {
    OpenTables::All().Add(fd_);
  }
  ~TableFile() override { OpenTables::All().Remove(fd_); }

  IOStatus Read(uint64_t offset, size_t n, const IOOptions&, Slice* result, char* scratch,
                IODebugContext*) const override {
    *result = Slice(scratch, 0);
    size_t done = 0;
    while (done < n) {
      const auto at = static_cast<off_t>(offset + done);
      if (memory_only != nullptr) {
        if (memory_only->Missed()) return memory_only->Miss();
        const ssize_t got = ReadCached(fd_, scratch + done, n - done, at);
        if (got < 0 && errno != EAGAIN) return memory_only->Miss();
        // Linux 5.9 and 5.10 return 0 for uncached data, so 0 does not imply end of file.
        if (got <= 0) {
          if (!RefusalReadsAhead()) ReadAhead(fd_, at, n - done);
          return memory_only->Miss({offset + done, n - done, fd_});
        }
        done += got;
        continue;
      }
      const ssize_t got = pread(fd_, scratch + done, n - done, at);
      // RocksDB's read-ahead buffer aborts the process on a short read in the middle of a table.
      if (got == 0 && at < size_) return IOStatus::Corruption(path_, "the file has shrunk since it was opened");
      if (got == 0) break;
      if (got > 0) {
        done += got;
      } else if (errno != EINTR) {
        return Failure(kReading, path_, errno);
      }
    }
    // RocksDB refills a merge's input buffer only when it is empty, and would wait for the disk each time, so
    // read ahead.
    if (done >= kLeastRefillBytes && Merging::Current() != nullptr) ReadAhead(fd_, offset + done, done);
    *result = Slice(scratch, done);
    return IOStatus::OK();
  }

  // Submits all reads to the disk before waiting for the first one.
  IOStatus MultiRead(rocksdb::FSReadRequest* reads, size_t n, const IOOptions& o, IODebugContext* dbg) override {
    for (size_t i = 0; i < n; i++) {
      rocksdb::FSReadRequest& r = reads[i];
      const bool cached = memory_only == nullptr && n > 1 &&
                          ReadCached(fd_, r.scratch, r.len, static_cast<off_t>(r.offset)) == static_cast<ssize_t>(r.len);
      r.result = Slice(r.scratch, cached ? r.len : 0);
      r.status = IOStatus::OK();
      if (!cached && n > 1 && memory_only == nullptr) ReadAhead(fd_, r.offset, r.len);
    }
    for (size_t i = 0; i < n; i++) {
      rocksdb::FSReadRequest& r = reads[i];
      if (r.result.size() < r.len) r.status = Read(r.offset, r.len, o, &r.result, r.scratch, dbg);
    }
    return IOStatus::OK();
  }

#ifdef POSIX_FADV_WILLNEED
  // An iterator that reads consecutive blocks doubles its prefetch size each time. Once a prefetch is
  // refused, RocksDB switches to reading many blocks at once into its own buffer, which saves most of the
  // system calls of a long scan. Merges already have such a buffer.
  IOStatus Prefetch(uint64_t offset, size_t n, const IOOptions&, IODebugContext*) override {
    if (n >= kLongWalkBytes && Merging::Current() == nullptr) return IOStatus::NotSupported();
    if (memory_only == nullptr) ReadAhead(fd_, offset, n);
    return IOStatus::OK();
  }

  // Gets and compactions share the descriptor. Disabling kernel read-ahead does not hurt compactions, which
  // have their own read-ahead buffer.
  void Hint(AccessPattern pattern) override {
    if (pattern == kRandom) posix_fadvise(fd_, 0, 0, POSIX_FADV_RANDOM);
  }
#endif

 private:
  const int fd_;
  const std::string path_;
  const off_t size_;  // file size at the time it was opened
};

class TableFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  TableFileSystem() : FileSystemWrapper(FileSystem::Default()) {}

  const char* Name() const override { return "arion.TableFiles"; }

  IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions&,
                               std::unique_ptr<rocksdb::FSRandomAccessFile>* file, IODebugContext*) override {
    if (memory_only != nullptr) return memory_only->Miss();
    int fd;
    do {
      fd = open(path.c_str(), O_RDONLY | O_CLOEXEC);
    } while (fd < 0 && errno == EINTR);
    if (fd < 0) return Failure(kOpening, path, errno);
    struct stat info;
    if (fstat(fd, &info) != 0) {
      const IOStatus failure = Failure(kOpening, path, errno);
      close(fd);
      return failure;
    }
    *file = std::make_unique<TableFile>(fd, path, info.st_size);
    return IOStatus::OK();
  }
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> TableFiles() { return std::make_shared<TableFileSystem>(); }

bool IsReadFailure(const rocksdb::Status& s) {
  if (!s.IsIOError() || s.getState() == nullptr) return false;
  const Slice text = s.getState();
  return text.starts_with(kReading) || text.starts_with(kOpening);
}

MemoryOnly::MemoryOnly(bool on) { memory_only = on ? this : nullptr; }
bool MemoryOnly::Refusing() { return memory_only != nullptr && memory_only->missed_; }
MemoryOnly::~MemoryOnly() { memory_only = nullptr; }

IOStatus MemoryOnly::Miss(const arion_fetch& fetch) {
  if (!missed_) fetch_ = fetch;
  missed_ = true;
  return IOStatus::IOError();
}

}  // namespace arion

int arion_finish_fetch(arion_fetch f, int wait) {
  const auto file = arion::OpenTables::All().Find(f.file);
  char discarded[16 << 10];
  for (uint64_t done = 0; file != nullptr && done < f.bytes;) {
    const size_t n = std::min<uint64_t>(sizeof discarded, f.bytes - done);
    const auto at = static_cast<off_t>(f.offset + done);
    const ssize_t got = wait ? pread(file->fd, discarded, n, at) : arion::ReadCached(file->fd, discarded, n, at);
    if (got <= 0) return 0;  // the subsequent lookup reports any error
    done += got;
  }
  return 1;
}
