#include "failures.h"

#include <rocksdb/file_system.h>

#include <cerrno>
#include <cstring>
#include <mutex>
#include <set>
#include <utility>

namespace arion {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;
using rocksdb::Slice;

// RocksDB does not keep the errno, but ends its message with the text for it.
IOStatus QuotaAsNoSpace(const IOStatus& s) {
  const bool quota = s.IsIOError() && s.getState() != nullptr && Slice(s.getState()).ends_with(strerror(EDQUOT));
  return quota ? IOStatus::NoSpace(s.getState()) : s;
}

// Tracks whether the manifest on disk may differ from RocksDB's state in memory. That is so after a failed write or
// sync of the manifest, and from the creation of a new manifest, until CURRENT durably names a new manifest. RocksDB
// starts a new manifest with the first update after a failure.
class ManifestDoubt {
 public:
  void TableCreated(const std::string& path) {
    const std::lock_guard<std::mutex> lock(mu_);
    if (in_doubt_) unlisted_.insert(path);
  }

  void ManifestCreated(const std::string& path) {
    const std::lock_guard<std::mutex> lock(mu_);
    in_doubt_ = true;
    newest_manifest_ = path;
  }

  void ManifestWritten(bool ok) {
    const std::lock_guard<std::mutex> lock(mu_);
    in_doubt_ = in_doubt_ || !ok;
    unlisted_.clear();
  }

  void CurrentSynced() {
    const std::lock_guard<std::mutex> lock(mu_);
    in_doubt_ = false;
  }

  // Reports whether a table or manifest may be deleted. The exceptions keep repeated failures from filling the disk.
  // RocksDB deletes the newest manifest only if writing it failed, in which case CURRENT has never named it.
  bool MayDelete(const std::string& path) {
    const std::lock_guard<std::mutex> lock(mu_);
    return unlisted_.erase(path) > 0 || !in_doubt_ || path == newest_manifest_;
  }

 private:
  std::mutex mu_;
  bool in_doubt_ = false;
  std::string newest_manifest_;
  std::set<std::string> unlisted_;  // tables created while in doubt, and since the last write to a manifest
};

class WatchedFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  // doubt must be null unless the file is a manifest.
  WatchedFile(std::unique_ptr<rocksdb::FSWritableFile> file, ManifestDoubt* doubt)
      : FSWritableFileOwnerWrapper(std::move(file)), doubt_(doubt) {}

  IOStatus Append(const Slice& data, const IOOptions& o, IODebugContext* dbg) override {
    return Note(target()->Append(data, o, dbg));
  }

  IOStatus Append(const Slice& data, const IOOptions& o, const rocksdb::DataVerificationInfo& info,
                  IODebugContext* dbg) override {
    return Note(target()->Append(data, o, info, dbg));
  }

  IOStatus RangeSync(uint64_t offset, uint64_t n, const IOOptions& o, IODebugContext* dbg) override {
    return Note(target()->RangeSync(offset, n, o, dbg));
  }

  IOStatus Sync(const IOOptions& o, IODebugContext* dbg) override { return Note(target()->Sync(o, dbg)); }
  IOStatus Fsync(const IOOptions& o, IODebugContext* dbg) override { return Note(target()->Fsync(o, dbg)); }
  IOStatus Close(const IOOptions& o, IODebugContext* dbg) override { return QuotaAsNoSpace(target()->Close(o, dbg)); }

 private:
  IOStatus Note(const IOStatus& s) {
    if (doubt_ != nullptr) doubt_->ManifestWritten(s.ok());
    return QuotaAsNoSpace(s);
  }

  ManifestDoubt* const doubt_;
};

class WatchedDirectory final : public rocksdb::FSDirectoryWrapper {
 public:
  WatchedDirectory(std::unique_ptr<rocksdb::FSDirectory> dir, std::string current, ManifestDoubt& doubt)
      : FSDirectoryWrapper(std::move(dir)), current_(std::move(current)), doubt_(doubt) {}

  IOStatus FsyncWithDirOptions(const IOOptions& o, IODebugContext* dbg, const rocksdb::DirFsyncOptions& why) override {
    const IOStatus s = FSDirectoryWrapper::FsyncWithDirOptions(o, dbg, why);
    if (s.ok() && why.renamed_new_name == current_) doubt_.CurrentSynced();
    return QuotaAsNoSpace(s);
  }

 private:
  const std::string current_;  // path of the database's CURRENT file
  ManifestDoubt& doubt_;
};

// The files of checkpoints pass through this class too, but are in other directories.
class DatabaseFiles final : public rocksdb::FileSystemWrapper {
 public:
  DatabaseFiles(const std::shared_ptr<rocksdb::FileSystem>& base, const std::string& dir)
      : FileSystemWrapper(base), prefix_(dir + "/") {}

  const char* Name() const override { return "arion.DatabaseFiles"; }

  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& o,
                           std::unique_ptr<rocksdb::FSWritableFile>* file, IODebugContext* dbg) override {
    if (IsManifest(path)) doubt_.ManifestCreated(path);
    if (IsTable(path)) doubt_.TableCreated(path);
    const IOStatus s = target()->NewWritableFile(path, o, file, dbg);
    if (s.ok()) *file = std::make_unique<WatchedFile>(std::move(*file), IsManifest(path) ? &doubt_ : nullptr);
    return QuotaAsNoSpace(s);
  }

  IOStatus NewDirectory(const std::string& path, const IOOptions& o, std::unique_ptr<rocksdb::FSDirectory>* dir,
                        IODebugContext* dbg) override {
    const IOStatus s = target()->NewDirectory(path, o, dir, dbg);
    if (s.ok()) *dir = std::make_unique<WatchedDirectory>(std::move(*dir), prefix_ + "CURRENT", doubt_);
    return s;
  }

  IOStatus RenameFile(const std::string& from, const std::string& to, const IOOptions& o,
                      IODebugContext* dbg) override {
    return QuotaAsNoSpace(target()->RenameFile(from, to, o, dbg));
  }

  // RocksDB looks for obsolete files after every flush and merge, so it retries a refused deletion.
  IOStatus DeleteFile(const std::string& path, const IOOptions& o, IODebugContext* dbg) override {
    if ((IsTable(path) || IsManifest(path)) && !doubt_.MayDelete(path)) {
      return IOStatus::IOError(path, "kept until a new manifest is current");
    }
    return target()->DeleteFile(path, o, dbg);
  }

 private:
  bool IsTable(const std::string& path) const { return path.starts_with(prefix_) && path.ends_with(".sst"); }
  bool IsManifest(const std::string& path) const { return path.starts_with(prefix_ + "MANIFEST-"); }

  const std::string prefix_;
  ManifestDoubt doubt_;
};

}  // namespace

std::unique_ptr<rocksdb::Env> NewDatabaseEnv(rocksdb::Env* base, const std::string& dir) {
  return rocksdb::NewCompositeEnv(std::make_shared<DatabaseFiles>(base->GetFileSystem(), dir));
}

}  // namespace arion
