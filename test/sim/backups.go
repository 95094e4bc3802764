package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/arionkv/arion/test/memnet"
)

// archiveLag is how far an archive may be behind while all is well. docs/operating/backup.md promises five
// seconds, which the commands' own time adds to.
const archiveLag = 10 * time.Second

// backup saves a table, alone or with all others of its cluster.
func (r *run) backup(t *table, a args) error {
	saved, which := []*table{t}, t.name
	if a[1] == "with-all" {
		saved, which = r.at(t.site), "all"
	}
	// Copying takes no time here, so without a slow link all shards would be saved at one instant.
	links := strike{site: t.site, run: r}
	late := t.site.hosts([]string{pick(r.random, t.site.Replicas())})
	defer links.setLinks(t.site.hosts(t.site.MetaNames()), late, false, memnet.Link{Delay: 150 * time.Millisecond})()
	t.pace.hurry(faultRush)
	began := time.Now()
	if err := r.must(t.site, "backup create %s --to %s --wait", which, t.site.backups()); err != nil {
		return err
	}
	for _, t := range saved {
		t.saved = span{began, time.Now()}
	}
	return nil
}

// at lists the tables that a site serves.
func (r *run) at(s *site) []*table {
	return slices.DeleteFunc(r.inUse(), func(t *table) bool { return t.site != s })
}

// restore restores a table beside itself, judges the result and drops it.
func (r *run) restore(t *table, a args) error {
	to, _, err := r.restoreBeside(t, a[1])
	if err != nil {
		return err
	}
	return r.discard(to)
}

// rollBack puts a restored table in the place of the original, by the steps of docs/operating/backup.md.
func (r *run) rollBack(t *table, a args) error {
	if t.standby != nil {
		return errSkipped
	}
	restored, held, err := r.restoreBeside(t, a[1])
	if err != nil {
		return err
	}
	if err := r.move(t.place, place{t.site, r.freshName("broken")}); err != nil {
		return err
	}
	r.retire(a[0])
	if err := r.move(restored, t.place); err != nil {
		return err
	}
	next := r.newTable(t.place, t.model, held)
	next.bank.wiped.Store(t.bank.wiped.Load())
	next.archived = t.archived
	return r.adopt(a[0], next, t.place)
}

// restoreBeside restores the table of a name under a new one: from its backup, to the latest moment,
// or to a random one. It returns the new table's place and what it holds.
func (r *run) restoreBeside(t *table, when string) (to place, held content, err error) {
	if !t.archived {
		when = "backup"
	}
	// The latest moment is asked for even without a backup. That may be refused, but must not bring
	// back another table that once had the name.
	if when != "latest" {
		if err := r.ensureBackup(t); err != nil {
			return to, nil, err
		}
	}
	flags := ""
	switch when {
	case "latest":
		flags = "--until latest"
	case "moment":
		flags = "--until " + r.pastMoment(t).UTC().Format(time.RFC3339Nano)
	}
	if t.model != ordered && r.random.IntN(3) == 0 { // no record expires during a run, so the contents stay the same
		flags += pick(r.random, []string{" --extend_ttl 1h", " --clear_ttl"})
	}
	const line = "backup restore %s %s --as %s %s --wait"
	to, due := place{t.site, r.freshName("restored")}, r.archivedBy()
	said := r.shell(t.site, line, t.site.backups(), t.name, to.name, flags)
	if !said.ok() {
		if _, err := r.judge(said, r.exists(to, true)); err != nil {
			return to, nil, err
		}
		if err := r.ensureBackup(t); err != nil {
			return to, nil, err
		}
		r.sleep(archiveLag)
		to.name, due = r.freshName("restored"), r.archivedBy()
		if said, err = r.insist(t.site, line, t.site.backups(), t.name, to.name, flags); err != nil {
			return to, nil, err
		}
	}
	if when != "latest" {
		due = time.Time{}
	}
	held, err = r.judgeRestore(t, to, said.Tables[0].Until, due)
	return to, held, err
}

func (r *run) ensureBackup(t *table) error {
	if t.saved != (span{}) {
		return nil
	}
	return r.backup(t, args{t.name, "alone"})
}

// pastMoment draws a moment since the table's backup and its last change of name, and waits until
// that is archived.
func (r *run) pastMoment(t *table) time.Time {
	first := slices.MaxFunc([]time.Time{t.saved.to, t.named}, time.Time.Compare).Add(r.clockSlack())
	r.sleep(time.Until(first) + time.Millisecond)
	moment := first.Add(time.Duration(r.random.Int64N(1 + max(int64(time.Since(first)), 0)))).Truncate(time.Millisecond)
	r.sleep(archiveLag - time.Since(moment))
	return moment
}

// archivedBy returns a moment that every archive must have reached by now.
func (r *run) archivedBy() time.Time {
	if r.undisturbedFor() < serveBound {
		return time.Time{}
	}
	return time.Now().Add(-archiveLag)
}

// clockSlack is how far the time of a cluster may be from the true one.
func (r *run) clockSlack() time.Duration {
	if r.clocksWrong.Load() {
		return 2 * time.Second
	}
	return 20 * time.Millisecond
}

// judgeRestore compares a restored table with the history of its original: at the moment that the
// command has printed, or else during the backup. The restore must reach at least to due.
func (r *run) judgeRestore(t *table, restored place, printed, due time.Time) (held content, err error) {
	when := t.saved
	if !printed.IsZero() {
		when = span{printed.Add(-r.clockSlack()), printed.Add(r.clockSlack())}
	}
	if when.to.Before(due) {
		return nil, violated("restore", "the latest moment of %v is %s, though its archive must reach %s", t.place, clockText(when.to), clockText(due))
	}
	err = r.within(commandTimeout, "serves", func() (err error) {
		held, err = restored.read(r.ctx, t.model)
		return err
	})
	if err != nil {
		return nil, err
	}
	if err := t.admits(held, when); err != nil {
		return nil, violated("restore", "%v, restored from %v: %v", restored, t.place, err)
	}
	if err := t.bank.whole(held); err != nil {
		return nil, violated("transactions", "%v, restored from %v: %v", restored, t.place, err)
	}
	return held, nil
}

// restoreAll rehearses the loss of the first cluster: the second restores all its tables to their
// latest moment. Each that has a backup and an archive must come back, under its present name.
func (r *run) restoreAll(args) error {
	from := r.sites["a"]
	wanted := slices.DeleteFunc(r.at(from), func(t *table) bool { return !t.archived || t.saved == span{} })
	if len(wanted) == 0 {
		return errSkipped
	}
	if err := r.calm(); err != nil {
		return err
	}
	r.sleep(max(archiveLag, serveBound-r.undisturbedFor()))
	to := r.secondSite()
	before, err := r.tableNames(to)
	if err != nil {
		return err
	}
	due := r.archivedBy()
	said := r.shell(to, "backup restore %s all --until latest --wait", from.backups())
	for _, t := range wanted {
		if err := r.judgeAmong(said, t, to, due); err != nil {
			return err
		}
	}
	after, err := r.tableNames(to)
	for _, name := range after {
		if err == nil && !slices.Contains(before, name) {
			err = r.discard(place{to, name})
		}
	}
	return err
}

// judgeAmong judges one table of a restore of all. A failure has no moments to judge by; it is
// right if a name is taken, or if another table lacks a backup.
func (r *run) judgeAmong(said *reply, t *table, to *site, due time.Time) error {
	for _, restored := range said.Tables {
		if restored.Table == t.name {
			_, err := r.judgeRestore(t, place{to, t.name}, restored.Until, due)
			return err
		}
	}
	if said.ok() || !said.mentions("INCOMPLETE", "already") {
		return violated("restore", "%v is not restored: %v", t.place, said)
	}
	return nil
}

func (r *run) tableNames(s *site) (names []string, err error) {
	said, err := r.insist(s, "ls")
	if err != nil {
		return nil, err
	}
	for _, row := range said.Rows {
		names = append(names, fmt.Sprint(row["table"]))
	}
	return names, nil
}
