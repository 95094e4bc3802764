package service

import (
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
)

// Register enters all RPCs of the meta role.
//
// Each line gives the RPC's name, its timeout, whether it writes, its handler, and the constructor
// of its error reply (see method). The rights that an RPC requires are in auth.Calls.
func (s *Service) Register(mux *rpc.Mux) {
	const reads, writes = false, true
	register(s, mux, frame.RPCQueryConfig, readTimeout, reads, s.queryConfig, s.noConfig)
	register(s, mux, frame.RPCCreateApp, createTimeout, writes, s.createTable, createFailure)
	register(s, mux, frame.RPCDropApp, writeTimeout, writes, s.dropTable, dropReply)
	register(s, mux, frame.RPCRecallApp, createTimeout, writes, s.recallTable, recallReply)
	register(s, mux, frame.RPCRenameApp, writeTimeout, writes, s.renameTable, renameReply)
	register(s, mux, frame.RPCListApps, readTimeout, reads, s.listTables, listReply)
	register(s, mux, frame.RPCUpdateAppEnv, writeTimeout, writes, s.updateEnvs, envReply)
	register(s, mux, frame.RPCStartManualCompact, writeTimeout, writes, s.startCompaction, startCompactionReply)
	register(s, mux, frame.RPCQueryManualCompactStatus, readTimeout, reads, s.queryCompaction, queryCompactionReply)
	register(s, mux, frame.RPCGetMaxReplicaCount, readTimeout, reads, s.getReplicaCount, getCountReply)
	register(s, mux, frame.RPCSetMaxReplicaCount, writeTimeout, writes, s.setReplicaCount, setCountReply)
	register(s, mux, frame.RPCGetAtomicIdempotent, readTimeout, reads, s.getIdempotent, getIdempotentReply)
	register(s, mux, frame.RPCSetAtomicIdempotent, writeTimeout, writes, s.setIdempotent, setIdempotentReply)

	register(s, mux, frame.RPCListNodes, readTimeout, reads, s.listNodes, nodesReply)
	register(s, mux, frame.RPCClusterInfo, readTimeout, reads, s.clusterInfo, clusterReply)
	register(s, mux, frame.RPCControlMeta, writeTimeout, writes, s.controlMeta, levelFailure)
	register(s, mux, frame.RPCProposeBalancer, writeTimeout, writes, s.propose, proposeReply)
	register(s, mux, frame.RPCDDDDiagnose, readTimeout, reads, s.diagnose, diagnoseReply)
	register(s, mux, frame.RPCStartRecovery, readTimeout, reads, startRecovery, recoveryReply)

	register(s, mux, frame.RPCStartPartitionSplit, writeTimeout, writes, s.startSplit, startSplitReply)
	register(s, mux, frame.RPCControlPartitionSplit, writeTimeout, writes, s.controlSplit, controlSplitReply)
	register(s, mux, frame.RPCQueryPartitionSplit, readTimeout, reads, s.querySplit, querySplitReply)

	// Calls that access the backup store get the long timeout, even if they only read.
	register(s, mux, frame.RPCStartBackupApp, createTimeout, writes, s.startBackup, startBackupReply)
	register(s, mux, frame.RPCQueryBackupStatus, createTimeout, reads, s.queryBackup, queryBackupReply)
	register(s, mux, frame.RPCAddBackupPolicy, createTimeout, writes, s.addPolicy, addPolicyReply)
	register(s, mux, frame.RPCQueryBackupPolicy, createTimeout, reads, s.queryPolicies, policiesReply)
	register(s, mux, frame.RPCModifyBackupPolicy, writeTimeout, writes, s.modifyPolicy, modifyPolicyReply)
	register(s, mux, frame.RPCStartRestore, createTimeout, writes, s.startRestore, createFailure)
	register(s, mux, frame.RPCQueryRestoreStatus, readTimeout, reads, s.queryRestore, queryRestoreReply)

	register(s, mux, frame.RPCAddDuplication, writeTimeout, writes, s.addDuplication, addDuplicationReply)
	register(s, mux, frame.RPCQueryDuplication, readTimeout, reads, s.queryDuplication, queryDuplicationReply)
	register(s, mux, frame.RPCModifyDuplication, writeTimeout, writes, s.modifyDuplication, modifyDuplicationReply)
	register(s, mux, frame.RPCListDuplication, readTimeout, reads, s.listDuplications, listDuplicationsReply)

	register(s, mux, frame.RPCStartBulkLoad, writeTimeout, writes, s.startBulkLoad, startBulkLoadReply)
	register(s, mux, frame.RPCControlBulkLoad, writeTimeout, writes, s.controlBulkLoad, controlBulkLoadReply)
	register(s, mux, frame.RPCQueryBulkLoadStatus, readTimeout, reads, s.queryBulkLoad, queryBulkLoadReply)
	register(s, mux, frame.RPCClearBulkLoad, writeTimeout, writes, s.clearBulkLoad, clearBulkLoadReply)

	s.registerInternal(mux)
}

// commandTable lists the text commands that the leader carries out. The rights that they require
// are in auth.Command, and docs/operations.md tells when to use which.
func (s *Service) commandTable() []leaderCommand {
	return []leaderCommand{
		{"node.list", "", "replica servers with what they carry", s.nodeList},
		{"node.drain", "ADDR [leaders]", "move everything off a node before it goes, or with `leaders` only its leaders before it restarts", s.nodeDrain},
		{"node.resume", "ADDR", "take a drained node back into service", s.nodeResume},
		{"node.drain-status", "[ADDR]", "how far drains are", s.drainStatus},
		{"node.refused", "", "replica servers that are turned away or given nothing yet, and why", s.nodeRefused},
		{"node.replace", "ADDR", "give up the lost disk of a server that started empty, and rebuild what it held", s.nodeReplace},
		{"node.forget", "ADDR|ID", "forget a node that is gone for good and holds nothing", s.nodeForget},
		{"setting", "[NAME [VALUE|default]]", "show or change cluster settings", s.setting},
		{"repair.status", "", "shards that are not as they should be, and what is done about it", s.repairStatus},
		{"catalog.merge", "[ADDR...] [yes]", "take what replica servers know into the catalog, which has lost it; without an address those that are refused", s.mergeAsked},
		{"shard.recover", "all|TABLE|TABLE.SHARD [yes]", "form shards anew that lost their majority for good, from the best replica left; may lose writes", s.recover},
		{"partition.recover", "all|TABLE|TABLE.PARTITION [yes]", "deprecated: shard.recover for the shard that stores the partition", s.recoverPartition},
		{"event.list", "", "the cluster's timeline as JSON, newest first", listEvents},
		{"upgrade.status", "", "version and release level of every server", s.upgradeStatus},
		{"upgrade.finalize", "", "raise the release level to what all servers know; none can go back afterwards", s.finalizeUpgrade},
		{hidesContentsCommand, "", "whether the setting hide_contents is on", s.hidesContents},
		{"balance.plan", "", "what level lively would move, without moving it", s.balancePlan},

		{"meta.list", "", "meta servers, and which one leads", s.metaList},
		{"meta.live_percentage", "", "share of known replica servers that are alive", s.livePercentage},
		{"meta.add", "ADDR", "make a place for a new meta server; start it with meta.join then", s.metaAdd},
		{"meta.remove", "ADDR|REPLICA-ID", "take a meta server out of the group, alive or dead", s.metaRemove},

		{"shard.list", "[TABLE]", "what is stored together: slots, size, leader and replicas of each shard, dropped tables included", s.shardList},
		{"shard.split", "TABLE.SHARD [SLOT|cancel]", "give the upper half of a shard, or its slots from one on, to a new shard", s.shardSplit},

		{"clock.list", "", "how far the clock of each server is ahead of the cluster's time", s.clockList},
		{"clock.follow", "", "all clocks have leapt and are right: the cluster's time follows them at once", s.clockFollow},

		{"access.show", "", "users, roles and grants, as JSON", s.showAccess},
		{"access.change", "CHANGE", "change users, roles or grants; the shell writes the change", s.changeAccess},

		{"udf.put", "FILE SOURCE", "store a Lua module, or remove it by an empty source; replica servers call it", s.putModule},

		{"backup.create", "NAME URL every=SECONDS|- keep=N|- [TABLE...]", "make a backup of tables, or of all, once or again and again", s.createBackup},
		{"backup.plans", "", "backups that are made, as JSON", s.backupPlans},
		{"backup.cancel", "NAME", "end a plan of backups, with the one under way; what is made stays", s.cancelBackup},
		{"backup.list", "URL", "backups that lie in a place, as JSON", s.listBackups},
		{"backup.place", "URL", "what a place for backups records of the tables and plans since, as JSON", s.describePlace},
		{"backup.unprotected", "", "tables whose archives have no backup to go on from, as JSON", s.unprotected},
		{"backup.restore", "URL BACKUP TABLE NEW_NAME until=MS|- replicas=N|-", "make a table that begins with one of a backup, and goes on with the changes up to a moment", s.restoreTable},
		{"backup.check", "URL BACKUP TABLE NEW_NAME until=MS|- replicas=N|-", "fail as backup.restore would, or tell as JSON how far the changes of the table are archived", s.checkRestore},
		{"backup.users", "URL BACKUP look|add", "users and roles of a backup of all tables, as JSON; add makes those whose names are free", s.restoreUsers},
		{"backup.restores", "", "tables that are being restored, as JSON", s.restores},
		{"backup.abandon", "TABLE", "give up a table that is being restored", s.abandonRestore},

		{"bulk_load.start", "TABLE JSON", "load the files of pegasus-spark; the object has url and data_version", s.startLoadCommand},
		{"bulk_load.list", "", "the last bulk load of each table, as JSON", s.listLoads},
	}
}
