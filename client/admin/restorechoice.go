package admin

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/arionkv/arion/backup/plan"
)

// This file chooses what a restore begins with. People ask for a table by name, but backups and
// archives belong to its number, and the name may have gone to another table since. The catalog in
// the place tells which.

// savedTable is a table in a backup.
type savedTable struct {
	backup *plan.Summary
	plan.TableSummary
}

// pick is one table of a restore.
type pick struct {
	savedTable
	name    string // of the new table
	untilMS int64  // 0 = the moment of the backup
	preview plan.Preview
}

// timed reports whether the restore goes on with archived changes.
func (r *restore) timed() bool { return r.Latest || r.untilMS > 0 }

// asOf is the moment by which names and drops are judged.
func (r *restore) asOf() int64 { return cmp.Or(r.untilMS, math.MaxInt64) }

func (r *restore) wants(t plan.TableSummary) bool { return r.All || t.Name == r.Table }

// eachBackup visits the backup named by id, or else those that are not later than --until, the
// newest first, until visit returns false. A damaged one is an error and is not skipped, so that
// older data is never restored without the user's knowledge.
func (r *restore) eachBackup(all []plan.Summary, id string, visit func(*plan.Summary) (more bool)) error {
	for _, b := range slices.Backward(all) {
		if b.Trouble != "" {
			b.Ended, _ = plan.Began(b.ID) // the zero time if that is not known either
		}
		switch {
		case id != "" && b.ID != id, id == "" && r.untilMS > 0 && b.Ended.UnixMilli() > r.untilMS:
		case b.Trouble != "":
			return failure(ErrState, "backup %s: %s; use --backup to select another backup", b.ID, b.Trouble)
		case !visit(&b):
			return nil
		}
	}
	return nil
}

// newest returns the first table that matches among those of eachBackup. Its backup is nil if there
// is none.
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

// choose returns the backup named by id, or else the newest that has a table of the wanted name.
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

// chooseOne follows the name to the table that had it at the moment of the restore. If that has no
// backup, a restore with --until is refused, since the archive of another table is no substitute.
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

// noteNamesake points to the backup of another table that once had the wanted name.
func (r *restore) noteNamesake(number int64) {
	other, err := r.newest(r.all, "", func(t plan.TableSummary) bool { return r.wants(t) && t.Number != number })
	if err == nil && other.backup != nil {
		r.note("a different table had the name %s in backup %s; use --backup %s to restore that table",
			strconv.Quote(r.Table), other.backup.ID, other.backup.ID)
	}
}

// chooseAll takes each table from its newest backup, going back as far as the newest backup of all
// tables. Backups of the first release do not say whether they are such. Among them, the newest of
// a named plan stands for the plan.
func (r *restore) chooseAll() error {
	newest, err := r.choose(r.all, r.Backup)
	if err != nil {
		return err
	}
	r.usersFrom = newest.ID
	taken, plans := map[string]bool{}, map[string]bool{}
	return r.eachBackup(r.all, r.Backup, func(b *plan.Summary) bool {
		superseded := plans[b.Plan] && b.Plan != DefaultPlan && !b.All
		plans[b.Plan] = true
		for _, t := range b.Tables {
			identity := t.Name // in a backup of Apache Pegasus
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
