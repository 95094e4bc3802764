// Compaction with little free space.
//
// Keys are spread by their hash, so every table of level 0 overlaps all others, and RocksDB merges
// them with the whole next level at once. That needs room for all records that survive. Here one table
// at a time is cut into pieces at the boundaries of the tables below it, and each piece is merged
// downwards alone. That writes some times as much, but never needs more room than the largest table.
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

  // Does the next step, and reports whether there was one. Afterwards all that was flushed before
  // the first step lies in the last level.
  bool Step(Status* s) {
    db_->GetColumnFamilyMetaData(&meta_);
    const bool flushed = !Files(0).empty() && flushed_.count(Files(0).back().name) > 0;
    if (flushed && Files(1).empty()) {
      *s = Rewrite(Files(0).back(), 1);  // the oldest
      return true;
    }
    const int level = Below(0);
    if (level == Last()) return false;
    // Tables of level 0 gather above the last level, so that it is rewritten once.
    *s = Push(Files(level).front(), level, std::min(Below(level), flushed ? Last() - 1 : Last()));
    return true;
  }

 private:
  const std::vector<SstFileMetaData>& Files(int level) const { return meta_.levels[level].files; }

  int Last() const { return static_cast<int>(meta_.levels.size()) - 1; }

  // The next level that has tables, or else the last.
  int Below(int level) const {
    while (++level < Last() && Files(level).empty()) continue;
    return level;
  }

  // Merges f into level to, or first cuts it if it overlaps too much there. A table that holds nothing
  // but a range deletion cannot be cut, so that is tried once.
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

  // RocksDB adds the tables that f overlaps on its way, and does the work on this thread.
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
  std::set<std::pair<std::string, std::string>> cut_;  // bounds of the tables that were cut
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
