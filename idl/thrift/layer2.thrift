// Where the partitions of a table are, and what a table is.

namespace go admin

include "dsn.thrift"

// State of a table. AS_CREATE_FAILED and AS_DROP_FAILED are history.
enum app_status {
  AS_INVALID = 0,
  AS_AVAILABLE = 1,
  AS_CREATING = 2,
  AS_CREATE_FAILED = 3,
  AS_DROPPING = 4,
  AS_DROP_FAILED = 5,
  AS_DROPPED = 6,
  AS_RECALLING = 7,
}

// One partition: who holds it and who leads.
struct partition_configuration {
  1: dsn.gpid pid
  2: i64 ballot                         // at least 1 when ready: clients take less for an unfinished split
  3: i32 max_replica_count              // wanted replicas, not present ones
  4: dsn.rpc_address primary            // 0 = none
  5: list<dsn.rpc_address> secondaries
  6: list<dsn.rpc_address> last_drops   // replicas removed lately
  7: i64 last_committed_decree
  8: i32 partition_flags                // bit 0 = dropped; 0 is sent
  9: optional dsn.host_port hp_primary  // the hp fields go to peers that understand them
  10: optional list<dsn.host_port> hp_secondaries
  11: optional list<dsn.host_port> hp_last_drops
}

// RPC_CM_QUERY_PARTITION_CONFIG_BY_INDEX: clients ask for routing.
struct query_cfg_request {
  1: string app_name
  2: list<i32> partition_indices  // empty = all
  100: optional bool wants_number  // Arion's own: asks for table_number
  101: optional bool wants_shards  // Arion's own: asks for one entry per shard, and for entry_of
  102: optional bool wants_seal_key  // Arion's own: asks for seal_key
}

// One entry per wanted partition. A meta server that does not lead answers
// ERR_FORWARD_TO_OTHERS with the leader as primary of entry 0.
struct query_cfg_response {
  1: dsn.error_code err
  2: i32 app_id
  3: i32 partition_count
  4: bool is_stateful  // true when answered, false when forwarded
  5: list<partition_configuration> partitions
  100: optional i64 table_number  // Arion's own: random, and unlike app_id never that of another table
  101: optional string model      // Arion's own, sent with table_number: records, ordered or bins
  102: optional list<i32> entry_of  // Arion's own: for each partition, the index of its shard's entry in partitions
  103: optional i32 release_level   // Arion's own, sent with table_number: the level at which the cluster is finalized
  104: optional i64 now_unix_ms     // Arion's own, sent with table_number: the cluster's time
  105: optional binary seal_key     // Arion's own: encrypts the caller's page tokens; see docs/formats/queries.md
}

// A table as the tools see it.
struct app_info {
  1: app_status status = app_status.AS_INVALID
  2: string app_type                           // "pegasus"
  3: string app_name
  4: i32 app_id                                // from 1 up, never reused
  5: i32 partition_count
  6: map<string,string> envs
  7: bool is_stateful                          // true
  8: i32 max_replica_count
  9: i64 expire_second                         // unix time at which a dropped table is purged, else 0
  10: i64 create_second                        // unix time
  11: i64 drop_second                          // unix time, 0 if not dropped
  12: optional bool duplicating = false
  13: i32 init_partition_count = -1            // before the first split
  14: optional bool is_bulk_loading = false
  15: optional bool atomic_idempotent = false  // atomic writes are logged as plain puts
}
