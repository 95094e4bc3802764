// Limits the consequences of failed file operations in a database.
#ifndef ARION_ROCKS_FAILURES_H
#define ARION_ROCKS_FAILURES_H

#include <rocksdb/env.h>

#include <memory>
#include <string>

namespace arion {

// Returns the environment for the database in dir. It differs from base in two ways.
//
// First, it refuses to delete files that the manifest on disk may refer to. After a failed update of the manifest, it
// is unknown whether the next open will see the change. RocksDB assumes that it will not, and may delete the new tables
// of a merge or an ingestion, or even the current manifest.
//
// Second, it reports an exceeded quota as a full disk, which is the only such error from which RocksDB resumes.
std::unique_ptr<rocksdb::Env> NewDatabaseEnv(rocksdb::Env* base, const std::string& dir);

}  // namespace arion

#endif
