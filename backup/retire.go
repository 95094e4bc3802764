package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/arionkv/arion/backup/store"
)

// Retire deletes the manifests of a plan's old backups, except for those named in used. A backup is deleted only if
// keep newer backups of the plan have an intact copy of each of its tables; live has the numbers of the cluster's
// tables, including those that can be recalled, and key is that of the store.
// Retire refuses a keep below 1. It may run beside backups, since it leaves the files to Collect. A manifest that
// cannot be read is neither counted nor deleted, and its error is returned at the end.
//
// Extra backups do not count, or replacing a table by mistake could push out its last backup. The
// newest keep of them stay too, unless they are older than all the others that stay.
func Retire(
	ctx context.Context, s store.Store, key []byte, plan string, keep int, used []string, live map[int64]bool,
) error {
	if keep < 1 || plan == "" {
		return fmt.Errorf("keeping %d backups of plan %q would delete them all", keep, plan)
	}
	all, err := readAllManifests(ctx, s)
	files, listErr := TakeInventory(ctx, s, key) // after the manifests, whose files are written first
	if listErr != nil {
		return listErr
	}
	var old []string
	regular, extra := newTally(files, live), newTally(files, live)
	for _, m := range slices.Backward(all) {
		switch {
		case m.Plan != plan:
		case regular.replacing(m) < keep && !m.Extra:
			regular.add(m)
		case regular.replacing(m) < keep && extra.replacing(m) < keep:
			extra.add(m)
		case !slices.Contains(used, m.ID):
			old = append(old, m.ID)
		}
	}
	for _, id := range slices.Backward(old) {
		err = cmp.Or(err, s.Remove(ctx, manifestName(id)))
	}
	return err
}

// A tally counts backups by what they contain.
type tally struct {
	files        *Inventory
	live         map[int64]bool
	byNumber     map[int64]int
	byName       map[string]int
	total, ofAll int
}

func newTally(files *Inventory, live map[int64]bool) *tally {
	return &tally{files: files, live: live, byNumber: map[int64]int{}, byName: map[string]int{}}
}

func (c *tally) add(m *Manifest) {
	c.total++
	if m.hasAllTables() {
		c.ofAll++
	}
	for _, t := range m.Tables {
		if _, damage := c.files.lookUp(t); damage == nil {
			c.byNumber[t.Number]++
			c.byName[t.Name]++
		}
	}
}

// replacing returns how many of the counted backups replace m for each of its tables. Only a backup of the same table
// replaces that of a live table. A purged table gets no further backups, and its old ones must still expire. They are
// replaced by backups that asked for the same thing: a table of that name, or all tables.
func (c *tally) replacing(m *Manifest) int {
	least := c.total
	for _, t := range m.Tables {
		count := c.byNumber[t.Number]
		if !c.live[t.Number] {
			count = max(count, c.byName[t.Name])
		}
		if !c.live[t.Number] && m.hasAllTables() {
			count = max(count, c.ofAll)
		}
		least = min(least, count)
	}
	return least
}

// hasAllTables reports whether m is known to be a backup of all tables. In the first release, only its rules show that.
func (m *Manifest) hasAllTables() bool { return m.All || m.Rules != "" }
