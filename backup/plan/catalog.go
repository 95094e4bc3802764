package plan

import (
	"maps"
	"slices"
)

// Catalog is the description of a cluster's tables and backup plans that the cluster stores in a backup
// location. A backup only contains the names and settings from the time it was taken. The catalog lets a
// restore find out how they have changed since, even if the cluster no longer exists.
type Catalog struct {
	Format  int
	Cluster string  // the cluster's name and number
	Tables  []Known // in order of first appearance
	Plans   []Plan  `json:",omitempty"` // recurring plans, without their state
}

// Known is the entry for one table in a Catalog.
type Known struct {
	Number int64
	Names  []Naming          // oldest first
	Envs   map[string]string `json:",omitempty"` // nil after the table is dropped
	// ArchivedHere is true if the table archives its changes to the location that contains this catalog.
	ArchivedHere bool `json:",omitempty"`
}

// Naming records the name that a table has from a given time onwards. An empty name means that the table was
// dropped.
type Naming struct {
	UnixMS int64
	Name   string
}

// Limits on the size of a catalog, which is rewritten in full after every change.
const (
	maxNames   = 32
	maxDropped = 1000
)

// Place holds the catalogs of the clusters that use a backup location.
type Place struct {
	// Owner is the catalog of the cluster whose backups are stored in the location. It is empty if that cluster
	// has not written a catalog.
	Owner Catalog
	// Foreign is true if the owner is not the cluster that served this request.
	Foreign bool `json:",omitempty"`
	// Guests are the catalogs of other clusters that have archived changes to the location, for example because
	// they restored a table from it.
	Guests []Catalog `json:",omitempty"`
}

// Unprotected describes a table whose archived changes cannot be restored, because there is no backup to
// replay them on.
type Unprotected struct {
	Table, Archive string
	Why            string
	// Foreign is true if the location belongs to another cluster, so that this cluster cannot write backups to
	// it.
	Foreign bool `json:",omitempty"`
	// Unmounted is true if the location is a directory that used to contain backups but no longer has its
	// marker object.
	Unmounted bool `json:",omitempty"`
	// Unread is true if the check failed, and Unscanned if the check has not finished yet. In both cases the
	// archive may be intact.
	Unread, Unscanned bool `json:",omitempty"`
}

// Name returns the table's current name, or "" if the table has been dropped.
func (k *Known) Name() string {
	if len(k.Names) == 0 {
		return ""
	}
	return k.Names[len(k.Names)-1].Name
}

// LastName returns the most recent name that the table had at or before unixMS, even if the table had been
// dropped by then. It returns "" if the table did not exist yet.
func (k *Known) LastName(unixMS int64) (name string) {
	for _, n := range k.Names {
		if n.UnixMS <= unixMS && n.Name != "" {
			name = n.Name
		}
	}
	return name
}

// DroppedBy reports whether the table was in the dropped state at time unixMS. A table that had been dropped and
// then recalled (undeleted) before that time does not count as dropped.
func (k *Known) DroppedBy(unixMS int64) (dropped bool) {
	for _, n := range k.Names {
		if n.UnixMS <= unixMS {
			dropped = n.Name == ""
		}
	}
	return dropped
}

// Table returns the table with the given number, or nil if there is none.
func (c *Catalog) Table(number int64) *Known {
	i := slices.IndexFunc(c.Tables, func(k Known) bool { return k.Number == number })
	if i < 0 {
		return nil
	}
	return &c.Tables[i]
}

// Holder returns the table that had the given name at time unixMS. If no table did, it returns the table that
// most recently had the name before that time, or nil if there is none.
func (c *Catalog) Holder(name string, unixMS int64) (holder *Known) {
	var heldUntil int64
	for i := range c.Tables {
		k := &c.Tables[i]
		for j, n := range k.Names {
			switch {
			case n.Name != name || n.UnixMS > unixMS:
			case j+1 == len(k.Names) || k.Names[j+1].UnixMS > unixMS:
				return k
			case k.Names[j+1].UnixMS >= heldUntil:
				holder, heldUntil = k, k.Names[j+1].UnixMS
			}
		}
	}
	return holder
}

// Update brings the catalog up to date, given a list of the tables that currently exist. Each entry of the list
// must have exactly one Naming: the current name, with the table's creation time. Tables that are in the catalog
// but not in the list are marked as dropped. Update reports whether the catalog changed.
func (c *Catalog) Update(present []Known, nowMS int64) (changed bool) {
	byNumber := make(map[int64]Known, len(present))
	for _, k := range present {
		byNumber[k.Number] = k
	}
	dropped := 0
	for i := range c.Tables {
		k := &c.Tables[i]
		now := byNumber[k.Number]
		delete(byNumber, k.Number)
		if now.Name() != k.Name() {
			k.Names, changed = append(k.Names[max(0, len(k.Names)+1-maxNames):], Naming{nowMS, now.Name()}), true
		}
		if !maps.Equal(k.Envs, now.Envs) || k.ArchivedHere != now.ArchivedHere {
			k.Envs, k.ArchivedHere, changed = now.Envs, now.ArchivedHere, true
		}
		if k.Name() == "" {
			dropped++
		}
	}
	c.Tables = slices.DeleteFunc(c.Tables, func(k Known) bool {
		forget := k.Name() == "" && dropped > maxDropped
		if forget {
			dropped--
		}
		return forget
	})
	for _, k := range present {
		if _, unknown := byNumber[k.Number]; unknown {
			c.Tables, changed = append(c.Tables, k), true
		}
	}
	return changed
}
