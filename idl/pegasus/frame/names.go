package frame

import "github.com/arionkv/arion/idl/pegasus/code"

// Names of calls, for everybody: test/lint refuses them as text elsewhere.
const (
	// Data calls: header table id > 0.
	RPCPut            = "RPC_RRDB_RRDB_PUT"
	RPCMultiPut       = "RPC_RRDB_RRDB_MULTI_PUT"
	RPCRemove         = "RPC_RRDB_RRDB_REMOVE"
	RPCMultiRemove    = "RPC_RRDB_RRDB_MULTI_REMOVE"
	RPCIncr           = "RPC_RRDB_RRDB_INCR"
	RPCCheckAndSet    = "RPC_RRDB_RRDB_CHECK_AND_SET"
	RPCCheckAndMutate = "RPC_RRDB_RRDB_CHECK_AND_MUTATE"
	RPCDuplicate      = "RPC_RRDB_RRDB_DUPLICATE"
	RPCGet            = "RPC_RRDB_RRDB_GET"
	RPCMultiGet       = "RPC_RRDB_RRDB_MULTI_GET"
	RPCBatchGet       = "RPC_RRDB_RRDB_BATCH_GET"
	RPCSortkeyCount   = "RPC_RRDB_RRDB_SORTKEY_COUNT"
	RPCTTL            = "RPC_RRDB_RRDB_TTL"
	RPCGetScanner     = "RPC_RRDB_RRDB_GET_SCANNER"
	RPCScan           = "RPC_RRDB_RRDB_SCAN"
	RPCClearScanner   = "RPC_RRDB_RRDB_CLEAR_SCANNER"

	// Calls to a meta server.
	RPCQueryConfig              = "RPC_CM_QUERY_PARTITION_CONFIG_BY_INDEX"
	RPCCreateApp                = "RPC_CM_CREATE_APP"
	RPCDropApp                  = "RPC_CM_DROP_APP"
	RPCRecallApp                = "RPC_CM_RECALL_APP"
	RPCRenameApp                = "RPC_CM_RENAME_APP"
	RPCListApps                 = "RPC_CM_LIST_APPS"
	RPCListNodes                = "RPC_CM_LIST_NODES"
	RPCClusterInfo              = "RPC_CM_CLUSTER_INFO"
	RPCControlMeta              = "RPC_CM_CONTROL_META"
	RPCProposeBalancer          = "RPC_CM_PROPOSE_BALANCER"
	RPCUpdateAppEnv             = "RPC_CM_UPDATE_APP_ENV"
	RPCDDDDiagnose              = "RPC_CM_DDD_DIAGNOSE"
	RPCStartRecovery            = "RPC_CM_START_RECOVERY"
	RPCStartManualCompact       = "RPC_CM_START_MANUAL_COMPACT"
	RPCQueryManualCompactStatus = "RPC_CM_QUERY_MANUAL_COMPACT_STATUS"
	RPCGetMaxReplicaCount       = "RPC_CM_GET_MAX_REPLICA_COUNT"
	RPCSetMaxReplicaCount       = "RPC_CM_SET_MAX_REPLICA_COUNT"
	RPCGetAtomicIdempotent      = "RPC_CM_GET_ATOMIC_IDEMPOTENT"
	RPCSetAtomicIdempotent      = "RPC_CM_SET_ATOMIC_IDEMPOTENT"
	RPCStartPartitionSplit      = "RPC_CM_START_PARTITION_SPLIT"
	RPCControlPartitionSplit    = "RPC_CM_CONTROL_PARTITION_SPLIT"
	RPCQueryPartitionSplit      = "RPC_CM_QUERY_PARTITION_SPLIT"
	RPCStartBackupApp           = "RPC_CM_START_BACKUP_APP"
	RPCQueryBackupStatus        = "RPC_CM_QUERY_BACKUP_STATUS"
	RPCAddBackupPolicy          = "RPC_CM_ADD_BACKUP_POLICY"
	RPCQueryBackupPolicy        = "RPC_CM_QUERY_BACKUP_POLICY"
	RPCModifyBackupPolicy       = "RPC_CM_MODIFY_BACKUP_POLICY"
	RPCStartRestore             = "RPC_CM_START_RESTORE"
	RPCQueryRestoreStatus       = "RPC_CM_QUERY_RESTORE_STATUS"
	RPCStartBulkLoad            = "RPC_CM_START_BULK_LOAD"
	RPCControlBulkLoad          = "RPC_CM_CONTROL_BULK_LOAD"
	RPCQueryBulkLoadStatus      = "RPC_CM_QUERY_BULK_LOAD_STATUS"
	RPCClearBulkLoad            = "RPC_CM_CLEAR_BULK_LOAD"
	RPCAddDuplication           = "RPC_CM_ADD_DUPLICATION"
	RPCQueryDuplication         = "RPC_CM_QUERY_DUPLICATION"
	RPCModifyDuplication        = "RPC_CM_MODIFY_DUPLICATION"
	RPCListDuplication          = "RPC_CM_LIST_DUPLICATION"

	// Calls to any node.
	RPCCLICall            = "RPC_CLI_CLI_CALL"
	RPCQueryDiskInfo      = "RPC_QUERY_DISK_INFO"
	RPCReplicaDiskMigrate = "RPC_REPLICA_DISK_MIGRATE"
	RPCDetectHotkey       = "RPC_DETECT_HOTKEY"
	RPCAddNewDisk         = "RPC_ADD_NEW_DISK"
	RPCQueryReplicaInfo   = "RPC_QUERY_REPLICA_INFO"
	RPCQueryAppInfo       = "RPC_QUERY_APP_INFO"
	RPCNegotiation        = "RPC_NEGOTIATION"

	// Calls between Arion's own servers.
	RPCArionSync         = "RPC_ARION_SYNC"
	RPCArionStopped      = "RPC_ARION_STOPPED"
	RPCArionPoke         = "RPC_ARION_POKE"
	RPCArionChangeMember = "RPC_ARION_CHANGE_MEMBER"
	RPCArionStatus       = "RPC_ARION_STATUS"
	RPCArionHoldings     = "RPC_ARION_HOLDINGS"
	RPCArionMetaList     = "RPC_ARION_META_LIST"
	RPCArionMetaLife     = "RPC_ARION_META_LIFE"
	RPCArionMetas        = "RPC_ARION_METAS"
	RPCArionClock        = "RPC_ARION_CLOCK"
	RPCArionBackup       = "RPC_ARION_BACKUP"
	RPCArionForward      = "RPC_ARION_FORWARD"

	// Reserved: servers of earlier releases made these calls to each other.
	RPCArionReadCursor  = "RPC_ARION_READ_CURSOR"
	RPCArionFindCursor  = "RPC_ARION_FIND_CURSOR"
	RPCArionKeepCursors = "RPC_ARION_KEEP_CURSORS"

	// Calls of Arion's own clients.
	RPCArionGet      = "RPC_ARION_GET"
	RPCArionScan     = "RPC_ARION_SCAN" // as RPCGetScanner, but goes on behind the partition, as far as the shard does
	RPCArionTxn      = "RPC_ARION_TXN"
	RPCArionTransact = "RPC_ARION_TRANSACT"
	RPCArionOutcome  = "RPC_ARION_OUTCOME"
	RPCArionWipe     = "RPC_ARION_WIPE"
	RPCArionChanges  = "RPC_ARION_CHANGES"
	// RPCArionSelect reads one shard's page of a query.
	RPCArionSelect = "RPC_ARION_SELECT"
	// RPCArionConsumers is about the consumer groups of a change feed.
	RPCArionConsumers = "RPC_ARION_CONSUMERS"
	RPCArionDuplicate = "RPC_ARION_DUPLICATE"
	RPCArionUpdate    = "RPC_ARION_UPDATE"
	RPCArionRange     = "RPC_ARION_RANGE"

	// RPCArionLogin proves who asks, see auth.Guard.Authorize.
	RPCArionLogin = "RPC_ARION_LOGIN"

	// RPCArionPing is a call that no server knows and every server answers.
	RPCArionPing = "RPC_ARION_PING"
)

// knownNames lets a frame's name be looked up instead of copied.
var knownNames = func() map[string]string {
	m := make(map[string]string)
	for _, name := range [...]string{
		RPCPut, RPCMultiPut, RPCRemove, RPCMultiRemove, RPCIncr, RPCCheckAndSet,
		RPCCheckAndMutate, RPCDuplicate, RPCGet, RPCMultiGet, RPCBatchGet,
		RPCSortkeyCount, RPCTTL, RPCGetScanner, RPCScan, RPCClearScanner, RPCQueryConfig,
		RPCCreateApp, RPCDropApp, RPCRecallApp, RPCRenameApp, RPCListApps, RPCListNodes,
		RPCClusterInfo, RPCControlMeta, RPCProposeBalancer, RPCUpdateAppEnv, RPCDDDDiagnose, RPCStartRecovery,
		RPCStartManualCompact, RPCQueryManualCompactStatus, RPCGetMaxReplicaCount, RPCSetMaxReplicaCount, RPCGetAtomicIdempotent, RPCSetAtomicIdempotent,
		RPCStartPartitionSplit, RPCControlPartitionSplit, RPCQueryPartitionSplit, RPCStartBackupApp, RPCQueryBackupStatus, RPCAddBackupPolicy,
		RPCQueryBackupPolicy, RPCModifyBackupPolicy, RPCStartRestore, RPCQueryRestoreStatus, RPCStartBulkLoad, RPCControlBulkLoad,
		RPCQueryBulkLoadStatus, RPCClearBulkLoad, RPCAddDuplication, RPCQueryDuplication, RPCModifyDuplication, RPCListDuplication,
		RPCCLICall, RPCQueryDiskInfo, RPCReplicaDiskMigrate, RPCDetectHotkey, RPCAddNewDisk, RPCQueryReplicaInfo,
		RPCQueryAppInfo, RPCNegotiation, RPCArionSync, RPCArionPoke, RPCArionChangeMember, RPCArionStatus, RPCArionHoldings,
		RPCArionMetaList, RPCArionMetaLife, RPCArionClock, RPCArionPing, RPCArionBackup, RPCArionGet, RPCArionScan, RPCArionTxn, RPCArionWipe, RPCArionChanges, RPCArionConsumers, RPCArionDuplicate,
		RPCArionUpdate, RPCArionRange, RPCArionLogin, RPCArionMetas, RPCArionReadCursor, RPCArionFindCursor, RPCArionKeepCursors, RPCArionForward,
		RPCArionTransact, RPCArionOutcome, RPCArionSelect, RPCArionStopped,
	} {
		m[name] = name
	}
	return m
}()

// intern gives name as a string, without a copy if it is a known one.
func intern(name []byte) string {
	if s, ok := knownNames[string(name)]; ok {
		return s
	}
	return string(name)
}

// internErr is intern for the names of errors.
func internErr(name []byte) string {
	if c, ok := code.Parse(string(name)); ok {
		return c.String()
	}
	return string(name)
}
