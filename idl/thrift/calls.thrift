// The calls that Arion's Go client sends, by their names on the wire. They travel in the
// frames of docs/formats/frames.md, so a client needs a transport of its own, and no code
// of this file is committed.

namespace go calls

include "arion.thrift"
include "bulk_load.thrift"
include "command.thrift"
include "dsn.thrift"
include "layer2.thrift"
include "meta_admin.thrift"
include "partition_split.thrift"
include "replica_admin.thrift"
include "rrdb.thrift"

service replica_server {
  arion.changes_response RPC_ARION_CHANGES(1: arion.changes_request request)
  arion.consumers_response RPC_ARION_CONSUMERS(1: arion.consumers_request request)
  arion.duplicate_response RPC_ARION_DUPLICATE(1: arion.duplicate_request request)
  arion.get_response RPC_ARION_GET(1: arion.get_request request)
  arion.transact_response RPC_ARION_OUTCOME(1: arion.outcome_request request)
  arion.range_response RPC_ARION_RANGE(1: arion.range_request request)
  rrdb.scan_response RPC_ARION_SCAN(1: rrdb.get_scanner_request request)  // to the end of the shard
  dsn.blob RPC_ARION_SELECT(1: dsn.blob request)  // a page of a query; see docs/formats/select.md
  arion.transact_response RPC_ARION_TRANSACT(1: arion.transact_request request)
  arion.txn_response RPC_ARION_TXN(1: arion.txn_request request)
  arion.update_response RPC_ARION_UPDATE(1: arion.update_request request)
  arion.wipe_response RPC_ARION_WIPE(1: arion.wipe_request request)
  replica_admin.detect_hotkey_response RPC_DETECT_HOTKEY(1: replica_admin.detect_hotkey_request request)
  replica_admin.query_disk_info_response RPC_QUERY_DISK_INFO(1: replica_admin.query_disk_info_request request)
  rrdb.batch_get_response RPC_RRDB_RRDB_BATCH_GET(1: rrdb.batch_get_request request)
  rrdb.check_and_mutate_response RPC_RRDB_RRDB_CHECK_AND_MUTATE(1: rrdb.check_and_mutate_request request)
  rrdb.check_and_set_response RPC_RRDB_RRDB_CHECK_AND_SET(1: rrdb.check_and_set_request request)
  oneway void RPC_RRDB_RRDB_CLEAR_SCANNER(1: i64 context_id)
  rrdb.duplicate_response RPC_RRDB_RRDB_DUPLICATE(1: rrdb.duplicate_request request)
  rrdb.read_response RPC_RRDB_RRDB_GET(1: dsn.blob key)  // see docs/formats/record.md
  rrdb.scan_response RPC_RRDB_RRDB_GET_SCANNER(1: rrdb.get_scanner_request request)
  rrdb.incr_response RPC_RRDB_RRDB_INCR(1: rrdb.incr_request request)
  rrdb.multi_get_response RPC_RRDB_RRDB_MULTI_GET(1: rrdb.multi_get_request request)
  rrdb.update_response RPC_RRDB_RRDB_MULTI_PUT(1: rrdb.multi_put_request request)
  rrdb.multi_remove_response RPC_RRDB_RRDB_MULTI_REMOVE(1: rrdb.multi_remove_request request)
  rrdb.update_response RPC_RRDB_RRDB_PUT(1: rrdb.update_request request)
  rrdb.update_response RPC_RRDB_RRDB_REMOVE(1: dsn.blob key)  // see docs/formats/record.md
  rrdb.scan_response RPC_RRDB_RRDB_SCAN(1: rrdb.scan_request request)
  rrdb.count_response RPC_RRDB_RRDB_SORTKEY_COUNT(1: dsn.blob hash_key)  // the user's bytes
  rrdb.ttl_response RPC_RRDB_RRDB_TTL(1: dsn.blob key)  // see docs/formats/record.md
}

service meta_server {
  bulk_load.clear_bulk_load_state_response RPC_CM_CLEAR_BULK_LOAD(1: bulk_load.clear_bulk_load_state_request request)
  meta_admin.configuration_cluster_info_response RPC_CM_CLUSTER_INFO(
      1: meta_admin.configuration_cluster_info_request request)
  bulk_load.control_bulk_load_response RPC_CM_CONTROL_BULK_LOAD(1: bulk_load.control_bulk_load_request request)
  meta_admin.configuration_meta_control_response RPC_CM_CONTROL_META(
      1: meta_admin.configuration_meta_control_request request)
  partition_split.control_split_response RPC_CM_CONTROL_PARTITION_SPLIT(
      1: partition_split.control_split_request request)
  meta_admin.configuration_create_app_response RPC_CM_CREATE_APP(1: meta_admin.configuration_create_app_request request)
  meta_admin.ddd_diagnose_response RPC_CM_DDD_DIAGNOSE(1: meta_admin.ddd_diagnose_request request)
  meta_admin.configuration_drop_app_response RPC_CM_DROP_APP(1: meta_admin.configuration_drop_app_request request)
  meta_admin.configuration_get_atomic_idempotent_response RPC_CM_GET_ATOMIC_IDEMPOTENT(
      1: meta_admin.configuration_get_atomic_idempotent_request request)
  meta_admin.configuration_get_max_replica_count_response RPC_CM_GET_MAX_REPLICA_COUNT(
      1: meta_admin.configuration_get_max_replica_count_request request)
  meta_admin.configuration_list_apps_response RPC_CM_LIST_APPS(1: meta_admin.configuration_list_apps_request request)
  meta_admin.configuration_list_nodes_response RPC_CM_LIST_NODES(1: meta_admin.configuration_list_nodes_request request)
  meta_admin.configuration_balancer_response RPC_CM_PROPOSE_BALANCER(
      1: meta_admin.configuration_balancer_request request)
  meta_admin.query_app_manual_compact_response RPC_CM_QUERY_MANUAL_COMPACT_STATUS(
      1: meta_admin.query_app_manual_compact_request request)
  layer2.query_cfg_response RPC_CM_QUERY_PARTITION_CONFIG_BY_INDEX(1: layer2.query_cfg_request request)
  partition_split.query_split_response RPC_CM_QUERY_PARTITION_SPLIT(1: partition_split.query_split_request request)
  meta_admin.configuration_recall_app_response RPC_CM_RECALL_APP(1: meta_admin.configuration_recall_app_request request)
  meta_admin.configuration_rename_app_response RPC_CM_RENAME_APP(1: meta_admin.configuration_rename_app_request request)
  meta_admin.configuration_set_atomic_idempotent_response RPC_CM_SET_ATOMIC_IDEMPOTENT(
      1: meta_admin.configuration_set_atomic_idempotent_request request)
  meta_admin.configuration_set_max_replica_count_response RPC_CM_SET_MAX_REPLICA_COUNT(
      1: meta_admin.configuration_set_max_replica_count_request request)
  meta_admin.start_app_manual_compact_response RPC_CM_START_MANUAL_COMPACT(
      1: meta_admin.start_app_manual_compact_request request)
  partition_split.start_partition_split_response RPC_CM_START_PARTITION_SPLIT(
      1: partition_split.start_partition_split_request request)
  meta_admin.configuration_update_app_env_response RPC_CM_UPDATE_APP_ENV(
      1: meta_admin.configuration_update_app_env_request request)
}

service any_server {
  // No server knows this call. Its refusal shows that the connection is alive.
  void RPC_ARION_PING(1: dsn.blob empty)  // see docs/formats/frames.md
  arion.login_response RPC_ARION_LOGIN(1: arion.login_request request)
  arion.metas_response RPC_ARION_METAS(1: arion.metas_request request)
  arion.status_response RPC_ARION_STATUS(1: arion.status_request request)
  string RPC_CLI_CLI_CALL(1: command.command request)
}
