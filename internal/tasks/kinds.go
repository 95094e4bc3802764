package tasks

import "time"

// Kind describes a type of recurring background task.
type Kind struct {
	name string
	// interval, if not 0, is the maximum time between two successes. It detects a loop that has hung.
	interval time.Duration
	// grace is how long attempts may keep failing before the task is overdue. If it is 0, the first failure
	// makes the task overdue.
	grace time.Duration
	// effect describes the consequence of an overdue task for the operator, and advice describes the remedy.
	effect, advice string
}

// nextDeadline returns the deadline for a task that has just succeeded or become idle, or the zero time if it
// has none.
func (k *Kind) nextDeadline() time.Time {
	if k.interval == 0 {
		return time.Time{}
	}
	return time.Now().Add(k.interval)
}

const (
	readLog       = "check the server's log; restart the server if the task hangs"
	checkDisk     = "check the free space, the permissions and the health of the server's disks"
	checkMetas    = "cluster metas; check the network between this server and the meta servers"
	checkLocation = "fix the reported problem with the backup location, and the server will retry automatically"
)

// Tasks that run on both meta servers and replica servers.
var (
	RaftLog = &Kind{
		name: "raft-log", interval: 5 * time.Minute, grace: time.Minute,
		effect: "raft log files are not being preallocated or freed",
		advice: checkDisk,
	}
)

// Tasks that run on meta servers.
var (
	Reconcile = &Kind{
		name: "reconcile", interval: 5 * time.Minute, grace: 5 * time.Minute,
		effect: "shards are not being repaired, split or balanced",
		advice: readLog,
	}
	MetaMembers = &Kind{
		name: "meta-members", interval: 5 * time.Minute, grace: 5 * time.Minute,
		effect: "a meta server cannot be added or removed",
		advice: "cluster metas; start the meta server that is being added",
	}
	Clock = &Kind{
		name: "clock", interval: 5 * time.Minute, grace: 5 * time.Minute,
		effect: "the server's clock is not being compared with the other servers' clocks",
		advice: checkMetas,
	}
	BackupSchedule = &Kind{
		name: "backup-schedule", interval: 5 * time.Minute, grace: time.Minute,
		effect: "scheduled backups are not starting",
		advice: "backup plans; cancel any plan that cannot be read, and create it again",
	}
	BackupLocation = &Kind{
		name: "backup-location", grace: time.Minute,
		effect: "a restore would use outdated table names and settings",
		advice: checkLocation,
	}
	Retention = &Kind{
		name:   "backup-retention",
		effect: "old backups are not being deleted",
		advice: checkLocation,
	}
	BackupCleanup = &Kind{
		name:   "backup-cleanup",
		effect: "unused files and archived changes are not being deleted",
		advice: checkLocation + "; the cleanup can only run while no backup to that location is in progress",
	}
	ArchiveCheck = &Kind{
		name: "archive-check", grace: 5 * time.Minute,
		effect: "change archives are not being checked for gaps and repaired",
		advice: checkLocation,
	}
)

// Tasks that run on replica servers.
var (
	Sync = &Kind{
		name: "sync", interval: 5 * time.Minute, grace: time.Minute,
		effect: "the server is not receiving new assignments, settings or rights",
		advice: checkMetas,
	}
	CatalogCopy = &Kind{
		name: "catalog-copy", grace: time.Minute,
		effect: "the local copy of the catalog, used to rebuild it after a loss, is out of date",
		advice: checkDisk,
	}
	Upkeep = &Kind{
		name: "upkeep", interval: 5 * time.Minute,
		effect: "change feeds are not being trimmed, and no background work is starting on shards",
		advice: readLog,
	}
	Tuning = &Kind{
		name: "storage-settings", grace: time.Minute,
		effect: "a table's storage settings have not taken effect",
		advice: checkDisk,
	}
	Archive = &Kind{
		name: "archive", grace: time.Minute,
		effect: "changes are not being archived",
		advice: checkLocation,
	}
	Duplication = &Kind{
		name: "duplication", grace: time.Minute,
		effect: "changes are not being sent to the other cluster",
		advice: "dup ls",
	}
	BulkLoad = &Kind{
		name: "bulk-load", grace: 5 * time.Minute,
		effect: "a bulk load is not making progress",
		advice: "job list",
	}
	Index = &Kind{
		name: "index", grace: 5 * time.Minute,
		effect: "an index is not being built or dropped",
		advice: checkDisk,
	}
	Recount = &Kind{
		name: "recount", grace: time.Minute,
		effect: "the record counts that Aerospike clients receive are wrong",
		advice: checkDisk,
	}
	Sweep = &Kind{
		name: "sweep", grace: 5 * time.Minute,
		effect: "compaction rules are not being applied, and cleared records still use disk space",
		advice: readLog,
	}
	Compaction = &Kind{
		name: "compaction", grace: 5 * time.Minute,
		effect: "a requested or daily compaction has not completed",
		advice: checkDisk,
	}
	Reclaim = &Kind{
		name: "reclaim", grace: 5 * time.Minute,
		effect: "the disk space of deleted data is not being reclaimed",
		advice: checkDisk,
	}
	SplitCleanup = &Kind{
		name:   "split-cleanup",
		effect: "records that a split moved to another shard still use disk space",
		advice: checkDisk + "; the server retries when it is restarted",
	}
	Comparison = &Kind{
		name:   "comparison",
		effect: "a replica that differs from the others would not be detected",
		advice: readLog,
	}
	Trash = &Kind{
		name: "trash", interval: 3 * time.Hour,
		effect: "discarded replicas still use disk space",
		advice: checkDisk,
	}
	Transactions = &Kind{
		name: "transactions", interval: 5 * time.Minute, grace: 5 * time.Minute,
		effect: "abandoned transactions keep records locked",
		advice: "cluster status; every shard of the table needs a leader",
	}
	History = &Kind{
		name: "history", interval: 5 * time.Minute,
		effect: "this server is missing from the console's charts",
		advice: readLog,
	}
)
