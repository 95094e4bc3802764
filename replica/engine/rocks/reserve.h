// Keeps compactions from filling the disk.
#ifndef ARION_ROCKS_RESERVE_H
#define ARION_ROCKS_RESERVE_H

#include <rocksdb/env.h>
#include <rocksdb/listener.h>

#include <atomic>
#include <memory>

namespace arion {

// Makes the writes of compactions fail as on a full disk once they would leave less than bytes free.
// Flushes may use the reserve. A database needs both env and listener.
struct Reserve {
  Reserve();

  std::atomic<uint64_t> bytes{0};
  const std::unique_ptr<rocksdb::Env> env;
  const std::shared_ptr<rocksdb::EventListener> listener;
};

}  // namespace arion

#endif
