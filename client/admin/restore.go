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
	"github.com/arionkv/arion/client/internal/timeouts"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/ops/metacmd"
)

// RestoreOptions specify what to restore. Exactly one of Table and All must be set.
type RestoreOptions struct {
	From   string // the URL of the store
	Table  string
	As     string // the name of the new table, if different from Table
	All    bool
	Users  bool   // with All, also restore users and roles, except those whose names are in use
	Backup string // the ID of a backup; the default is the newest backup that contains the table
	// Until replays archived changes up to the given time, and Latest replays them to the end of the archive.
	// If neither is set, tables are restored to their state in the backup.
	Until    time.Time
	Latest   bool
	Replicas int // 0 keeps the replica count of the backup
	// A restore omits the records that have expired by now. To keep those that were visible at the restored moment,
	// ExtendTTL postpones their expiry by whole seconds, and ClearTTL makes them permanent.
	ExtendTTL time.Duration
	ClearTTL  bool
	// DryRun reports a table name that is already in use in RestorePlan.Details instead of failing. A dry-run
	// plan cannot be executed.
	DryRun bool
}

// RestorePlan describes a restore whose backups have been selected, and checked by the meta servers. A
// restore always creates new tables, and never overwrites an existing one. The fields are informational:
// changing them does not affect the restore.
type RestorePlan struct {
	Tables []RestoredTable
	// Notes describe what will not be restored, and what has changed since the backups were made.
	Notes []string
	// Details contains lines that show how far each table's changes are archived, and when records were deleted
	// in bulk.
	Details []string
	// NewUsers are the users and roles that will be created. TakenUsers are those that already exist and will
	// not be changed.
	NewUsers, TakenUsers []string

	r *restore
}

// RestoredTable is one table of a RestorePlan.
type RestoredTable struct {
	Name    string
	SavedAs string    // the table's name in the backup
	Backup  string    // the ID of the backup
	Until   time.Time // the time to restore to; zero means the time of the backup
	Bytes   int64     // the size of one replica
}

// Report returns one line for each table, with the time that the table is restored to, followed by the notes and
// by what happens to expired records.
func (p *RestorePlan) Report() (lines []string) {
	if p == nil || p.r == nil {
		return nil
	}
	for i := range p.r.picks {
		lines = append(lines, p.r.picks[i].reached())
	}
	return append(append(lines, p.r.notes...), p.r.expiries())
}

// restore holds the working state of PlanRestore.
type restore struct {
	RestoreOptions
	a         *Admin
	untilMS   int64     // 0 means the time of the backup
	scanUntil time.Time // see scanWait

	all       []plan.Summary
	place     plan.Place
	picks     []pick
	usersFrom string // the backup from which users are restored
	// notes describe what will not be restored. short contains those notes that make Restore return
	// ErrIncomplete at the end.
	notes, short []string
}

// PlanRestore selects the backups for a restore and checks all tables before any is created, so that a
// predictable failure does not leave the restore half done. It makes no changes. Its messages refer to the
// options by the names of the shell's flags.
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
	case o.ClearTTL && o.ExtendTTL != 0:
		return misuse("specify either --extend_ttl or --clear_ttl", "")
	case o.ExtendTTL != 0 && o.ExtendTTL < time.Second:
		return misuse("--extend_ttl must be at least one second", "")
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

// momentText formats a time with millisecond precision, so that the result can be passed to --until.
func momentText(unixMS int64) string { return time.UnixMilli(unixMS).UTC().Format(time.RFC3339Nano) }

// readPlace reads the store's record of what happened to the tables after their backups. A missing record is
// not an error, because old backups have none, and a damaged record must not
// prevent restoring the backups themselves.
func (r *restore) readPlace(ctx context.Context) (err error) {
	r.place, err = Call(ctx, r.a, metacmd.BackupPlace, r.From)
	if err == nil && r.place.Owner.Cluster == "" && (r.All || r.timed()) {
		r.note("%s has no record of changes to tables, indexes and plans after its backups; those changes are not "+
			"restored, and tables are selected by their names in the backups", r.From)
	}
	if _, refused := errors.AsType[*Refusal](err); !refused {
		return err
	}
	if (r.timed() || leavesUnknown(err)) && r.Backup == "" {
		return fmt.Errorf("%w; use --backup to select tables by their names in a specific backup", err)
	}
	r.note("cannot determine what happened to the tables after their backups: %v", err)
	return nil
}

// leavesUnknown reports whether err is a failure that reveals nothing about the contents of the store, such
// as an unreachable store.
func leavesUnknown(err error) bool {
	if refusal, refused := errors.AsType[*Refusal](err); refused {
		return refusal.Code == fault.StoreFailed || refusal.Code == fault.Unavailable || IsUnknownOutcome(err)
	}
	return err != nil
}

// preview checks each selected table and determines the point in time to which the table will be restored. When
// all tables are being restored, preview omits any table that had been dropped by that time. If two tables have
// the same name, it omits the older table.
//
// The returned text shows, for each table, the time up to which changes are archived and the times at which
// records were deleted in bulk.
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
			details += "\nthe restore would be refused: " + taken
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

// check sets the restore time and the preview of a table. When restoring all tables, it instead reports
// whether the table had been dropped by that time.
func (r *restore) check(ctx context.Context, p *pick) (dropped bool, err error) {
	p.untilMS = r.untilMS
	if err = r.ask(ctx, p); err != nil && r.All && p.untilMS > 0 {
		p.untilMS = 0 // the archive of a dropped table stops before the requested time
		if r.ask(ctx, p) == nil && r.dropped(p) {
			return true, nil
		}
	}
	if err != nil || r.dropped(p) || !r.Latest {
		return err == nil && r.dropped(p), err
	}
	return false, r.reachLatest(ctx, p)
}

// dropped reports whether a point-in-time restore of all tables must omit a table, because the table had been
// dropped by the time being restored.
//
// A drop can be recorded both in the change archive and in the store's list of tables. The archive's drop time
// takes precedence, because --dry-run uses that time when it suggests restoring to just before the drop.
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

// reachLatest sets a table's restore time to the end of its archive. If the archive ends while the selected
// backup was being made, the restore starts from the previous backup instead. If there is no previous backup,
// the selected backup is the latest available state.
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
	// which transactions are omitted depends on the restore time
	p.untilMS = p.preview.UntilMS
	if p.preview.Transactions {
		return r.ask(ctx, p)
	}
	return nil
}

// stepBack switches p from the selected backup to the table's previous backup. It does so only if the change
// archive has no gap from the previous backup until after the selected backup started.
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

// unread returns the error for a preview that could not read the archive.
func (p *pick) unread() error {
	return &Refusal{Code: fault.StoreFailed, Text: "the archive of " + p.Name + " could not be read: " + p.preview.Gap}
}

// describeReach describes where a table's change archive ends and which mass deletions it contains. Each line
// starts with a newline. For each deletion, it suggests the preceding millisecond as a value for --until.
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

// arguments returns the arguments for both backup.check and backup.restore, so that the check covers exactly
// the request that is later executed.
func (r *restore) arguments(p *pick) []string {
	args := []string{r.From, p.backup.ID, p.Name, p.name, orDash("until", p.untilMS), orDash("replicas", r.Replicas)}
	switch {
	case r.ClearTTL:
		return append(args, "clear_ttl")
	case r.ExtendTTL > 0:
		return append(args, orDash("extend_ttl", int64(r.ExtendTTL/time.Second)))
	}
	return args
}

// Restore executes a plan. It restores the tables in order and stops at the first error, keeping the tables
// that were already restored. The replica servers fetch the backup files themselves.
//
// If wait is set, Restore waits until each table is available, and abandons a restore that gets stuck. If ctx
// is done, the restore in progress continues on the servers. The error matches ErrIncomplete if all tables in
// the plan were created, but a requested table or restore time could not be included.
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

// savedUsers divides the users and roles in the backup into two groups, depending on whether their names already
// exist in this cluster. The last argument is "look" or "add". With "add", savedUsers also creates the users and
// roles that do not exist yet.
func (r *restore) savedUsers(ctx context.Context, do string) (plan.Users, error) {
	return Call(ctx, r.a, metacmd.BackupUsers, r.From, r.usersFrom, do)
}
