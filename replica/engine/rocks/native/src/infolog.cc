// A database's info log, which is the file LOG in its directory.
//
// RocksDB's own logger aborts the process on a full disk if assertions are enabled, as in Debian's library,
// because it appends to a file after a failed append. This logger drops the lines that it cannot write.
#include <fcntl.h>
#include <rocksdb/env.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/types.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstdarg>
#include <cstdio>
#include <mutex>

#include "db.h"

namespace {

constexpr off_t kMaxBytes = 4 << 20;  // maximum size of LOG; with LOG.old, each database uses up to twice this
constexpr size_t kMaxLine = 4096;

class InfoLog final : public rocksdb::Logger {
 public:
  explicit InfoLog(const std::string& dir) : Logger(rocksdb::WARN_LEVEL), path_(dir + "/LOG") {}
  ~InfoLog() override { Shut(); }

  // Logs only the first header line after opening, which contains RocksDB's version. The 300 lines that
  // follow repeat the contents of the OPTIONS file.
  void LogHeader(const char* format, va_list ap) override {
    if (!greeted_.exchange(true)) Logv(format, ap);
  }

  using rocksdb::Logger::Logv;
  void Logv(const char* format, va_list ap) override {
    char line[kMaxLine];
    size_t n = Stamp(line);
    const size_t room = sizeof line - n - 1;
    const int text = vsnprintf(line + n, room, format, ap);
    if (text < 0) return;
    n += std::min(static_cast<size_t>(text), room - 1);
    if (line[n - 1] != '\n') line[n++] = '\n';
    std::lock_guard<std::mutex> lock(mu_);
    if (!Ready()) return;
    const ssize_t wrote = write(fd_, line, n);
    if (wrote > 0) size_ += wrote;
  }

 private:
  static size_t Stamp(char* line) {
    timeval now;
    gettimeofday(&now, nullptr);
    tm t;
    localtime_r(&now.tv_sec, &t);
    return static_cast<size_t>(snprintf(line, 64, "%04d/%02d/%02d-%02d:%02d:%02d.%06d ", t.tm_year + 1900, t.tm_mon + 1,
                                        t.tm_mday, t.tm_hour, t.tm_min, t.tm_sec, static_cast<int>(now.tv_usec)));
  }

  // Opens the file on first use, and rotates it when it reaches kMaxBytes.
  bool Ready() {
    if (!Open()) return false;
    if (size_ < kMaxBytes) return true;
    Shut();
    return rename(path_.c_str(), (path_ + ".old").c_str()) == 0 && Open();
  }

  bool Open() {
    if (fd_ >= 0) return true;
    fd_ = open(path_.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
    struct stat s;
    size_ = fd_ >= 0 && fstat(fd_, &s) == 0 ? s.st_size : 0;
    return fd_ >= 0;
  }

  void Shut() {
    if (fd_ >= 0) close(fd_);
    fd_ = -1;
  }

  const std::string path_;
  std::atomic<bool> greeted_{false};
  std::mutex mu_;
  int fd_ = -1;
  off_t size_ = 0;
};

}  // namespace

std::shared_ptr<rocksdb::Logger> NewInfoLog(const std::string& dir) { return std::make_shared<InfoLog>(dir); }
