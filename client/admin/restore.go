package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/internal/timeouts"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/ops/metacmd"
)

// RestoreOptions say what to restore. Either Table or All is set.
type RestoreOptions struct {
	From   string // the URL of the store
	Table  string
	As     string // the name of the new table, if it differs
	All    bool
	Users  bool   // with All: users and roles as well, but for those whose names are taken
	Backup string // the id of a backup; the default is the newest that has the table
	// Until goes on with archived changes up to a moment, and Latest as far as the archive goes. Without
	// either, tables are restored as in their backups.
	Until    time.Time
	Latest   bool
	Replicas int // 0 = as in the backup
	// DryRun reports a name that is taken in RestorePlan.Details and not as an error. Such a plan cannot
	// be carried out.
	DryRun bool
}

// RestorePlan is a restore whose backups have been chosen and checked by the meta servers. A restore
// always creates new tables, and never overwrites one. The fields are for reading: changing them does not
// change the restore.
type RestorePlan struct {
	Tables []RestoredTable
	// Notes name what is left out, and what has changed since the backups.
	Notes []string
	// Details has lines that tell how far each table is archived and when it lost records.
	Details []string
	// NewUsers are the users and roles that will be made, and TakenUsers those that are left as they are.
	NewUsers, TakenUsers []string

	r *restore
}

// RestoredTable is one table of a RestorePlan.
type RestoredTable struct {
	Name    string
	SavedAs string    // its name in the backup
	Backup  string    // the id
	Until   time.Time // zero = the moment of the backup
	Bytes   int64     // of one replica
}

// Report returns a line for each table, with the moment that it is restored to, and then the notes.
func (p *RestorePlan) Report() (lines []string) {
	if p == nil || p.r == nil {
		return nil
	}
	for i := range p.r.picks {
		lines = append(lines, p.r.picks[i].reached())
	}
	return append(lines, p.r.notes...)
}

// restore is the state of PlanRestore.
type restore struct {
	RestoreOptions
	a         *Admin
	untilMS   int64     // 0 = the moment of the backup
	scanUntil time.Time // see scanWait

	all       []plan.Summary
	place     plan.Place
	picks     []pick
	usersFrom string // the backup that has the users
	// notes name what is left out, and short those of them that make Restore fail in the end.
	notes, short []string
}

// PlanRestore chooses the backups and checks all tables before the first is created, so that a
// foreseeable failure does not leave half of them restored. It changes nothing. Its messages name the
// options as the shell's flags.
func (a *Admin) PlanRestore(ctx context.Context, o RestoreOptions) (*RestorePlan, error) {
	r := &restore{RestoreOptions: o, a: a, scanUntil: scanDeadline(ctx)}
	if !o.Until.IsZero() {
		r.untilMS = o.Until.UnixMilli()
	}
	if err := cmp.Or(o.Check(), ctx.Err()); err != nil {
		return nil, err
	}
	if err := r.chooseTables(ctx); err != nil {
		return nil, err
	}
	details, err := r.preview(ctx)
	if err != nil {
		return nil, err
	}
	if r.noteForeignPlace(); o.All {
		if err := r.accountForTheRest(); err != nil {
			return nil, err
		}
	}
	p := &RestorePlan{r: r, Notes: r.notes, Details: strings.Split(details, "\n")[1:]}
	for _, one := range r.picks {
		t := RestoredTable{Name: one.name, SavedAs: one.Name, Backup: one.backup.ID, Bytes: one.Bytes}
		if one.untilMS > 0 {
			t.Until = time.UnixMilli(one.untilMS).UTC()
		}
		p.Tables = append(p.Tables, t)
	}
	if o.Users {
		users, err := r.savedUsers(ctx, "look")
		if err != nil {
			return nil, err
		}
		p.NewUsers, p.TakenUsers = users.Free, users.Taken
	}
	return p, nil
}

// Check returns an error if the options contradict each other.
func (o RestoreOptions) Check() error {
	switch {
	case o.All == (o.Table != ""):
		return misuse("specify either one table or all", "")
	case o.All && o.As != "":
		return misuse("--as can only be used with a single table, not with all", "")
	case !o.All && o.Users:
		return misuse("--users can only be used with all", "")
	case !o.Until.IsZero() && (o.Latest || o.Until.UnixMilli() <= 0):
		return misuse("--until must be either a time after 1970 or latest", "")
	}
	return nil
}

func (r *restore) chooseTables(ctx context.Context) (err error) {
	if r.all, err = r.a.Backups(ctx, r.From); err == nil {
		err = r.readPlace(ctx)
	}
	switch {
	case err != nil:
		return err
	case r.All:
		return r.chooseAll()
	}
	return r.chooseOne()
}

// momentText keeps the milliseconds, so that its result can be passed to --until.
func momentText(unixMS int64) string { return time.UnixMilli(unixMS).UTC().Format(time.RFC3339Nano) }

// readPlace reads what has become of the tables since their backups. Servers of the first release
// cannot tell, and a damaged record must not stand in the way of the backups themselves.
func (r *restore) readPlace(ctx context.Context) (err error) {
	r.place, err = Call(ctx, r.a, metacmd.BackupPlace, r.From)
	if err == nil && r.place.Owner.Cluster == "" && (r.All || r.timed()) {
		r.note("%s has no record of changes to tables, indexes and plans after its backups; those changes are not "+
			"restored, and tables are selected by their names in the backups", r.From)
	}
	if _, refused := errors.AsType[*Refusal](err); !refused {
		return err
	}
	switch older := errors.Is(err, client.ErrNotSupported); {
	case !older && (r.timed() || leavesUnknown(err)) && r.Backup == "":
		return fmt.Errorf("%w; use --backup to select tables by their names in a specific backup", err)
	case !older || r.timed():
		r.note("cannot determine what happened to the tables after their backups: %v", err)
	}
	return nil
}

// leavesUnknown reports whether a command has failed without saying anything about the content of a store.
func leavesUnknown(err error) bool {
	if refusal, refused := errors.AsType[*Refusal](err); refused {
		return refusal.Code == fault.StoreFailed || refusal.Code == fault.Unavailable || IsUnknownOutcome(err)
	}
	return err != nil
}

// preview has each table checked and gives it its moment. Of all tables it leaves out those that
// were dropped by then, and the older of two with one name. It returns lines that tell how far each
// is archived and when it lost records.
func (r *restore) preview(ctx context.Context) (details string, _ error) {
	picks := r.picks
	r.picks = nil
	for _, p := range picks {
		dropped, err := r.check(ctx, &p)
		taken := "table " + strconv.Quote(p.name) + " already exists: rename it, or restore under another name with --as"
		switch {
		case err != nil:
			return "", err
		case dropped:
			r.note("table %s is not restored because it was dropped; to restore it, run backup restore %s %s --backup %s",
				p.name, r.From, p.Name, p.backup.ID)
			continue
		case slices.ContainsFunc(r.picks, func(other pick) bool { return other.name == p.name }):
			r.note("table %s in backup %s is not restored: a newer table has the same name", p.Name, p.backup.ID)
			continue
		case p.preview.NameTaken && !r.DryRun:
			return "", failure(ErrTableExists, "%s", taken)
		case p.preview.NameTaken:
			details += "\nthe restore would be rejected: " + taken
		}
		if err := r.account(&p); err != nil {
			return "", err
		}
		r.noteRedisDatabase(ctx, &p)
		r.picks, details = append(r.picks, p), details+describeReach(p.Name, p.preview.Reach)
	}
	if len(r.picks) == 0 {
		return "", failure(ErrState, "there is no table to restore: %s", strings.Join(r.notes, "; "))
	}
	return details, nil
}

// check sets the moment and the preview of a table, unless it is one of all and was dropped by then.
func (r *restore) check(ctx context.Context, p *pick) (dropped bool, err error) {
	p.untilMS = r.untilMS
	if err = r.ask(ctx, p); err != nil && r.All && p.untilMS > 0 {
		p.untilMS = 0 // the archive of a dropped table does not go that far
		if r.ask(ctx, p) == nil && r.dropped(p) {
			return true, nil
		}
	}
	if err != nil || r.dropped(p) || !r.Latest {
		return err == nil && r.dropped(p), err
	}
	return false, r.reachLatest(ctx, p)
}

// dropped reports whether a restore of all tables to a moment leaves one out. The archive's time of
// the drop comes first, since that is what --dry-run offers a moment before.
func (r *restore) dropped(p *pick) bool {
	if !r.All || !r.timed() {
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
func (r *restore) reachLatest(ctx context.Context, p *pick) error {
	switch {
	case p.preview.Unread:
		return p.unread()
	case p.preview.Unarchived && r.All:
		r.note("table %s has no archive in %s, so its backup is the latest available state", p.name, r.From)
		return nil
	case p.preview.UntilMS == 0:
		return failure(ErrState, "%s; only the backup itself can be restored, without --until. Restoring to a later "+
			"time requires an archive, and a backup that was made after archiving started",
			cmp.Or(p.preview.Gap, "no changes are archived after this backup"))
	case p.preview.Gap != "":
		return failure(ErrState, "%s; use --dry-run without --until to see which times can be restored", p.preview.Gap)
	case p.preview.UntilMS < p.preview.SavedMS:
		if stepped, err := r.stepBack(ctx, p); !stepped {
			return err
		}
	}
	if p.untilMS = p.preview.UntilMS; p.preview.Transactions { // which of them are left out depends on the moment
		return r.ask(ctx, p)
	}
	return nil
}

// stepBack replaces p by the table's previous backup, if the archive leads from there to a moment
// after p's backup began.
func (r *restore) stepBack(ctx context.Context, p *pick) (stepped bool, err error) {
	if began, _ := plan.Began(p.backup.ID); began.IsZero() || r.Backup != "" || p.preview.UntilMS < began.UnixMilli() {
		return false, nil
	}
	before := pick{name: p.name}
	older := r.all[:slices.IndexFunc(r.all, func(b plan.Summary) bool { return b.ID == p.backup.ID })]
	if before.savedTable, err = r.newest(older, "", numbered(p.Number)); err != nil || before.backup == nil {
		return false, err
	}
	err = r.ask(ctx, &before)
	stepped = err == nil && before.preview.Gap == "" && before.preview.UntilMS >= max(before.preview.SavedMS, p.preview.UntilMS)
	switch {
	case leavesUnknown(err):
		return false, err
	case before.preview.Unread:
		return false, before.unread()
	case stepped:
		*p = before
	}
	return stepped, nil
}

// unread is the error for a preview that could not read the archive.
func (p *pick) unread() error {
	return &Refusal{Code: fault.StoreFailed, Text: "the archive of " + p.Name + " could not be read: " + p.preview.Gap}
}

// describeReach lists the end of a table's change archive and the mass deletions in it, each line
// beginning with a newline. For each deletion it offers the millisecond before as --until.
func describeReach(table string, r plan.Reach) (lines string) {
	if r.UntilMS == 0 {
		return ""
	}
	if lines = "\n" + table + ": changes are archived up to " + momentText(r.UntilMS); r.Gap != "" {
		lines += "; " + r.Gap
	}
	for _, l := range r.Losses {
		lines += fmt.Sprintf("\n%s: %s at %s; to restore to just before that, use --until %s", table, l.What,
			momentText(l.UnixMS), momentText(l.UnixMS-1))
	}
	return lines
}

// arguments are shared by the text commands backup.check and backup.restore, so that the check
// covers the same request.
func (r *restore) arguments(p *pick) []string {
	return []string{r.From, p.backup.ID, p.Name, p.name, orDash("until", p.untilMS), orDash("replicas", r.Replicas)}
}

// Restore carries a plan out. It restores the tables in order and stops at the first error; those that
// were restored by then are kept. The replica servers fetch the files themselves.
//
// With wait it waits for each table to serve, and abandons a restore that gets stuck. If ctx ends, the
// restore under way continues on the servers. The error has the kind ErrIncomplete if all tables of the
// plan were made, but some table or moment that was asked for is not among them.
func (a *Admin) Restore(ctx context.Context, p *RestorePlan, wait bool) error {
	if p == nil || p.r == nil {
		return misuse("the plan was not returned by PlanRestore", "")
	}
	r := *p.r
	if r.a = a; r.DryRun {
		return misuse("the plan is from a dry run and cannot be executed", "")
	}
	var started []string
	partly := func(err error) error {
		if len(started) == 0 {
			return err
		}
		return unfinished(err, "the restore stopped after "+strings.Join(started, ", "),
			"run ls -s all and user list to see what is missing")
	}
	for _, one := range r.picks {
		if err := r.one(ctx, &one, wait); err != nil {
			return partly(fmt.Errorf("table %s: %w", one.Name, err))
		}
		started = append(started, one.name)
	}
	if r.Users {
		users, err := r.savedUsers(ctx, "add")
		if err != nil {
			return partly(err)
		}
		const none = "no users or roles"
		a.say("created: %s; left unchanged: %s", cmp.Or(strings.Join(users.Free, ", "), none),
			cmp.Or(strings.Join(users.Taken, ", "), none))
	}
	if len(r.short) > 0 {
		return &Failure{Kind: ErrIncomplete, What: "the restore is missing some of the requested data",
			Why: strings.Join(r.short, "; "), Advice: "run ls -s all to see the tables that were created"}
	}
	return nil
}

func (r *restore) one(ctx context.Context, p *pick, wait bool) error {
	if _, err := Call(ctx, r.a, metacmd.BackupRestore, r.arguments(p)...); err != nil {
		return err
	}
	if r.a.say("table %s is being restored as %s", p.Name, p.name); !wait {
		return nil
	}
	switch err := r.a.WaitStarted(ctx, JobRestore, p.name); {
	case errors.Is(err, ErrStuck):
		_, abandonErr := r.a.CancelJob(ctx, JobRestore, p.name)
		return timeouts.Expose(errors.Join(err, abandonErr))
	case err != nil:
		return err
	}
	return afterJobStart(JobRestore, p.name, r.a.step(ctx, func(ctx context.Context) error { return r.a.outcome(ctx, JobRestore, p.name, true) }))
}

// savedUsers divides the users and roles of the backup by whether their names are free in this
// cluster. If do is "add" rather than "look", it also creates the free ones.
func (r *restore) savedUsers(ctx context.Context, do string) (plan.Users, error) {
	return Call(ctx, r.a, metacmd.BackupUsers, r.From, r.usersFrom, do)
}
