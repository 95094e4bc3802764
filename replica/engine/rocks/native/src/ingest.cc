// Writing table files outside a database, and ingesting them atomically.
#include <rocksdb/sst_file_writer.h>
#include <rocksdb/table.h>
#include <rocksdb/write_batch.h>

#include <vector>

#include "db.h"
#include "summary.h"

using rocksdb::Slice;
using rocksdb::Status;

static rocksdb::Options TableOptions() {
  rocksdb::BlockBasedTableOptions t = arion::TableFormat();
  t.no_block_cache = true;
  rocksdb::Options o;
  o.table_factory.reset(rocksdb::NewBlockBasedTableFactory(t));
  o.prefix_extractor = arion::HashKeyPrefix();
  o.table_properties_collector_factories = {arion::Summaries()};
  o.compression = rocksdb::kLZ4Compression;
  o.bytes_per_sync = 1 << 20;  // a single burst of writeback at the end would delay the raft log's syncs
  return o;
}

struct arion_table final : rocksdb::WriteBatch::Handler {
  const rocksdb::Options options = TableOptions();
  rocksdb::SstFileWriter writer{rocksdb::EnvOptions(options), options, nullptr, /*invalidate_page_cache=*/false};

  Status PutCF(uint32_t, const Slice& key, const Slice& value) override { return writer.Put(key, value); }
  Status DeleteCF(uint32_t, const Slice&) override { return Status::InvalidArgument("a table file accepts only puts"); }
};

arion_result arion_table_new(const char* path, size_t len, arion_table** out) {
  auto t = std::make_unique<arion_table>();
  const Status s = t->writer.Open(std::string(path, len));
  if (s.ok()) *out = t.release();
  return Result(s);
}

arion_result arion_table_append(arion_table* t, const char* repr, size_t len) {
  return Result(rocksdb::WriteBatch(std::string(repr, len)).Iterate(t));
}

arion_result arion_table_finish(arion_table* t) { return Result(t->writer.Finish()); }

void arion_table_free(arion_table* t) { delete t; }

arion_result arion_ingest(arion_db* d, const char* paths, size_t len) {
  // After a background error, RocksDB would number the files from 0 and then abort.
  if (d->errors->EverFailed()) return Result(Status::Aborted("the database must be reopened after a disk error"));
  std::vector<std::string> files;
  for (const char* p = paths; p < paths + len; p += files.back().size() + 1) files.emplace_back(p);
  rocksdb::IngestExternalFileOptions o;
  o.move_files = true;
  o.write_global_seqno = false;  // leave the files unmodified, so that ingestion can be retried after a crash
  return Result(d->db->IngestExternalFile(files, o));
}
