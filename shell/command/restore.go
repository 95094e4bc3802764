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
	"github.com/arionkv/arion/shell/render"
)

// restore is the state of one backup restore command. A restore always creates a new table and
// never overwrites one. look picks the backup and has the meta servers check every table, and run
// then starts the restores. The replica servers fetch the files themselves.
type restore struct {
	*verbRun
	from, table, as string
	latest          bool  // as far as the archive goes
	untilMS         int64 // 0 = the moment of the backup

	id     string // of the backup; it and the tables are chosen by look
	tables []string
	// warnings are part of the plan, and are repeated by run because only a dry run shows that.
	warnings []string
}

func runRestore(ctx context.Context, c *verbRun) error {
	r := &restore{verbRun: c, from: c.text(0), table: c.text(1), as: c.flagText("as"), latest: c.flagText("until") == "latest"}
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

func (r *restore) wants(t backups.TableSummary) bool { return r.table == "all" || t.Name == r.table }

// choose returns the backup named by id, or else the newest that has the table and is not later
// than --until. A damaged candidate is an error and is not skipped, so that older data is never
// restored without the user's knowledge.
func (r *restore) choose(all []backups.Summary, id string) (*backups.Summary, error) {
	for _, b := range slices.Backward(all) {
		if b.Trouble != "" {
			b.Ended, _ = backups.Began(b.ID) // the zero time if that is not known either
		}
		switch {
		case id != "" && b.ID != id, id == "" && r.untilMS > 0 && b.Ended.UnixMilli() > r.untilMS:
		case b.Trouble != "":
			return nil, fmt.Errorf("backup %s: %s; --backup names another one", b.ID, b.Trouble)
		case slices.ContainsFunc(b.Tables, r.wants):
			return &b, nil
		}
	}
	what := "backup"
	if id != "" {
		what += " " + quoted(id)
	} else if r.untilMS > 0 {
		what += " from before " + momentText(r.untilMS)
	}
	if r.table != "all" {
		what += " with table " + quoted(r.table)
	}
	return nil, usagef("there is no " + what + " in " + r.from + "; backup list shows them")
}

// momentText keeps the milliseconds, so that its result can be passed to --until.
func momentText(unixMS int64) string { return time.UnixMilli(unixMS).UTC().Format(time.RFC3339Nano) }

// look chooses the backup and checks all tables before the first is created, so that a foreseeable
// failure does not leave half of them restored.
func (r *restore) look(ctx context.Context, a *admin.Admin) (plan, error) {
	all, err := r.session.cluster(a).Backups(ctx, r.from)
	if err != nil {
		return plan{}, err
	}
	b, err := r.choose(all, r.flagText("backup"))
	if err != nil {
		return plan{}, err
	}
	r.id = b.ID
	bytes := int64(0)
	for _, t := range b.Tables {
		if r.wants(t) {
			r.tables, bytes = append(r.tables, t.Name), bytes+t.Bytes
		}
	}
	p := plan{act: fmt.Sprintf("make %s of backup %s", strings.Join(r.tables, ", "), r.id), radius: fmt.Sprintf("%d bytes for each replica", bytes)}
	if r.as != "" {
		p.act += " as " + quoted(r.as)
	}
	if r.flagOn("users") {
		users, err := r.savedUsers(ctx, "look")
		if err != nil {
			return plan{}, err
		}
		p.act += ", and " + orNothing(users.Free)
		p.radius += "; left as they are: " + orNothing(users.Taken)
	}
	notes, err := r.preview(ctx, a)
	if p.radius += notes; r.untilMS > 0 {
		p.act += " as of " + momentText(r.untilMS)
	}
	return p, err
}

// preview tells of each table how far it is archived and when it lost records, a line for each,
// and finds out what "latest" is.
//
// For several tables, "latest" is the earliest of their archives' ends, so that all are restored to
// the same point in time.
func (r *restore) preview(ctx context.Context, a *admin.Admin) (notes string, err error) {
	var ends []int64
	for _, table := range r.tables {
		p, err := r.session.cluster(a).CheckRestore(ctx, r.arguments(table)...)
		taken := "there is a table " + quoted(cmp.Or(r.as, table)) + " already: rename it, or restore --as another"
		switch {
		case err != nil:
			return "", err
		case p.NameTaken && !r.flagOn("dry_run"):
			return "", errors.New(taken)
		case r.latest && (p.Gap != "" || p.UntilMS == 0):
			return "", fmt.Errorf("%s; --dry-run without --until shows which moments there are", cmp.Or(p.Gap, "this backup has no changes to go on with"))
		case p.NameTaken:
			notes += "\nit would be refused, " + taken
		}
		if p.Duplicated {
			warning := "the duplications of " + table + " are not restored; dup add sets them up again"
			r.warnings, notes = append(r.warnings, warning), notes+"\n"+warning
		}
		ends, notes = append(ends, p.UntilMS), notes+describeReach(table, p.Reach)
	}
	if r.latest {
		r.untilMS = slices.Min(ends)
	}
	return notes, nil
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
func (r *restore) arguments(table string) []string {
	return []string{r.from, r.id, table, cmp.Or(r.as, table), orDash("until", r.untilMS), orDash("replicas", r.flagInt("replica_count"))}
}

// run restores the tables in order and stops at the first error. Tables that were already restored
// are kept.
func (r *restore) run(ctx context.Context, a *admin.Admin) error {
	for _, warning := range r.warnings {
		r.say("%s", warning)
	}
	partly := func(started []string, err error) error {
		if len(started) == 0 {
			return err
		}
		return r.afterStart(err, "the restore stopped after "+strings.Join(started, ", "), "ls -s all and user list show what is missing")
	}
	for i, table := range r.tables {
		if err := r.one(ctx, a, table); err != nil {
			return partly(r.tables[:i], fmt.Errorf("table %s: %w", table, err))
		}
	}
	if r.flagOn("users") {
		users, err := r.savedUsers(ctx, "add")
		if err != nil {
			return partly(r.tables, err)
		}
		r.say("made: %s; left as they are: %s", orNothing(users.Free), orNothing(users.Taken))
	}
	if r.flagOn("wait") {
		return r.done(render.Summary{Text: "restored"})
	}
	return r.done(render.Summary{Text: "job list shows how far it is"})
}

// one starts the restore of one table and, with --wait, waits for it. A restore that gets stuck is
// abandoned. If the wait is merely interrupted, the restore continues on the servers.
func (r *restore) one(ctx context.Context, a *admin.Admin, table string) error {
	if _, err := r.meta(ctx, "backup.restore", r.arguments(table)...); err != nil {
		return err
	}
	name := cmp.Or(r.as, table)
	if r.say("table %s is being restored as %s", table, name); !r.flagOn("wait") {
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
	text, err := r.meta(ctx, "backup.users", r.from, r.id, do)
	if err == nil {
		err = json.Unmarshal([]byte(text), &users)
	}
	return users, err
}

func orNothing(names []string) string { return cmp.Or(strings.Join(names, ", "), "no users or roles") }
