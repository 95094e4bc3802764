// Compaction for disks with little free space.
//
// Keys are distributed by hash, so every level 0 table overlaps all other tables, and RocksDB merges them
// with the entire next level at once. That needs space for a copy of all surviving records. This code instead
// splits one table at a time at the boundaries of the tables below it, and merges each piece downwards
// separately. It writes several times as much data, but never needs more free space than the largest table.
#include <rocksdb/metadata.h>

#include <algorithm>
#include <set>
#include <vector>

#include "db.h"

namespace {

using rocksdb::SstFileMetaData;
using rocksdb::Status;

class Piecewise {
 public:
  Piecewise(rocksdb::DB* db, uint64_t piece_bytes) : db_(db), piece_bytes_(piece_bytes) {
    db_->GetColumnFamilyMetaData(&meta_);
    for (const auto& f : Files(0)) flushed_.insert(f.name);
  }

  // Performs the next step, or returns false if there is nothing left to do. At that point, all data flushed
  // before the first step is in the last level.
  bool Step(Status* s) {
    db_->GetColumnFamilyMetaData(&meta_);
    const bool flushed = !Files(0).empty() && flushed_.count(Files(0).back().name) > 0;
    if (flushed && Files(1).empty()) {
      *s = Rewrite(Files(0).back(), 1);  // the oldest
      return true;
    }
    const int level = Below(0);
    if (level == Last()) return false;
    // Collect the level 0 tables above the last level first, so that the last level is rewritten only once.
    *s = Push(Files(level).front(), level, std::min(Below(level), flushed ? Last() - 1 : Last()));
    return true;
  }

 private:
  const std::vector<SstFileMetaData>& Files(int level) const { return meta_.levels[level].files; }

  int Last() const { return static_cast<int>(meta_.levels.size()) - 1; }

  // Returns the next lower level that has tables, or the last level if there is none.
  int Below(int level) const {
    while (++level < Last() && Files(level).empty()) continue;
    return level;
  }

  // Merges f into the level to, or first splits f if it overlaps too much data there. A table that contains
  // only a range deletion cannot be split, so each split is attempted only once.
  Status Push(const SstFileMetaData& f, int level, int to) {
    uint64_t tables = 0, bytes = 0;
    for (const auto& below : Files(to)) {
      if (below.largestkey < f.smallestkey || f.largestkey < below.smallestkey) continue;
      tables++;
      bytes += below.size;
    }
    const bool large = f.size > 2 * piece_bytes_ || (tables > 1 && bytes > 2 * piece_bytes_);
    return Rewrite(f, large && cut_.emplace(f.smallestkey, f.largestkey).second ? level : to);
  }

  // Rewrites f into the level to. RocksDB adds the tables that f overlaps, and runs the compaction on this
  // thread.
  Status Rewrite(const SstFileMetaData& f, int to) {
    std::vector<std::string> starts;
    if (to < Last()) {
      for (const auto& below : Files(Below(to))) starts.push_back(below.smallestkey);
    }
    const arion::CutsAt cuts(&starts);
    return db_->CompactFiles(arion::MergeOptions(piece_bytes_), {f.name}, to);
  }

  rocksdb::DB* const db_;
  const uint64_t piece_bytes_;
  rocksdb::ColumnFamilyMetaData meta_;
  std::set<std::string> flushed_;                      // names of the tables in level 0 at the start
  std::set<std::pair<std::string, std::string>> cut_;  // key bounds of the tables that have already been split
};

}  // namespace

arion_result arion_compact_piecewise(arion_db* d, uint64_t piece_bytes, arion_flag* cancel) {
  Piecewise compaction(d->db.get(), piece_bytes);
  Status s;
  while (compaction.Step(&s) && s.ok()) {
    if (cancel->set.load()) return Result(Status::Incomplete(Status::SubCode::kManualCompactionPaused));
  }
  return Result(s);
}
