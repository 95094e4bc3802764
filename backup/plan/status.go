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
	if p.Total == 0 {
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
}

// TableSummary is a table of a Summary.
type TableSummary struct {
	Name  string
	Bytes int64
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
}

// Reach is how far archived changes go on from a backup of a table.
type Reach struct {
	UntilMS int64  // the latest moment that it can be restored to; 0 = none
	Gap     string `json:",omitempty"` // what is missing, if that is why it is no later
	Losses  []Loss `json:",omitempty"` // the oldest first
}

// Loss is a moment at which many records went at once: what people restore to just before.
type Loss struct {
	UnixMS int64
	What   string
}

// TableDropped is the What of a drop. Its time is when servers heard of it, after the last write.
const TableDropped = "table dropped"
