package ops

import (
	"maps"
	"slices"
)

// FindingCode describes one value of Finding.Code.
type FindingCode struct {
	Code        string
	Description string // one sentence
}

// FindingCodes returns every code that Findings can report, in alphabetical order.
func FindingCodes() []FindingCode {
	var all []FindingCode
	for _, name := range slices.Sorted(maps.Keys(codeDescriptions)) {
		all = append(all, FindingCode{Code: name, Description: codeDescriptions[name]})
	}
	return all
}

// code is a declared finding code. It is a struct so that a check cannot pass an undeclared string.
type code struct{ name string }

// codeDescriptions is filled while the package is initialised, and is read-only afterwards.
var codeDescriptions = map[string]string{}

// newCode declares a code. Call it in a package-level variable, here or in the file of the check. Scripts depend on
// the name, so a released code is never renamed or given another meaning.
func newCode(name, description string) code {
	if codeDescriptions[name] != "" {
		panic("ops: the finding code " + name + " is declared twice")
	}
	codeDescriptions[name] = description
	return code{name}
}

var (
	codeAllReplicasFailed = newCode("all-replicas-failed",
		"Replicas have failed, and no other replica can take over.")
	codeArchiveIdle = newCode("archive-idle",
		"A table has an archive, but keeps no changes to put into it.")
	codeArchiveLagging = newCode("archive-lagging",
		"Changes have waited for more than a minute to be archived.")
	codeArchiveUnchecked = newCode("archive-unchecked",
		"An archive is still being checked for gaps.")
	codeArchiveUnmounted = newCode("archive-unmounted",
		"The directory with a table's backups and archive does not appear to be mounted.")
	codeArchiveUnreadable = newCode("archive-unreadable",
		"An archive cannot be read, so it is not known whether it can be restored.")
	codeArchiveWithoutBackup = newCode("archive-without-backup",
		"An archive has no base backup of this cluster, so it cannot be restored.")
	codeBackupFailed = newCode("backup-failed",
		"The last backup of a plan failed.")
	codeBackupLost = newCode("backup-lost",
		"The last backup of a plan succeeded, but its files are now missing or damaged.")
	codeBackupOverdue = newCode("backup-overdue",
		"A planned backup is overdue.")
	codeBackupRetrying = newCode("backup-retrying",
		"A running backup has had to retry after an error.")
	codeBackupTablesMissing = newCode("backup-tables-missing",
		"A backup plan names tables that no longer exist.")
	codeBackupUnreadable = newCode("backup-unreadable",
		"The location of a plan cannot be read, so it is not known whether its backups can be restored.")
	codeBalanceDisabled = newCode("balance-disabled",
		"The nodes are not balanced, and the meta level disables balancing.")
	codeBalancePending = newCode("balance-pending",
		"The nodes are not balanced yet.")
	codeCatalogUnavailable = newCode("catalog-unavailable",
		"The meta servers did not return the list of nodes and tables.")
	codeCertificateExpired = newCode("certificate-expired",
		"A server's certificate has expired.")
	codeCertificateExpiring = newCode("certificate-expiring",
		"A server's certificate expires within 30 days.")
	codeChangesTrimmed = newCode("changes-trimmed",
		"The size limit of a change feed deletes changes before their retention time.")
	codeCheckSkipped = newCode("check-skipped",
		"A check could not run, because the information for it is missing.")
	codeClientsUnauthenticated = newCode("clients-unauthenticated",
		"A secured cluster serves some clients without authentication.")
	codeClockWrong = newCode("clock-wrong",
		"A server's clock differs from the other clocks.")
	codeClusterTimeDiffers = newCode("cluster-time-differs",
		"Most clocks differ from the cluster's time.")
	codeCompactionLagging = newCode("compaction-lagging",
		"Compactions are falling behind, so writes are throttled.")
	codeCompactionNeedsSpace = newCode("compaction-needs-space",
		"Compactions do not have enough disk space to run.")
	codeCopyKept = newCode("copy-kept",
		"No replica can be the source of a repair, but a copy of a removed replica was kept.")
	codeDiskFailed = newCode("disk-failed",
		"A disk has failed or is not mounted.")
	codeDiskFilling = newCode("disk-filling",
		"A disk has little free space left.")
	codeDiskFull = newCode("disk-full",
		"A disk is full.")
	codeDiskSyncSlow = newCode("disk-sync-slow",
		"A server's disk syncs are slow.")
	codeDiskSyncUnmeasured = newCode("disk-sync-unmeasured",
		"Some servers do not report the latency of their disk syncs.")
	codeDuplicationLagging = newCode("duplication-lagging",
		"Changes have waited for more than a minute to be duplicated.")
	codeDuplicationPaused = newCode("duplication-paused",
		"A duplication is paused.")
	codeEnginesDiffer = newCode("engines-differ",
		"The nodes use different versions of RocksDB.")
	codeFileLimitLow = newCode("file-limit-low",
		"A server's limit on open files is low.")
	codeFilesRunningOut = newCode("files-running-out",
		"A server is close to its limit on open files.")
	codeFollowerLagging = newCode("follower-lagging",
		"A follower is far behind its leader.")
	codeGroupBlocked = newCode("group-blocked",
		"A consumer group is blocked by a change that its workers fail to process.")
	codeGroupLagging = newCode("group-lagging",
		"A consumer group lags by more than half of the time for which changes are kept.")
	codeGroupLostChanges = newCode("group-lost-changes",
		"A consumer group has lost changes and cannot continue.")
	codeGroupPastRetention = newCode("group-past-retention",
		"A consumer group lags by more than changes are kept.")
	codeGroupStalled = newCode("group-stalled",
		"A consumer group has workers, but is not advancing.")
	codeIndexNeedsSpace = newCode("index-needs-space",
		"An index build is waiting for disk space.")
	codeIndexUnused = newCode("index-unused",
		"An index is unused, and slows writes.")
	codeLeaderZonesEmpty = newCode("leader-zones-empty",
		"None of a table's preferred leader zones has a node.")
	codeMetaCallsSlow = newCode("meta-calls-slow",
		"A node's calls to the meta servers are slow.")
	codeMetaDown = newCode("meta-down",
		"A meta server does not respond.")
	codeMetaIdle = newCode("meta-idle",
		"A meta server is running, but does not take part in the meta group.")
	codeMetaNamesUnresolved = newCode("meta-names-unresolved",
		"This machine cannot resolve the names of the meta servers.")
	codeMetaQuorumLost = newCode("meta-quorum-lost",
		"The meta servers have lost their quorum.")
	codeNodeCPUShort = newCode("node-cpu-short",
		"A node has been short of CPU for over a minute.")
	codeNodeDead = newCode("node-dead",
		"The meta servers consider a node dead.")
	codeNodeDrained = newCode("node-drained",
		"A node is out of service, and gets no leaders or new replicas.")
	codeNodeEmpty = newCode("node-empty",
		"A node started with an empty directory, and gets no replicas yet.")
	codeNodeLoopbackName = newCode("node-loopback-name",
		"A node's host name resolves to a loopback address.")
	codeNodeNetworkSlow = newCode("node-network-slow",
		"A node's network is slow, so its leaders are being moved.")
	codeNodeRefused = newCode("node-refused",
		"A node and the meta servers do not accept each other.")
	codeNodeRequestsSlow = newCode("node-requests-slow",
		"A node's reads or writes are much slower than those of the other nodes.")
	codeNodeStatusSlow = newCode("node-status-slow",
		"A node responds slowly to status requests.")
	codeNodeUnresponsive = newCode("node-unresponsive",
		"A node counts as alive, but does not respond to status requests.")
	codeNodeWithoutCertificate = newCode("node-without-certificate",
		"A replica server is refused, because it presents no server certificate.")
	codeNodeWrongCertificate = newCode("node-wrong-certificate",
		"A node is refused, because it presents another server's certificate.")
	codeProtectionUnknown = newCode("protection-unknown",
		"It is not known what a backup location or a receiving cluster holds of a table.")
	codeQueryWasteful = newCode("query-wasteful",
		"A query examines far more records than it returns.")
	codeRedisCommandUnsupported = newCode("redis-command-unsupported",
		"Redis clients send commands that Arion does not support.")
	codeRedisScriptLimit = newCode("redis-script-limit",
		"Redis scripts are failing because they exceed a limit.")
	codeRedisTransactionLimit = newCode("redis-transaction-limit",
		"Redis transactions are being rejected because they exceed a limit.")
	codeRepairDisabled = newCode("repair-disabled",
		"The meta level disables repair.")
	codeRepairNeedsSpace = newCode("repair-needs-space",
		"A repair is waiting for disk space.")
	codeReplicaCannotCatchUp = newCode("replica-cannot-catch-up",
		"A replica cannot catch up with its leader.")
	codeReplicaCatchingUp = newCode("replica-catching-up",
		"Replicas are catching up, and do not count towards a quorum yet.")
	codeReplicaFailed = newCode("replica-failed",
		"Replicas have failed, but the other replicas of their shards are serving.")
	codeReplicasDiffer = newCode("replicas-differ",
		"Replicas of the same shard hold different records.")
	codeReplicasMissing = newCode("replicas-missing",
		"Shards have fewer replicas than their table requires.")
	codeReportsPending = newCode("reports-pending",
		"A new meta leader is still waiting for the nodes' reports.")
	codeSettingsDiffer = newCode("settings-differ",
		"Servers have different values for a setting that should be the same on all.")
	codeShardCannotCommit = newCode("shard-cannot-commit",
		"A shard has a leader, but cannot commit writes.")
	codeShardClockAhead = newCode("shard-clock-ahead",
		"A shard's clock is ahead, so records with a TTL expire early.")
	codeShardHot = newCode("shard-hot",
		"A shard receives far more requests than the other shards of its table.")
	codeShardLeaderless = newCode("shard-leaderless",
		"A shard has no leader, or its leader does not report to the meta servers.")
	codeShardsUnlocated = newCode("shards-unlocated",
		"The shards of a table cannot be located.")
	codeShardsUnsplittable = newCode("shards-unsplittable",
		"Each shard of a table holds a single partition, and cannot be split.")
	codeSplitStuck = newCode("split-stuck",
		"A split is stuck, so some records cannot be read or written.")
	codeStuckShardsUnknown = newCode("stuck-shards-unknown",
		"The meta servers did not return the list of stuck shards.")
	codeTableIDTooLarge = newCode("table-id-too-large",
		"A table's id is too large for the Python and Node clients of Pegasus.")
	codeTableOverloaded = newCode("table-overloaded",
		"A table is overloaded.")
	codeTableRenamed = newCode("table-renamed",
		"A rebuild of the catalog renamed a table, because a newer table has its name.")
	codeTableThrottled = newCode("table-throttled",
		"A table's configured throttle is rejecting requests.")
	codeTaskOverdue = newCode("task-overdue",
		"A background task of a server is overdue.")
	codeTooFewNodes = newCode("too-few-nodes",
		"There are too few nodes to survive the loss of one.")
	codeTooFewReplicas = newCode("too-few-replicas",
		"A table has too few replicas to survive the loss of a node.")
	codeTooManyShards = newCode("too-many-shards",
		"A table has many shards for its size, and every query reads all of them.")
	codeTwoMetas = newCode("two-metas",
		"There are only two meta servers, so the loss of either stops administration.")
	codeUpgradeNotFinalized = newCode("upgrade-not-finalized",
		"An upgrade is not finalized, so new features stay disabled.")
	codeVersionsDiffer = newCode("versions-differ",
		"The nodes run different versions of Arion.")
	codeWritesDisputed = newCode("writes-disputed",
		"A replica has entries that its leader lacks, so acknowledged writes may be lost.")
	codeZoneHoldsMajority = newCode("zone-holds-majority",
		"The loss of one zone would leave shards without a majority.")
	codeZoneLinkCut = newCode("zone-link-cut",
		"The network between two zones is down.")
)
