package admin

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/arionkv/arion/backup/plan"
)

// This file selects the backups from which a restore starts. Users ask for a table by name, but backups and
// archives are tied to the table's number, and the name may since have been given to another table. The copy
// of the catalog in the backup store records which table had the name at which time.

// savedTable is a table in a backup.
type savedTable struct {
	backup *plan.Summary
	plan.TableSummary
}

// pick is a table that has been selected for a restore.
type pick struct {
	savedTable
	name    string // the name of the new table
	untilMS int64  // the time to restore to; 0 means the time of the backup
	preview plan.Preview
}

// timed reports whether this is a point-in-time restore, which replays archived changes.
func (r *restore) timed() bool { return r.Latest || r.untilMS > 0 }

// asOf returns the time at which table names and drops are evaluated.
func (r *restore) asOf() int64 { return cmp.Or(r.untilMS, math.MaxInt64) }

func (r *restore) wants(t plan.TableSummary) bool { return r.All || t.Name == r.Table }

// eachBackup passes backups to the visit callback, newest first, until the callback returns false. If a backup
// ID is given, only that backup is visited. Otherwise every backup that finished no later than the --until time
// is visited.
//
// eachBackup returns an error for a damaged backup instead of skipping it, so that older data is never restored
// without the user's knowledge.
func (r *restore) eachBackup(all []plan.Summary, id string, visit func(*plan.Summary) (more bool)) error {
	for _, b := range slices.Backward(all) {
		if b.Trouble != "" {
			b.Ended, _ = plan.Began(b.ID) // the zero time if the start time is unknown too
		}
		switch {
		case id != "" && b.ID != id, id == "" && r.untilMS > 0 && b.Ended.UnixMilli() > r.untilMS:
		case b.Unread: // advising another backup would lead to older data, although this one may be intact
			return failure(ErrState, "backup %s could not be read: %s", b.ID, b.Trouble)
		case b.Trouble != "":
			return failure(ErrState, "backup %s: %s; use --backup to select another backup", b.ID, b.Trouble)
		case !visit(&b):
			return nil
		}
	}
	return nil
}

// newest returns the matching table from the newest backup that eachBackup visits. The result's backup field
// is nil if no table matches.
func (r *restore) newest(all []plan.Summary, id string, matches func(plan.TableSummary) bool) (found savedTable, err error) {
	err = r.eachBackup(all, id, func(b *plan.Summary) bool {
		if i := slices.IndexFunc(b.Tables, matches); i >= 0 {
			found = savedTable{b, b.Tables[i]}
		}
		return found.backup == nil
	})
	return found, err
}

func numbered(number int64) func(plan.TableSummary) bool {
	return func(t plan.TableSummary) bool { return t.Number == number }
}

// choose returns the backup with the given ID. If the ID is empty, it returns the newest backup that contains a
// table with the requested name.
func (r *restore) choose(all []plan.Summary, id string) (*plan.Summary, error) {
	found, err := r.newest(all, id, r.wants)
	if err != nil || found.backup != nil {
		return found.backup, err
	}
	what := "backup"
	if id != "" {
		what += " " + strconv.Quote(id)
	} else if r.untilMS > 0 {
		what += " from before " + momentText(r.untilMS)
	}
	if !r.All {
		what += " with table " + strconv.Quote(r.Table)
	}
	try := "run backup list " + r.From + " to see its backups, or backup plans to see where backups are stored"
	if len(r.all) == 0 && strings.HasPrefix(r.From, "file:") {
		try += "; if backups should be there, check that backup.dir is mounted on the meta servers"
	}
	return nil, misuse("there is no "+what+" in "+r.From, try)
}

// chooseOne selects the backup of the table that had the requested name at the time being restored. If that
// table has no backup, a restore with --until is rejected, because the archive of a different table cannot be
// used instead.
func (r *restore) chooseOne() error {
	holder := r.place.Owner.Holder(r.Table, r.asOf())
	if r.Backup == "" && holder != nil && (r.timed() || holder.Name() == r.Table) {
		found, err := r.newest(r.all, "", numbered(holder.Number))
		if err != nil {
			return err
		}
		if found.backup != nil {
			r.picks = []pick{{savedTable: found, name: cmp.Or(r.As, r.Table)}}
			r.noteNamesake(holder.Number)
			return nil
		}
	}
	b, err := r.choose(r.all, r.Backup)
	if err != nil {
		return err
	}
	p := pick{savedTable: savedTable{b, b.Tables[slices.IndexFunc(b.Tables, r.wants)]}, name: cmp.Or(r.As, r.Table)}
	if r.picks = []pick{p}; holder == nil || holder.Number == p.Number {
		return nil
	}
	return r.fallShort(&p, "the name %s was given to another table, whose records are not in backup %s",
		strconv.Quote(r.Table), b.ID)
}

// noteNamesake adds a note if a backup contains a different table that once had the requested name.
func (r *restore) noteNamesake(number int64) {
	other, err := r.newest(r.all, "", func(t plan.TableSummary) bool { return r.wants(t) && t.Number != number })
	if err == nil && other.backup != nil {
		r.note("a different table had the name %s in backup %s; use --backup %s to restore that table",
			strconv.Quote(r.Table), other.backup.ID, other.backup.ID)
	}
}

// chooseAll selects the newest backup of each table. It searches back only as far as the newest backup that
// covers all tables. Backups from the first release do not record whether they cover all tables. Among those,
// the newest backup of a named plan is taken to supersede the plan's older backups.
func (r *restore) chooseAll() error {
	newest, err := r.choose(r.all, r.Backup)
	if err != nil {
		return err
	}
	r.usersFrom = newest.ID
	taken, plans := map[string]bool{}, map[string]bool{}
	return r.eachBackup(r.all, r.Backup, func(b *plan.Summary) bool {
		superseded := plans[b.Plan] && !unnamedPlan.MatchString(b.Plan) && !b.All
		plans[b.Plan] = true
		for _, t := range b.Tables {
			identity := t.Name // tables in an Apache Pegasus backup have no number
			if t.Number != 0 {
				identity = strconv.FormatInt(t.Number, 16)
			}
			known := r.place.Owner.Table(t.Number)
			switch {
			case taken[identity]:
			case superseded && (known == nil || known.DroppedBy(r.asOf())):
				r.note("table %s is not restored: it appears only in older backups, most recently in %s", t.Name, b.ID)
			case known != nil && r.Backup == "" && r.timed():
				r.picks = append(r.picks, pick{savedTable: savedTable{b, t}, name: cmp.Or(known.LastName(r.asOf()), t.Name)})
			default:
				r.picks = append(r.picks, pick{savedTable: savedTable{b, t}, name: t.Name})
			}
			taken[identity] = true
		}
		if b.All {
			r.usersFrom = b.ID
		}
		return !b.All
	})
}
