// The table property from which package lsm estimates how much garbage a table contains.
#ifndef ARION_ROCKS_SUMMARY_H
#define ARION_ROCKS_SUMMARY_H

#include <rocksdb/table_properties.h>

#include <memory>

namespace arion {

constexpr char kSummaryProperty[] = "arion.summary";

std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> Summaries();

}  // namespace arion

#endif
