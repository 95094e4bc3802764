package cli

import (
	"strings"

	"github.com/arionkv/arion/auth/needs"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

// callOf maps the operation names that appear in client errors to an RPC that requires the same rights.
// Pegasus's protocol reports a denial only as an error code, so the shell has to look up which right was
// missing.
var callOf = map[string]string{
	"get": frame.RPCGet, "exist": frame.RPCTTL, "ttl": frame.RPCTTL, "get-record": frame.RPCArionGet, "sort-key-count": frame.RPCSortkeyCount,
	"multi-get": frame.RPCMultiGet, "multi-get-range": frame.RPCMultiGet, "get-sort-keys": frame.RPCMultiGet, "batch-get": frame.RPCBatchGet,
	"scan": frame.RPCScan, "query": frame.RPCArionSelect, "range": frame.RPCArionRange, "changes": frame.RPCArionChanges, "group": frame.RPCArionConsumers, "change-group": frame.RPCUpdateAppEnv,
	"set": frame.RPCPut, "del": frame.RPCRemove, "multi-set": frame.RPCMultiPut, "multi-del": frame.RPCMultiRemove,
	"wipe": frame.RPCArionWipe, "duplicate": frame.RPCArionDuplicate,
	"update": frame.RPCArionUpdate, "update-where": frame.RPCArionTxn,
	"delete-where": frame.RPCArionTxn, "batch-del-if": frame.RPCArionTxn,
	"incr": frame.RPCIncr, "txn": frame.RPCArionTxn, "del-range": frame.RPCArionTxn,
	"check-and-set": frame.RPCCheckAndSet, "compare-exchange": frame.RPCCheckAndSet, "check-and-mutate": frame.RPCCheckAndMutate,
	"transaction": frame.RPCArionTransact, "read-transaction": frame.RPCArionGet, "transaction-outcome": frame.RPCArionOutcome,

	"create-table": frame.RPCCreateApp, "drop-table": frame.RPCDropApp, "recall-table": frame.RPCRecallApp, "rename-table": frame.RPCRenameApp,
	"list-tables": frame.RPCListApps, "set-envs": frame.RPCUpdateAppEnv, "del-envs": frame.RPCUpdateAppEnv, "clear-envs": frame.RPCUpdateAppEnv,
	"get-replica-count": frame.RPCGetMaxReplicaCount, "set-replica-count": frame.RPCSetMaxReplicaCount,
	"get-atomic-idempotent": frame.RPCGetAtomicIdempotent, "set-atomic-idempotent": frame.RPCSetAtomicIdempotent,
	"start-compaction": frame.RPCStartManualCompact, "query-compaction": frame.RPCQueryManualCompactStatus,
	"double-partitions": frame.RPCStartPartitionSplit,

	"list-nodes": frame.RPCListNodes, "cluster-info": frame.RPCClusterInfo, "diagnose": frame.RPCDDDDiagnose,
	"get-level": frame.RPCControlMeta, "set-level": frame.RPCControlMeta, "propose": frame.RPCProposeBalancer,
	"control-bulk-load": frame.RPCControlBulkLoad, "clear-bulk-load": frame.RPCClearBulkLoad,
	"query-disks": frame.RPCQueryDiskInfo, "detect-hotkey": frame.RPCDetectHotkey, "status": frame.RPCArionStatus,
}

// missingRight returns a message that names the rights which the denied operation op requires. table is empty
// if the table is unknown.
func missingRight(op, table string) string {
	need, where := needs.Calls[callOf[op]], strings.TrimSpace("the table "+table)
	if need.Scope == needs.OnCluster || need.Scope == needs.OnServer {
		where = "the cluster"
	}
	switch rights := strings.Split(need.Want.String(), ","); {
	case need.Want == 0:
		return "you lack a right that this command needs"
	case op == "update": // updates either an ordered table's records or the fields of a record
		return "this command needs the write right on " + where + ", and updating fields also needs the read right"
	case len(rights) == 1:
		return "you lack the right " + rights[0] + " on " + where
	default:
		return "this needs the rights " + strings.Join(rights, " and ") + " on " + where + ", and you lack at least one"
	}
}
