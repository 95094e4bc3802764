// RocksDB has a read tier for the block cache, but it knows nothing of the page cache, and what it
// reports for a miss differs between its versions and calls: an error, or an empty value. So the
// refusal is made and noted here, below RocksDB.
#include "tablefile.h"

#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <string>

namespace arion {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;
using rocksdb::Slice;

thread_local bool* missed = nullptr;  // of the thread's MemoryOnly, if that is on

IOStatus Miss() {
  *missed = true;
  return IOStatus::IOError();
}

IOStatus Failure(const char* doing, const std::string& path, int error) {
  const std::string what = doing + path;
  return error == ENOENT ? IOStatus::PathNotFound(what, strerror(error)) : IOStatus::IOError(what, strerror(error));
}

// Reads as much as the page cache holds from offset on. Where the system cannot, it fails.
ssize_t ReadCached([[maybe_unused]] int fd, [[maybe_unused]] char* to, [[maybe_unused]] size_t n,
                   [[maybe_unused]] off_t offset) {
#ifdef RWF_NOWAIT
  const iovec part = {to, n};
  return preadv2(fd, &part, 1, offset, RWF_NOWAIT);
#else
  return -1;
#endif
}

class TableFile final : public rocksdb::FSRandomAccessFile {
 public:
  TableFile(int fd, std::string path) : fd_(fd), path_(std::move(path)) {}
  ~TableFile() override { close(fd_); }

  IOStatus Read(uint64_t offset, size_t n, const IOOptions&, Slice* result, char* scratch,
                IODebugContext*) const override {
    *result = Slice(scratch, 0);
    size_t done = 0;
    while (done < n) {
      const auto at = static_cast<off_t>(offset + done);
      if (missed != nullptr) {
        // Linux 5.9 and 5.10 return 0 for what is not cached, so that is no proof of the end of the file.
        const ssize_t got = *missed ? -1 : ReadCached(fd_, scratch + done, n - done, at);
        if (got <= 0) return Miss();
        done += got;
        continue;
      }
      const ssize_t got = pread(fd_, scratch + done, n - done, at);
      if (got == 0) break;
      if (got > 0) {
        done += got;
      } else if (errno != EINTR) {
        return Failure("While reading ", path_, errno);
      }
    }
    *result = Slice(scratch, done);
    return IOStatus::OK();
  }

  // The disk gets all requests before the first is waited for.
  IOStatus MultiRead(rocksdb::FSReadRequest* reads, size_t n, const IOOptions& o, IODebugContext* dbg) override {
    for (size_t i = 0; i < n; i++) {
      rocksdb::FSReadRequest& r = reads[i];
      const bool cached = missed == nullptr && n > 1 &&
                          ReadCached(fd_, r.scratch, r.len, static_cast<off_t>(r.offset)) == static_cast<ssize_t>(r.len);
      r.result = Slice(r.scratch, cached ? r.len : 0);
      r.status = IOStatus::OK();
      if (!cached && n > 1) Prefetch(r.offset, r.len, o, dbg).PermitUncheckedError();
    }
    for (size_t i = 0; i < n; i++) {
      rocksdb::FSReadRequest& r = reads[i];
      if (r.result.size() < r.len) r.status = Read(r.offset, r.len, o, &r.result, r.scratch, dbg);
    }
    return IOStatus::OK();
  }

#ifdef POSIX_FADV_WILLNEED
  IOStatus Prefetch(uint64_t offset, size_t n, const IOOptions&, IODebugContext*) override {
    if (missed == nullptr) posix_fadvise(fd_, static_cast<off_t>(offset), static_cast<off_t>(n), POSIX_FADV_WILLNEED);
    return IOStatus::OK();
  }

  // Gets share the descriptor with compactions, which have a buffer of their own to read ahead.
  void Hint(AccessPattern pattern) override {
    if (pattern == kRandom) posix_fadvise(fd_, 0, 0, POSIX_FADV_RANDOM);
  }
#endif

 private:
  const int fd_;
  const std::string path_;
};

class Files final : public rocksdb::FileSystemWrapper {
 public:
  Files() : FileSystemWrapper(FileSystem::Default()) {}

  const char* Name() const override { return "arion.TableFiles"; }

  IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions&,
                               std::unique_ptr<rocksdb::FSRandomAccessFile>* file, IODebugContext*) override {
    if (missed != nullptr) return Miss();
    int fd;
    do {
      fd = open(path.c_str(), O_RDONLY | O_CLOEXEC);
    } while (fd < 0 && errno == EINTR);
    if (fd < 0) return Failure("While opening ", path, errno);
    *file = std::make_unique<TableFile>(fd, path);
    return IOStatus::OK();
  }
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> TableFiles() { return std::make_shared<Files>(); }

MemoryOnly::MemoryOnly(bool on) { missed = on ? &missed_ : nullptr; }
bool MemoryOnly::Refusing() { return missed != nullptr && *missed; }
MemoryOnly::~MemoryOnly() { missed = nullptr; }

}  // namespace arion
