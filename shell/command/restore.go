package command

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	backups "github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/ops/survey"
)

// restore is the state of one backup restore command. A restore always creates a new table and
// never overwrites one. look picks the backups and has the meta servers check every table, and run
// then starts the restores. The replica servers fetch the files themselves.
type restore struct {
	*verbRun
	from, table, as string
	latest          bool  // as far as the archive goes
	untilMS         int64 // 0 = the moment of the backup

	id string // of the backup, if the user has chosen one

	// The rest is set by look.
	all       []backups.Summary
	place     backups.Place
	picks     []pick
	usersFrom string // the backup that has the users
	// notes name what is left out, and short those of them that make the command fail in the end.
	notes, short []string
}

func runRestore(ctx context.Context, c *verbRun) error {
	r := &restore{verbRun: c, from: c.text(0), table: c.text(1), as: c.flagText("as"), latest: c.flagText("until") == "latest", id: c.flagText("backup")}
	if err := c.refuseEmpty("backup", "as", "until"); err != nil {
		return err
	}
	switch {
	case r.table == "all" && r.as != "":
		return usagef("--as names one table, not all")
	case r.table != "all" && c.flagOn("users"):
		return usagef("--users goes with all")
	case c.flagText("until") != "" && !r.latest:
		t, err := c.moment("until")
		if err != nil {
			return err
		}
		r.untilMS = t.UnixMilli()
	}
	return c.changeFor(ctx, jobWait, r.look, r.run)
}

// momentText keeps the milliseconds, so that its result can be passed to --until.
func momentText(unixMS int64) string { return time.UnixMilli(unixMS).UTC().Format(time.RFC3339Nano) }

// look chooses the backups and checks all tables before the first is created, so that a foreseeable
// failure does not leave half of them restored.
func (r *restore) look(ctx context.Context, a *admin.Admin) (p plan, err error) {
	r.picks, r.notes, r.short = nil, nil, nil
	if r.all, err = r.session.cluster(a).Backups(ctx, r.from); err != nil {
		return p, err
	}
	if err := r.readPlace(ctx, a); err != nil {
		return p, err
	}
	choose := r.chooseOne
	if r.table == "all" {
		choose = r.chooseAll
	}
	if err := choose(); err != nil {
		return p, err
	}
	details, err := r.preview(ctx, a)
	if err != nil {
		return p, err
	}
	if r.noteForeignPlace(); r.table == "all" {
		if err := r.accountForTheRest(); err != nil {
			return p, err
		}
	}
	p = r.describe()
	if r.flagOn("users") {
		users, err := r.savedUsers(ctx, "look")
		if err != nil {
			return plan{}, err
		}
		p.act += ", and " + orNothing(users.Free)
		p.radius += "; left as they are: " + orNothing(users.Taken)
	}
	if p.radius += "\n" + strings.Join(r.report(), "\n") + details; r.untilMS > 0 {
		p.act += " as of " + momentText(r.untilMS)
	}
	return p, nil
}

// readPlace reads what has become of the tables since their backups. Servers of the first release
// cannot tell, and a damaged record must not stand in the way of the backups themselves.
func (r *restore) readPlace(ctx context.Context, a *admin.Admin) (err error) {
	r.place, err = r.session.cluster(a).Place(ctx, r.from)
	if _, refused := errors.AsType[*survey.Refusal](err); !refused {
		return err
	}
	switch older := strings.Contains(err.Error(), "unknown command"); {
	case !older && r.timed() && r.id == "":
		return fmt.Errorf("%w; with --backup, tables are chosen by their names in that backup", err)
	case !older || r.timed():
		r.note("it is not known what happened to the tables after their backups: %v", err)
	}
	return nil
}

func (r *restore) describe() plan {
	var names, ids []string
	bytes := int64(0)
	for _, p := range r.picks {
		if names, bytes = append(names, p.Name), bytes+p.Bytes; !slices.Contains(ids, p.backup.ID) {
			ids = append(ids, p.backup.ID)
		}
	}
	p := plan{act: fmt.Sprintf("make %s of backup %s", strings.Join(names, ", "), strings.Join(ids, ", ")), radius: fmt.Sprintf("%d bytes for each replica", bytes)}
	if r.as != "" {
		p.act += " as " + quoted(r.as)
	}
	return p
}

// preview has each table checked and gives it its moment. Of all tables it leaves out those that
// were dropped by then, and the older of two with one name. It returns lines that tell how far each
// is archived and when it lost records.
func (r *restore) preview(ctx context.Context, a *admin.Admin) (details string, _ error) {
	picks := r.picks
	r.picks = nil
	for _, p := range picks {
		dropped, err := r.check(ctx, a, &p)
		taken := "there is a table " + quoted(p.name) + " already: rename it, or restore --as another"
		switch {
		case err != nil:
			return "", err
		case dropped:
			r.note("table %s is not restored: it was dropped; backup restore %s %s --backup %s brings it back", p.name, r.from, p.Name, p.backup.ID)
			continue
		case slices.ContainsFunc(r.picks, func(other pick) bool { return other.name == p.name }):
			r.note("the table %s of backup %s is not restored: a newer one has its name", p.Name, p.backup.ID)
			continue
		case p.preview.NameTaken && !r.flagOn("dry_run"):
			return "", errors.New(taken)
		case p.preview.NameTaken:
			details += "\nit would be refused, " + taken
		}
		if err := r.account(&p); err != nil {
			return "", err
		}
		r.picks, details = append(r.picks, p), details+describeReach(p.Name, p.preview.Reach)
	}
	if len(r.picks) == 0 {
		return "", errors.New("there is no table to restore: " + strings.Join(r.notes, "; "))
	}
	return details, nil
}

// check sets the moment and the preview of a table, unless it is one of all and was dropped by then.
func (r *restore) check(ctx context.Context, a *admin.Admin, p *pick) (dropped bool, err error) {
	p.untilMS = r.untilMS
	if err = r.ask(ctx, a, p); err != nil && r.table == "all" && p.untilMS > 0 {
		p.untilMS = 0 // the archive of a dropped table does not go that far
		if r.ask(ctx, a, p) == nil && r.dropped(p) {
			return true, nil
		}
	}
	if err != nil || r.dropped(p) || !r.latest {
		return err == nil && r.dropped(p), err
	}
	return false, r.reachLatest(ctx, a, p)
}

func (r *restore) ask(ctx context.Context, a *admin.Admin, p *pick) (err error) {
	p.preview, err = r.session.cluster(a).CheckRestore(ctx, r.arguments(p)...)
	return err
}

// dropped reports whether a restore of all tables to a moment leaves one out. The archive's time of
// the drop comes first, since that is what --dry-run offers a moment before.
func (r *restore) dropped(p *pick) bool {
	if r.table != "all" || !r.timed() {
		return false
	}
	known := r.place.Owner.Table(p.Number)
	if p.preview.DroppedMS != 0 && (known == nil || known.Name() == "") {
		return p.preview.DroppedMS <= r.asOf()
	}
	return known != nil && known.DroppedBy(r.asOf())
}

// reachLatest gives a table the end of its own archive as its moment. If that lies within its
// backup, the archive goes on from the backup before; without one, the backup is the latest there is.
func (r *restore) reachLatest(ctx context.Context, a *admin.Admin, p *pick) error {
	switch {
	case p.preview.Unarchived && r.table == "all":
		r.note("table %s has no archive in %s, so its backup is the latest there is", p.name, r.from)
		return nil
	case p.preview.Gap != "" || p.preview.UntilMS == 0:
		return fmt.Errorf("%s; --dry-run without --until shows which moments there are", cmp.Or(p.preview.Gap, "this backup has no changes to go on with"))
	case p.preview.UntilMS < p.preview.SavedMS:
		if !r.stepBack(ctx, a, p) {
			return nil
		}
	}
	if p.untilMS = p.preview.UntilMS; p.preview.Transactions { // which of them are left out depends on the moment
		return r.ask(ctx, a, p)
	}
	return nil
}

// stepBack replaces p by the table's previous backup, if the archive leads from there to a moment
// after p's backup began.
func (r *restore) stepBack(ctx context.Context, a *admin.Admin, p *pick) bool {
	began, err := backups.Began(p.backup.ID)
	if err != nil || r.id != "" || p.preview.UntilMS < began.UnixMilli() {
		return false
	}
	before := pick{name: p.name}
	older := r.all[:slices.IndexFunc(r.all, func(b backups.Summary) bool { return b.ID == p.backup.ID })]
	if before.savedTable, err = r.newest(older, "", numbered(p.Number)); err != nil || before.backup == nil {
		return false
	}
	if r.ask(ctx, a, &before) != nil || before.preview.Gap != "" || before.preview.UntilMS < max(before.preview.SavedMS, p.preview.UntilMS) {
		return false
	}
	*p = before
	return true
}

// describeReach lists the end of a table's change archive and the mass deletions in it, each line
// beginning with a newline. For each deletion it offers the millisecond before as --until.
func describeReach(table string, r backups.Reach) (lines string) {
	if r.UntilMS == 0 {
		return ""
	}
	if lines = "\n" + table + ": changes are archived up to " + momentText(r.UntilMS); r.Gap != "" {
		lines += "; " + r.Gap
	}
	for _, l := range r.Losses {
		lines += fmt.Sprintf("\n%s: %s at %s; just before is --until %s", table, l.What, momentText(l.UnixMS), momentText(l.UnixMS-1))
	}
	return lines
}

// arguments are shared by the text commands backup.check and backup.restore, so that the check
// covers the same request.
func (r *restore) arguments(p *pick) []string {
	return []string{r.from, p.backup.ID, p.Name, p.name, orDash("until", p.untilMS), orDash("replicas", r.flagInt("replica_count"))}
}

// run restores the tables in order and stops at the first error. Tables that were already restored
// are kept.
func (r *restore) run(ctx context.Context, a *admin.Admin) error {
	var started []string
	partly := func(err error) error {
		if len(started) == 0 {
			return err
		}
		return r.afterStart(err, "the restore stopped after "+strings.Join(started, ", "), "ls -s all and user list show what is missing")
	}
	for _, p := range r.picks {
		if err := r.one(ctx, a, &p); err != nil {
			return partly(fmt.Errorf("table %s: %w", p.Name, err))
		}
		started = append(started, p.name)
	}
	if r.flagOn("users") {
		users, err := r.savedUsers(ctx, "add")
		if err != nil {
			return partly(err)
		}
		r.say("made: %s; left as they are: %s", orNothing(users.Free), orNothing(users.Taken))
	}
	if r.flagOn("wait") {
		return r.finish("restored")
	}
	return r.finish("job list shows how far it is")
}

// one starts the restore of one table and, with --wait, waits for it. A restore that gets stuck is
// abandoned. If the wait is merely interrupted, the restore continues on the servers.
func (r *restore) one(ctx context.Context, a *admin.Admin, p *pick) error {
	if _, err := r.meta(ctx, "backup.restore", r.arguments(p)...); err != nil {
		return err
	}
	name := p.name
	if r.say("table %s is being restored as %s", p.Name, name); !r.flagOn("wait") {
		return nil
	}
	switch err := r.waitFor(ctx, a, "restore", name); {
	case errors.Is(err, errStuck):
		_, abandonErr := r.meta(ctx, "backup.abandon", name)
		return errors.Join(err, abandonErr)
	case err != nil:
		return err
	}
	return r.afterJobStart("restore", name, r.checkOutcome(ctx, a, "restore", name))
}

// savedUsers divides the users and roles of the backup by whether their names are free in this
// cluster. If do is "add" rather than "look", it also creates the free ones.
func (r *restore) savedUsers(ctx context.Context, do string) (users backups.Users, err error) {
	text, err := r.meta(ctx, "backup.users", r.from, r.usersFrom, do)
	if err == nil {
		err = json.Unmarshal([]byte(text), &users)
	}
	return users, err
}

func orNothing(names []string) string { return cmp.Or(strings.Join(names, ", "), "no users or roles") }
