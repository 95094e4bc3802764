// RocksDB's own space limit, in SstFileManager, is based on the size of a compaction's input. It would reject
// exactly the compactions that free up a full disk, because their input is mostly deleted data. The limit
// here is based on the output instead.
#include "reserve.h"

#include <fcntl.h>
#include <rocksdb/file_system.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <thread>
#include <utility>

#include "tablefile.h"

namespace arion {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;
using rocksdb::Slice;

// The FileSystem interface is not told why a file is being created. The event listener is, on the same thread
// and immediately before, so it passes the reason through this variable.
thread_local bool compaction_creates = false;

thread_local Merging* merging = nullptr;

class Listener final : public rocksdb::EventListener {
 public:
  const char* Name() const override { return "arion.Reserve"; }

  void OnTableFileCreationStarted(const rocksdb::TableFileCreationBriefInfo& info) override {
    compaction_creates = info.reason == rocksdb::TableFileCreationReason::kCompaction;
  }

  // Clears the error of a compaction that ran out of space. Such a compaction has changed nothing, and its
  // output is deleted. If RocksDB kept the error, it would not start another compaction until there was space
  // for a copy of the input. Read failures are cleared too, because RocksDB would otherwise reject all
  // further writes even though the error may be transient.
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* s) override {
    if (reason != rocksdb::BackgroundErrorReason::kCompaction) return;
    if (s->IsNoSpace() || IsReadFailure(*s)) *s = rocksdb::Status::OK();
  }
};

// An output file of a compaction. RocksDB appends to it one megabyte at a time.
class Output final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  Output(std::unique_ptr<rocksdb::FSWritableFile> file, std::string path, Reserve& reserve)
      : FSWritableFileOwnerWrapper(std::move(file)), path_(std::move(path)), reserve_(reserve) {}

  IOStatus Append(const Slice& data, const IOOptions& o, IODebugContext* dbg) override {
    return Admit(data) ? target()->Append(data, o, dbg) : Refusal();
  }

  IOStatus Append(const Slice& data, const IOOptions& o, const rocksdb::DataVerificationInfo& info,
                  IODebugContext* dbg) override {
    return Admit(data) ? target()->Append(data, o, info, dbg) : Refusal();
  }

 private:
  // Waits for the rate limit, and reports whether data may be written. A cancelled merge fails with the same
  // error as one that is out of space, so the database keeps running.
  bool Admit(const Slice& data) const {
    if (merging == nullptr) return Fits(data);
    constexpr auto kPoll = std::chrono::milliseconds(20);
    const auto due = reserve_.pace.Book(data.size());
    for (auto now = Pace::Clock::now(); now < due && !merging->cancel->load(); now = Pace::Clock::now()) {
      std::this_thread::sleep_until(std::min(due, now + kPoll));
    }
    if (merging->cancel->load() || !Fits(data)) return false;
    merging->written += data.size();
    return true;
  }

  bool Fits(const Slice& data) const {
    struct statvfs st;
    return statvfs(path_.c_str(), &st) != 0 || uint64_t{st.f_bavail} * st.f_frsize >= reserve_.bytes.load() + data.size();
  }

  static IOStatus Refusal() {
    const bool cancelled = merging != nullptr && merging->cancel->load();
    return IOStatus::NoSpace(cancelled ? "the compaction is cancelled" : "the compaction would use the disk's reserved space");
  }

  const std::string path_;
  Reserve& reserve_;
};

class Files final : public rocksdb::FileSystemWrapper {
 public:
  explicit Files(Reserve& reserve) : FileSystemWrapper(TableFiles()), reserve_(reserve) {}

  const char* Name() const override { return "arion.Reserve"; }

  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& o,
                           std::unique_ptr<rocksdb::FSWritableFile>* file, IODebugContext* dbg) override {
    const bool compaction = std::exchange(compaction_creates, false);
    IOStatus s = target()->NewWritableFile(path, o, file, dbg);
    if (s.ok() && compaction) *file = std::make_unique<Output>(std::move(*file), path, reserve_);
    return s;
  }

  IOStatus DeleteFile(const std::string& path, const IOOptions& o, IODebugContext* dbg) override {
    const int fd = reserve_.deleted.Open(path);
    IOStatus s = target()->DeleteFile(path, o, dbg);
    if (fd >= 0) reserve_.deleted.Add(fd);
    return s;
  }

 private:
  Reserve& reserve_;
};

}  // namespace

Pace::Clock::time_point Pace::Book(size_t bytes) {
  const uint64_t rate = bytes_per_sec.load();
  if (rate == 0) return {};
  const std::lock_guard<std::mutex> lock(mu_);
  const auto due = std::max(free_, Clock::now());
  free_ = due + std::chrono::microseconds(bytes * 1'000'000 / rate);
  return due;
}

DeletedTables::~DeletedTables() {
  for (const int fd : fds_) close(fd);
}

int DeletedTables::Open(const std::string& path) {
  struct stat file;
  struct statvfs disk;
  if (!path.ends_with(".sst") || stat(path.c_str(), &file) != 0 || static_cast<uint64_t>(file.st_size) <= limits.step_bytes ||
      statvfs(path.c_str(), &disk) != 0 || uint64_t{disk.f_bavail} * disk.f_frsize < limits.least_free_bytes) {
    return -1;
  }
  const std::lock_guard<std::mutex> lock(mu_);
  return fds_.size() < limits.most_files ? open(path.c_str(), O_WRONLY | O_CLOEXEC) : -1;
}

void DeletedTables::Add(int fd) {
  const std::lock_guard<std::mutex> lock(mu_);
  fds_.push_back(fd);
}

int DeletedTables::Take() {
  const std::lock_guard<std::mutex> lock(mu_);
  if (fds_.empty()) return -1;
  const int fd = fds_.back();
  fds_.pop_back();
  return fd;
}

Merging::Merging(const std::atomic<bool>* cancel) : cancel(cancel) { merging = this; }
Merging::~Merging() { merging = nullptr; }
Merging* Merging::Current() { return merging; }

Reserve::Reserve() : env(rocksdb::NewCompositeEnv(std::make_shared<Files>(*this))), listener(std::make_shared<Listener>()) {}

}  // namespace arion
