// Lists a database's tables for package lsm, and runs the merge jobs that it plans.
#include <pthread.h>
#include <rocksdb/metadata.h>
#include <sys/resource.h>

#include <cinttypes>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <functional>
#include <vector>

#include "db.h"
#include "encode.h"
#include "reserve.h"
#include "summary.h"

using rocksdb::Status;

static arion_result Hand(const arion::Encoder& e, char** out) {
  *out = static_cast<char*>(malloc(e.out.size() + 1));
  memcpy(*out, e.out.data(), e.out.size());
  return Ok(e.out.size());
}

// The list must include the table of every memtable that has been removed from Unflushed.
// GetColumnFamilyMetaData cannot guarantee that: it reads the super version, which RocksDB replaces only some
// time after marking a memtable as flushed.
arion_result arion_list_tables(arion_db* d, char** out) {
  std::vector<rocksdb::LiveFileMetaData> files;
  d->db->GetLiveFilesMetaData(&files);
  arion::Encoder e;
  for (const auto& f : files) {
    for (const uint64_t n : {f.file_number, static_cast<uint64_t>(f.level), uint64_t{f.size}}) e.Number(n);
    e.Text(f.smallestkey);
    e.Text(f.largestkey);
  }
  return Hand(e, out);
}

arion_result arion_table_properties(arion_db* d, uint64_t least_number, char** out) {
  rocksdb::TablePropertiesCollection all;
  if (const Status s = d->db->GetPropertiesOfAllTables(&all); !s.ok()) return Result(s);
  arion::Encoder e;
  for (const auto& [path, p] : all) {
    const uint64_t number = strtoull(path.c_str() + path.rfind('/') + 1, nullptr, 10);
    if (number < least_number) continue;
    for (const uint64_t n : {number, p->num_entries - p->num_deletions, p->file_creation_time}) e.Number(n);
    const auto summary = p->user_collected_properties.find(arion::kSummaryProperty);
    e.Text(summary == p->user_collected_properties.end() ? rocksdb::Slice() : summary->second);
  }
  return Hand(e, out);
}

// Runs work with its nice value increased by niceness, and waits for it. This needs a new thread, because an
// unprivileged thread cannot restore its priority. Only Linux has per-thread nice values.
static void RunNicer([[maybe_unused]] int niceness, const std::function<void()>& work) {
#ifdef __linux__
  std::function<void()> nicer = [&] {
    setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + niceness);
    work();
  };
  const auto run = [](void* f) -> void* {
    (*static_cast<std::function<void()>*>(f))();
    return nullptr;
  };
  if (pthread_t thread; niceness > 0 && pthread_create(&thread, nullptr, run, &nicer) == 0) {
    pthread_join(thread, nullptr);
    return;
  }
#endif
  work();
}

// Disables compression for a merge. The option is deprecated; with a RocksDB that lacks it, the merge is
// merely slower.
static void SkipCompression(auto& options) {
  if constexpr (requires { options.compression; }) options.compression = rocksdb::kNoCompression;
}

arion_result arion_merge(arion_db* d, const uint64_t* numbers, size_t n, int level, const char* cuts,
                         const uint32_t* cut_lens, size_t n_cuts, uint64_t table_bytes, int compress, int niceness,
                         arion_flag* cancel) {
  std::vector<std::string> names, keys;
  for (size_t i = 0; i < n; i++) {
    char name[32];
    snprintf(name, sizeof name, "/%06" PRIu64 ".sst", numbers[i]);
    names.emplace_back(name);
  }
  for (size_t i = 0; i < n_cuts; cuts += cut_lens[i], i++) keys.push_back(View(cuts, cut_lens[i]).ToString());
  rocksdb::CompactionOptions options = arion::MergeOptions(table_bytes);
  if (!compress) SkipCompression(options);
  Status s;
  uint64_t written = 0;
  RunNicer(niceness, [&] {
    const arion::CutsAt cut(&keys);
    arion::Merging merging(&cancel->set);
    s = d->db->CompactFiles(options, names, level);
    written = merging.written;
  });
  if (!s.ok() && cancel->set.load()) return Result(Status::Incomplete(Status::SubCode::kManualCompactionPaused));
  return Result(s, written);
}
