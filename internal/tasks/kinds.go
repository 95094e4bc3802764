package tasks

import "time"

// Kind is a kind of recurring work. docs/reference/background.md lists them for operators.
type Kind struct {
	name string
	// interval, unless it is 0, is the longest time between two successes. It reveals a loop that hangs.
	interval time.Duration
	// grace is how long attempts may keep failing. Without it, the first failure makes a task overdue.
	grace time.Duration
	// effect and advice tell an operator what an overdue task means, and what to do.
	effect, advice string
}

// nextDeadline returns the deadline of a task that has nothing left to do now.
func (k *Kind) nextDeadline() time.Time {
	if k.interval == 0 {
		return time.Time{}
	}
	return time.Now().Add(k.interval)
}

const (
	readLog       = "look at the server's log; restart the server if the task hangs"
	checkDisk     = "check the free space, the permissions and the health of the server's disks"
	checkMetas    = "cluster metas; check the network between this server and the meta servers"
	checkLocation = "correct what the error names in the backup location, and the server tries again by itself"
)

// The tasks of both kinds of server.
var (
	RaftLog = &Kind{
		name: "raft-log", interval: 5 * time.Minute, grace: time.Minute,
		effect: "the files of the raft log are not prepared or freed",
		advice: checkDisk,
	}
)

// The tasks of meta servers.
var (
	Reconcile = &Kind{
		name: "reconcile", interval: 5 * time.Minute, grace: 5 * time.Minute,
		effect: "shards are not repaired, split or balanced",
		advice: readLog,
	}
	MetaMembers = &Kind{
		name: "meta-members", interval: 5 * time.Minute, grace: 5 * time.Minute,
		effect: "a meta server is not added or removed",
		advice: "cluster metas; start the server that is to join",
	}
	Clock = &Kind{
		name: "clock", interval: 5 * time.Minute, grace: 5 * time.Minute,
		effect: "the server's clock is not compared with the others",
		advice: checkMetas,
	}
	BackupSchedule = &Kind{
		name: "backup-schedule", interval: 5 * time.Minute, grace: time.Minute,
		effect: "planned backups do not begin",
		advice: "backup plans; cancel a plan that cannot be read, and create it again",
	}
	BackupLocation = &Kind{
		name: "backup-location", grace: time.Minute,
		effect: "a restore would not know the latest names and settings of tables",
		advice: checkLocation,
	}
	Retention = &Kind{
		name:   "backup-retention",
		effect: "old backups are not deleted",
		advice: checkLocation,
	}
	BackupCleanup = &Kind{
		name:   "backup-cleanup",
		effect: "unused files and archived changes are not deleted",
		advice: checkLocation + "; the cleanup also needs a moment in which no backup to that location runs",
	}
	ArchiveCheck = &Kind{
		name: "archive-check", grace: 5 * time.Minute,
		effect: "a gap in an archive would not be healed",
		advice: checkLocation,
	}
)

// The tasks of replica servers.
var (
	Sync = &Kind{
		name: "sync", interval: 5 * time.Minute, grace: time.Minute,
		effect: "the server gets no new assignments, settings or rights",
		advice: checkMetas,
	}
	CatalogCopy = &Kind{
		name: "catalog-copy", grace: time.Minute,
		effect: "the copy from which the catalog could be rebuilt is out of date",
		advice: checkDisk,
	}
	Upkeep = &Kind{
		name: "upkeep", interval: 5 * time.Minute,
		effect: "feeds are not trimmed, and no background work on shards begins",
		advice: readLog,
	}
	Tuning = &Kind{
		name: "storage-settings", grace: time.Minute,
		effect: "the storage settings of a table are not in force",
		advice: checkDisk,
	}
	Archive = &Kind{
		name: "archive", grace: time.Minute,
		effect: "changes are not archived",
		advice: checkLocation,
	}
	Duplication = &Kind{
		name: "duplication", grace: time.Minute,
		effect: "changes are not sent to the other cluster",
		advice: "dup ls",
	}
	BulkLoad = &Kind{
		name: "bulk-load", grace: 5 * time.Minute,
		effect: "a bulk load does not advance",
		advice: "job list",
	}
	Index = &Kind{
		name: "index", grace: 5 * time.Minute,
		effect: "an index is not built or dropped",
		advice: checkDisk,
	}
	Sweep = &Kind{
		name: "sweep", grace: 5 * time.Minute,
		effect: "compaction rules are not applied, and cleared records keep their space",
		advice: readLog,
	}
	Compaction = &Kind{
		name: "compaction", grace: 5 * time.Minute,
		effect: "a requested or daily compaction is not done",
		advice: checkDisk,
	}
	Reclaim = &Kind{
		name: "reclaim", grace: 5 * time.Minute,
		effect: "the space of deleted data does not come back",
		advice: checkDisk,
	}
	SplitCleanup = &Kind{
		name:   "split-cleanup",
		effect: "records that moved in a split keep their space",
		advice: checkDisk + "; the server tries again when it is restarted",
	}
	Comparison = &Kind{
		name:   "comparison",
		effect: "a replica that differs from the others would not be found",
		advice: readLog,
	}
	Trash = &Kind{
		name: "trash", interval: 3 * time.Hour,
		effect: "discarded replicas keep their space",
		advice: checkDisk,
	}
	Transactions = &Kind{
		name: "transactions", interval: 5 * time.Minute, grace: 5 * time.Minute,
		effect: "abandoned transactions keep records locked",
		advice: "cluster status; every shard of the table needs a leader",
	}
	History = &Kind{
		name: "history", interval: 5 * time.Minute,
		effect: "the console's charts lack this server",
		advice: readLog,
	}
)
