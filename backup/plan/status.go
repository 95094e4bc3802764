package plan

import "time"

// What meta servers tell of backups, as JSON.

// Progress is how far a backup is.
type Progress struct {
	Shards, Finished  int
	Done, Total, Sent int64  // bytes; the total grows until all shards have begun
	Moved             int    `json:",omitempty"` // shards that are copied in full, since another replica was copied last time
	Trouble           string `json:",omitempty"` // the last, which may be over
}

// Percent is how much of it is done; -1 before that is known.
func (p Progress) Percent() int {
	if p.Total == 0 || p.Done == p.Total && p.Finished < p.Shards { // the others may not have begun
		return -1
	}
	return int(100 * p.Done / p.Total)
}

// Status is a plan with what is under way.
type Status struct {
	Plan
	Now *Progress `json:",omitempty"`
}

// Users are those of a backup, and its roles.
type Users struct {
	Free  []string // that are not there, or were not
	Taken []string // that are there and differ: they stay as they are
}

// Summary is what people want to know of a backup.
type Summary struct {
	ID, Plan, Cluster string
	Ended             time.Time
	Tables            []TableSummary
	Bytes             int64
	Trouble           string `json:",omitempty"`
	All               bool   `json:",omitempty"` // it is known to have all tables of its time
	Users             bool   `json:",omitempty"` // it has users or roles
	Unread            bool   `json:",omitempty"` // Trouble is a failure to read it, which does not show damage
}

// TableSummary is a table of a Summary.
type TableSummary struct {
	Name   string
	Bytes  int64
	Number int64 `json:",omitempty"` // 0 in a backup of Apache Pegasus
}

// Restore is a table that is being restored.
type Restore struct {
	Table, From      string
	Replicas, Opened int
	Notes            []string `json:",omitempty"` // what the others are at, or what is wrong
	Damage           string   `json:",omitempty"` // one of the Notes: the backup is not what it was
}

// Preview is what is known of a restore before it begins.
type Preview struct {
	Reach
	NameTaken bool `json:",omitempty"`
	// Duplicated is set if the saved table was sent to other clusters. The restored one is not.
	Duplicated bool `json:",omitempty"`
	// Copy is set if the saved table stays in service beside the restored one, which then has no archive.
	Copy bool `json:",omitempty"`
	// Envs are the settings of the saved table, and SavedMS is when the last of its shards was copied.
	Envs    map[string]string `json:",omitempty"`
	SavedMS int64             `json:",omitempty"`
	// Unarchived is set if the table had no changes.archive then, and has no archive here.
	Unarchived bool `json:",omitempty"`
	// Unread is set if a request for the archive has failed, so that nothing is known of it. Gap has the error.
	Unread bool `json:",omitempty"`
	// MayTear is set if the restore cannot keep transactions whole.
	MayTear    bool        `json:",omitempty"`
	Incomplete *Incomplete `json:",omitempty"`
}

// Incomplete describes the transactions that a point-in-time restore leaves out.
type Incomplete struct {
	Unknown               bool `json:",omitempty"` // the archive is too long for a preview
	Transactions, Records int
	SinceMS               int64    // of the earliest write that is left out
	Digests               []string // of the first records, in hex
}

// Reach is how far archived changes go on from a backup of a table.
type Reach struct {
	UntilMS int64  // the latest moment that it can be restored to; 0 = none
	Gap     string `json:",omitempty"` // what is missing, if that is why it is no later
	Losses  []Loss `json:",omitempty"` // the oldest first
	// DroppedMS is when the table was dropped, or 0.
	DroppedMS int64 `json:",omitempty"`
	// Transactions says that the archive has some.
	Transactions bool `json:",omitempty"`
	// Unscanned is set if only ScannedPercent of the archive has been checked for gaps so far.
	Unscanned      bool `json:",omitempty"`
	ScannedPercent int  `json:",omitempty"`
}

// Loss is a moment at which many records went at once: what people restore to just before.
type Loss struct {
	UnixMS int64
	What   string
}

// TableDropped is the What of a drop. Its time is when servers heard of it, after the last write.
const TableDropped = "table dropped"
