package admin

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/kv/setting"
)

// This file builds the report of a restore: the time to which each table is restored, and what is not
// restored.

// note records something that will not be restored, or that the user needs to know for another reason.
func (r *restore) note(format string, args ...any) {
	r.notes = append(r.notes, fmt.Sprintf(format, args...))
}

// fallShort handles a table that cannot be restored to the time requested with --until. If the user selected the
// backup explicitly or did not request a time, it only adds a note. Otherwise, for a single-table restore, it
// returns an error. For a restore of all tables, it records the problem, so that the command fails after the
// other tables have been restored.
func (r *restore) fallShort(p *pick, format string, args ...any) error {
	text := fmt.Sprintf(format, args...)
	switch {
	case r.Backup != "" || !r.timed():
	case !r.All:
		return failure(ErrState, "%s; use --backup %s to restore the data that is available", text, p.backup.ID)
	default:
		r.short = append(r.short, text)
	}
	r.notes = append(r.notes, text)
	return nil
}

// reached describes the time to which a table is restored, and from which backup.
func (p *pick) reached() string {
	from := "backup " + p.backup.ID
	if p.Name != p.name {
		from = "table " + p.Name + " in " + from
	}
	if p.untilMS > 0 {
		return fmt.Sprintf("%s: as of %s, from %s and its archive", p.name, momentText(p.untilMS), from)
	}
	if began, err := plan.Began(p.backup.ID); err == nil {
		from += ", which started at " + momentText(began.UnixMilli())
	}
	return p.name + ": as in " + from
}

// expiries describes what happens to records with a TTL.
func (r *restore) expiries() string {
	switch {
	case r.ClearTTL:
		return "records that were visible at the restored time no longer expire; those that had expired are omitted"
	case r.ExtendTTL > 0:
		return fmt.Sprintf("records that were visible at the restored time expire %s later; those that have expired "+
			"even so are omitted", plural.Count(int64(r.ExtendTTL/time.Second), "second"))
	}
	return "records whose TTL has ended by now are omitted; to keep them, use --extend_ttl or --clear_ttl"
}

// account adds notes for the user that describe how the restored table will differ from the latest state of the
// original table. It returns an error if the table cannot be restored to the requested time.
func (r *restore) account(p *pick) error {
	if p.preview.Duplicated {
		r.note("the duplications of %s are not restored; run dup add to set them up again", p.name)
	}
	if p.preview.Copy && p.preview.Envs[setting.ArchiveChanges] != "" {
		r.note("the changes of %s are not archived, because it is a copy beside its original; table swap gives it the "+
			"original's archive, but after a rename you must set %s", p.name, setting.ArchiveChanges)
	}
	if saved, _ := setting.Parse(p.preview.Envs); saved.DefaultTTL > 0 && (r.ClearTTL || r.ExtendTTL > 0) {
		r.note("%s keeps its setting default_ttl (%d s), which applies to new writes", p.name, saved.DefaultTTL)
	}
	r.noteTransactions(p)
	r.noteArchive(p)
	if known := r.place.Owner.Table(p.Number); known != nil {
		r.noteChanges(p, known)
		archive := known.Envs[setting.ArchiveChanges]
		if r.Latest && known.Name() != "" && !known.ArchivedHere && (archive != "" || p.preview.UntilMS > 0) {
			return r.fallShort(p, "the latest changes of %s are not in %s: its changes.archive is now %s", p.name, r.From,
				cmp.Or(archive, "unset"))
		}
		// parse the settings as the servers do
		if now, _ := setting.Parse(known.Envs); r.Latest && archive != "" && now.Changes.Keep == 0 {
			return r.fallShort(p, "the latest changes of %s are not in %s: nothing is archived while its changes.keep is unset or 0", p.name, r.From)
		}
	}
	if !r.Latest {
		return nil
	}
	for _, guest := range r.place.Guests {
		// A table that was created while this one was still being archived is a parallel copy, not its successor.
		k := guest.Holder(p.Name, r.asOf())
		if k != nil && k.Name() == p.Name && k.Names[0].UnixMS+time.Second.Milliseconds() > p.preview.UntilMS {
			return r.fallShort(p, "cluster %q has had its own table %s since %s, whose writes are not in backup %s",
				guest.Cluster, p.Name, momentText(k.Names[0].UnixMS), p.backup.ID)
		}
	}
	return nil
}

func (r *restore) noteTransactions(p *pick) {
	switch left := p.preview.Incomplete; {
	case p.preview.MayTear:
		r.note("%s may contain partial transactions: its backup or this cluster predates release level 1", p.name)
	case left == nil:
	case left.Unknown:
		r.note("transactions of %s that were in progress at that time are omitted; the replica servers log the affected "+
			"records", p.name)
	default:
		digests := strings.Join(left.Digests, ", ")
		if left.Records > len(left.Digests) {
			digests += ", and others that the replica servers log"
		}
		r.note("some transactions of %s are omitted (%d): they had not reached all their shards at that time, or depend "+
			"on a transaction that had not. Restoring to a later time may include them. These records are missing their "+
			"writes since %s (%d): %s",
			p.name, left.Transactions, momentText(left.SinceMS), left.Records, digests)
	}
}

// noteChanges adds notes on the changes to a table's name, indexes and settings since its backup.
func (r *restore) noteChanges(p *pick, known *plan.Known) {
	switch now := known.Name(); {
	case now == "":
		r.note("table %s was dropped after backup %s", p.Name, p.backup.ID)
		return
	case now != p.Name:
		r.note("table %s of backup %s has since been renamed to %s", p.Name, p.backup.ID, now)
	}
	then, _ := setting.Parse(p.preview.Envs) // a setting that cannot be parsed is reported below as a changed setting
	now, _ := setting.Parse(known.Envs)
	for _, index := range now.IndexesInForce() {
		if !slices.ContainsFunc(then.IndexesInForce(), index.Same) {
			r.note("index %s of %s is not restored: it was created after the backup", index.Name, p.name)
		}
	}
	both := maps.Collect(maps.All(known.Envs))
	maps.Insert(both, maps.All(p.preview.Envs))
	for _, name := range slices.Sorted(maps.Keys(both)) {
		if value := known.Envs[name]; value != p.preview.Envs[name] && !isTransientSetting(name) {
			r.note("setting %s of %s is restored to its value in the backup (%s); it was later changed to %s", name, p.name,
				cmp.Or(p.preview.Envs[name], "unset"), cmp.Or(value, "unset"))
		}
	}
	if p.preview.Copy { // it would have no archive in any case
		return
	}
	if archive := known.Envs[setting.ArchiveChanges]; archive != "" && now.Changes.Keep > 0 && (p.preview.Envs[setting.ArchiveChanges] == "" || then.Changes.Keep == 0) {
		r.note("the changes of %s are not archived, because archiving was enabled after the backup; set its %s and %s "+
			"again, and make a backup",
			p.name, setting.KeepChanges, setting.ArchiveChanges)
	}
}

// isTransientSetting reports whether a setting only records the state of a job, so that there is no need to
// restore it.
func isTransientSetting(name string) bool {
	return name == setting.BulkLoadName || name == setting.RestoredFrom || name == setting.NamedAt ||
		strings.HasPrefix(name, "manual_compact.once.")
}

// accountForTheRest adds notes on the tables, backup plans and users that a restore of all tables does not
// restore.
func (r *restore) accountForTheRest() (err error) {
	for _, k := range r.place.Owner.Tables {
		name := k.LastName(r.asOf())
		switch {
		case name == "" || k.DroppedBy(r.asOf()) || slices.ContainsFunc(r.picks, func(p pick) bool { return p.Number == k.Number }):
		case k.ArchivedHere || r.savedName(name):
			err = errors.Join(err, r.fallShort(nil, "table %s is not restored: the selected backups do not contain it", name))
		default:
			r.note("table %s is not restored: the selected backups do not contain it", name)
		}
	}
	if r.place.Foreign {
		for _, p := range r.place.Owner.Plans {
			r.note("plan %s is not restored; to recreate it, run backup create %s --to NEW_PLACE --name %s --every %s --keep %d",
				p.Name, cmp.Or(strings.Join(p.Tables, ","), "all"), p.Name, time.Duration(p.Every)*time.Second, p.Keep)
		}
	}
	if !r.Users && slices.ContainsFunc(r.all, func(b plan.Summary) bool { return b.ID == r.usersFrom && b.Users }) {
		r.note("users and roles are not restored; use --users to restore them")
	}
	return err
}

// savedName reports whether any backup contains a table with this name.
func (r *restore) savedName(name string) bool {
	return slices.ContainsFunc(r.all, func(b plan.Summary) bool {
		return slices.ContainsFunc(b.Tables, func(t plan.TableSummary) bool { return t.Name == name })
	})
}

// noteForeignPlace warns if the backup location belongs to another cluster, because the restored tables are
// then not protected by backups in that location.
func (r *restore) noteForeignPlace() {
	var archived []string
	for _, p := range r.picks {
		if p.preview.Envs[setting.ArchiveChanges] != "" && !p.preview.Copy {
			archived = append(archived, p.name)
		}
	}
	if r.place.Foreign && len(archived) > 0 {
		r.note("%s belongs to another cluster, so this cluster has no backups there: set changes.archive of %s to a new "+
			"location, and back up to that location",
			r.From, strings.Join(archived, ", "))
	}
}
