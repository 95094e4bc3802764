package jobs

// Kind is a kind of background work. Its jobs share a priority and limits.
type Kind uint8

// The kinds. policies has their priorities and limits.
const (
	Repair    Kind = iota // sending snapshots to replicas that are new or behind
	Restore               // fetching a backup and replaying its archive
	Move                  // copying a replica to another disk
	Duplicate             // sending a shard to another cluster
	Archive               // uploading the change feed
	BulkLoad              // following a bulk load to its end
	Stage                 // converting the files of a bulk load
	Index                 // building a secondary index
	Backup                // uploading a checkpoint
	Sweep                 // applying compaction rules and wipes
	Compare               // computing the digest of a replica
	Compact               // a manual compaction
	Reclaim               // the compaction after a split
	Relieve               // a compaction that frees a full disk
	Gradual               // any of those three while the disk has no room for a copy of the replica
	Checksum              // reading a whole replica on request, as before a repair removes another one
	kinds
)

// priority orders the claims on the budget; lower values come first.
type priority uint8

const (
	redundancy   priority = iota // data has too few copies until the work is done
	requested                    // an operator or a client waits for the work
	protection                   // backups
	housekeeping                 // work that can be postponed
	priorities
)

// unlimited is the limit of a kind that has one job for each shard at most.
const unlimited = 1 << 30

// policies has the priority of each kind and how many of its jobs run at once by default.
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
}

const (
	// processorsPerStage bounds the conversions of bulk loads. Each takes a processor and a sort buffer.
	processorsPerStage = 4
	// compareRate is the bytes per second that are read for digests: a little over a terabyte a day.
	compareRate = 16 << 20
)

func (k Kind) String() string { return policies[k].name }

// continuous reports whether the jobs of a kind outlast their errors, and so are not started again by their owners.
func (k Kind) continuous() bool { return k == Duplicate || k == Archive || k == BulkLoad }
