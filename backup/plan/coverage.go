package plan

import "slices"

// Coverage describes what can be restored from the cluster's backup locations at present.
type Coverage struct {
	Tables []Held // one entry for each table and location
	Lost   []Lost `json:",omitempty"`
	// Incomplete is set if a location in use could not be examined. It may hold further backups.
	Incomplete bool `json:",omitempty"`
	// Protection has one entry for each available table.
	Protection []Protection `json:",omitempty"`
}

// Of returns the protection of a table. It is unknown if c is nil or does not list the table.
func (c *Coverage) Of(tableID int32) Protection {
	if c != nil {
		if i := slices.IndexFunc(c.Protection, func(p Protection) bool { return p.TableID == tableID }); i >= 0 {
			return c.Protection[i]
		}
	}
	return Assess(tableID, nil, "the meta leader has not reported on it, or the caller may not ask")
}

// Held is the newest backup of a table in one location whose files are all present.
type Held struct {
	TableID      int32
	Plan, Backup string
	To           string // the URL of the location
	// Archived is set if the table archives its changes to this location, and no newer backup there contains it.
	Archived bool `json:",omitempty"`
}

// Lost describes a plan whose last backup succeeded, but cannot be restored now.
type Lost struct {
	Plan, To, Why string
	// Unread is set if a request to the location has failed, so that the backup may be intact.
	Unread bool `json:",omitempty"`
}
