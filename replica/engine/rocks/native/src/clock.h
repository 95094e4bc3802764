// The shard clock that compactions use to drop expired records.
#ifndef ARION_ROCKS_CLOCK_H
#define ARION_ROCKS_CLOCK_H

#include <rocksdb/listener.h>

#include <algorithm>
#include <cstdint>
#include <mutex>
#include <vector>

namespace arion {

// After a crash, the log entries since the last flush are replayed, each with its original timestamp. They
// must find the same records as they did the first time. Compactions may therefore use a clock value only
// after all writes before it are durable.
class Clock final : public rocksdb::EventListener {
 public:
  const char* Name() const override { return "arion.Clock"; }

  // Sets the clock. All writes up to the time sec must already be in the database.
  void Set(uint32_t sec) {
    const std::lock_guard lock(mu_);
    latest_ = sec;
    durable_ = std::min(durable_, sec);
    for (Mark& m : marks_) m.sec = std::min(m.sec, sec);
  }

  uint32_t Latest() const {
    const std::lock_guard lock(mu_);
    return latest_;
  }

  uint32_t Durable() const {
    const std::lock_guard lock(mu_);
    return durable_;
  }

  // Calls flush, which must make all earlier writes durable, and returns its status. On success, the clock
  // value from before the call becomes durable.
  template <typename Flush>
  rocksdb::Status During(Flush flush) {
    const uint64_t id = Add(kNever);
    const rocksdb::Status s = flush();
    Take([&](const Mark& m) { return m.id == id; }, s.ok());
    return s;
  }

  // No write is in progress during this callback, so the latest clock value belongs to this memtable or an
  // earlier one.
  void OnMemTableSealed(const rocksdb::MemTableInfo& info) override {
    if (info.num_entries > 0) Add(info.first_seqno);
  }

  void OnFlushCompleted(rocksdb::DB*, const rocksdb::FlushJobInfo& info) override {
    Take([&](const Mark& m) { return m.sequence <= info.largest_seqno; }, true);
  }

 private:
  // A clock value, sec, that becomes durable when the memtable containing the sequence number is flushed.
  struct Mark {
    uint64_t id, sequence;
    uint32_t sec;
  };
  static constexpr uint64_t kNever = UINT64_MAX;

  uint64_t Add(uint64_t sequence) {
    const std::lock_guard lock(mu_);
    marks_.push_back({++last_id_, sequence, latest_});
    return last_id_;
  }

  template <typename Match>
  void Take(Match match, bool durable) {
    const std::lock_guard lock(mu_);
    for (const Mark& m : marks_) {
      if (durable && match(m)) durable_ = std::max(durable_, m.sec);
    }
    std::erase_if(marks_, match);
  }

  mutable std::mutex mu_;
  uint32_t latest_ = 0, durable_ = 0;
  uint64_t last_id_ = 0;
  std::vector<Mark> marks_;  // one per memtable being flushed, and one per running call of During
};

}  // namespace arion

#endif
