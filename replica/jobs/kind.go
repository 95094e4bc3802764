package jobs

// Kind is a kind of background work. Its jobs share a priority and limits.
type Kind uint8

// The job kinds. Their priorities and limits are in policies.
const (
	Repair    Kind = iota // sending snapshots to new or lagging replicas
	Restore               // fetching a backup and replaying its archive
	Move                  // copying a replica to another disk
	Duplicate             // sending a shard to another cluster
	Archive               // uploading the change feed
	BulkLoad              // tracking a bulk load until it completes
	Stage                 // converting the files of a bulk load
	Index                 // building a secondary index
	Backup                // uploading a checkpoint
	Sweep                 // applying compaction rules and wipes
	Compare               // computing the digest of a replica
	Compact               // a manual compaction
	Reclaim               // the compaction after a split
	Relieve               // a compaction that frees a full disk
	Gradual               // a Compact, Reclaim or Relieve job while the disk has no room for a copy of the replica
	Checksum              // reading a whole replica on request, for example before a repair removes another replica
	Recount               // counting the records of each set in a table of model bins
	kinds
)

// A priority determines which jobs get the budget first. Lower values take precedence.
type priority uint8

const (
	redundancy   priority = iota // data is under-replicated until the work is done
	requested                    // an operator or a client is waiting for the work
	protection                   // backups
	housekeeping                 // work that can be postponed
	priorities
)

// unlimited is the concurrency limit for kinds that have at most one job per shard or table anyway.
const unlimited = 1 << 30

// policies lists the name, priority and default concurrency limit of each job kind.
var policies = [kinds]struct {
	name     string
	priority priority
	limit    int
}{
	Repair:    {"repair", redundancy, unlimited},
	Restore:   {"restore", requested, 2},
	Move:      {"move", requested, 1},
	Duplicate: {"duplicate", requested, unlimited},
	Archive:   {"archive", protection, unlimited},
	BulkLoad:  {"bulk_load", requested, unlimited},
	Stage:     {"stage", requested, 1}, // see processorsPerStage
	Index:     {"index", requested, unlimited},
	Backup:    {"backup", protection, 2}, // enough to keep a disk or a link busy
	Sweep:     {"sweep", housekeeping, 1},
	Compare:   {"compare", housekeeping, unlimited},
	Compact:   {"compact", housekeeping, 2}, // RocksDB's default number of compaction threads
	Reclaim:   {"reclaim", housekeeping, 1},
	Relieve:   {"relieve", housekeeping, 1},
	Gradual:   {"gradual_compact", housekeeping, 1},
	Checksum:  {"checksum", redundancy, unlimited},
	Recount:   {"recount", requested, unlimited},
}

const (
	// processorsPerStage is the number of CPUs per concurrent bulk load conversion. Each conversion uses a CPU
	// and a sort buffer.
	processorsPerStage = 4
	// compareRate is the rate, in bytes per second, at which replicas are read to compute digests. It is a
	// little over a terabyte per day.
	compareRate = 16 << 20
)

func (k Kind) String() string { return policies[k].name }

// continuous reports whether jobs of this kind keep running after errors. Their owners therefore never
// restart them.
func (k Kind) continuous() bool { return k == Duplicate || k == Archive || k == BulkLoad }
