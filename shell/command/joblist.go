package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/shell/render"
)

// The cluster has no registry of jobs. A job is a view of other state: a shard that is splitting, a
// plan with a running backup, a node that is out of service. Most jobs simply vanish when they end,
// whether they succeeded, failed or were cancelled. Waiting therefore has two parts: followJob
// polls until the job is gone, and awaitOutcome then looks for its effect. Scripts rely on the
// second, for example before they switch off a drained node.

// jobVerbs show all that the cluster works at in the background, of whatever kind.
// A job is named by its kind and its object: there is one of a kind at a time.
func jobVerbs() []verb {
	return []verb{
		{
			use: "job list", short: "list what runs in the background: splits, compactions, drains, backups, restores",
			example: "job list\njob list -o json",
			run:     inspect(runJobList), related: []string{"job wait", "job cancel", "cluster status"},
		}, {
			use: "job show <job>", short: "show one job, named as job list names it",
			example: "job show split:temp.0\njob show drain:127.0.0.1:34803 -o json",
			min:     1, max: 1, run: runJobShow,
		}, {
			use: "job wait <job>", short: "wait until a job is done, showing how far it is",
			example: "job wait split:temp.0\njob wait drain:127.0.0.1:34803",
			min:     1, max: 1, run: runJobWait,
		}, {
			use: "job cancel <job>", short: "give up a split, a drain, a backup or a restore",
			example: "job cancel split:temp.0 --dry-run\njob cancel drain:127.0.0.1:34803 --dry-run",
			min:     1, max: 1, run: runJobCancel, changes: true,
		},
	}
}

// percentCell leaves the cell empty for a job that does not measure its progress.
func percentCell(percent int) any {
	if percent == ops.Unknown {
		return nil
	}
	return percent
}

func (c *verbRun) showJobs(jobs ...ops.Job) error {
	c.columns("job", "state", "percent", "left")
	for _, j := range jobs {
		c.row(j.Name(), j.State, percentCell(j.Percent), orNil(j.Left))
	}
	if len(jobs) == 0 {
		return c.done(render.Summary{Text: "nothing runs in the background"})
	}
	return c.done(render.Summary{})
}

// jobName splits kind:object at the first colon, since the object may be host:port.
func jobName(text string) (kind, object string, err error) {
	kind, object, ok := strings.Cut(text, ":")
	if !ok || object == "" || !slices.Contains([]string{"split", "compact", "drain", "backup", "restore", "bulk_load"}, kind) {
		return "", "", usagef(quoted(text) + " names no job; say split:TABLE.SHARD, compact:TABLE, drain:NODE, backup:PLAN, restore:TABLE or bulk_load:TABLE, as job list shows them")
	}
	return kind, object, nil
}

// findJob returns the running job, or nil. There are two exceptions: a finished drain is returned
// until the node is resumed, and a bulk load that failed or never existed is an error.
func (c *verbRun) findJob(ctx context.Context, a *admin.Admin, kind, object string) (*ops.Job, error) {
	switch kind {
	case "split":
		s, err := c.namedShard(ctx, a, object)
		return jobOf(ops.Splits([]ops.Shard{s}), s.Name), err
	case "compact":
		return c.session.cluster(a).Compaction(ctx, object)
	case "backup":
		plans, err := c.session.cluster(a).BackupPlans(ctx)
		return jobOf(ops.Backups(plans), object), err
	case "bulk_load":
		return c.loadJob(ctx, a, object)
	case "restore":
		tables, err := c.session.cluster(a).Restores(ctx)
		return jobOf(ops.Restores(tables), object), err
	}
	drains, err := c.session.cluster(a).Drains(ctx)
	return jobOf(drains, object), err
}

func jobOf(jobs []ops.Job, object string) *ops.Job {
	if i := slices.IndexFunc(jobs, func(j ops.Job) bool { return j.Object == object }); i >= 0 {
		return &jobs[i]
	}
	return nil
}

func runJobList(ctx context.Context, c *verbRun, a *admin.Admin) error {
	jobs, err := c.session.cluster(a).Jobs(ctx)
	if err != nil {
		return err
	}
	return c.showJobs(jobs...)
}

func runJobShow(ctx context.Context, c *verbRun) error {
	kind, object, err := jobName(c.text(0))
	if err != nil {
		return err
	}
	return c.administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		j, err := c.findJob(ctx, a, kind, object)
		if err != nil {
			return err
		}
		if j == nil {
			return c.noJob()
		}
		return c.showJobs(*j)
	})
}

// noJob ends the result with the answer that there is no such job. It does not stop a script.
func (c *verbRun) noJob() error {
	c.exit = ExitNotFound
	return c.done(render.Summary{Code: codeNotFound, Text: "no job " + c.text(0) + " is running"})
}

func runJobWait(ctx context.Context, c *verbRun) error {
	kind, object, err := jobName(c.text(0))
	if err != nil {
		return err
	}
	return c.administerFor(ctx, jobWait, func(ctx context.Context, a *admin.Admin) error {
		if kind == "split" {
			return c.awaitSplit(ctx, a, object)
		}
		switch found, err := c.awaitOutcome(ctx, a, kind, object); {
		case err != nil:
			return err
		case !found:
			return c.noJob()
		}
		return c.done(render.Summary{Text: c.text(0) + " is done"})
	})
}

// awaitOutcome waits for a job other than a split, and fails unless it has succeeded. A short job
// may end before the first poll, so one that is not running is looked for by what it left behind.
func (c *verbRun) awaitOutcome(ctx context.Context, a *admin.Admin, kind, object string) (found bool, err error) {
	ran, err := c.followJob(ctx, a, kind, object)
	switch {
	case err != nil, kind == "bulk_load": // loadJob has checked the result
		return true, err
	case kind == "backup":
		if _, err = c.lastBackup(ctx, a, object, ""); !ran && errors.Is(err, errNoBackup) {
			return false, nil
		}
		return true, err
	case !ran:
		return c.endedBefore(ctx, a, kind, object)
	}
	return true, c.checkOutcome(ctx, a, kind, object)
}

// endedBefore reports whether a restore or compaction that is not running has succeeded earlier. A
// missing table is an error, as it is when a restore is abandoned during the wait.
func (c *verbRun) endedBefore(ctx context.Context, a *admin.Admin, kind, table string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, c.session.Timeout)
	defer cancel()
	switch kind {
	case "restore":
		t, err := a.GetTable(ctx, table)
		return t.Envs[setting.RestoredFrom] != "", err
	case "compact":
		if _, err := a.CompactionProgress(ctx, table); !errors.Is(err, admin.ErrState) {
			return true, err
		}
	}
	return false, nil
}

// awaitSplit waits until a shard is not splitting, and ends the result. A cancelled split leaves no
// trace, except that the shard still has all its slots, so the shard is compared before and after.
// If there is no split to begin with, that cannot be done, and the result only states the slots.
func (c *verbRun) awaitSplit(ctx context.Context, a *admin.Admin, name string) error {
	before, err := c.namedShard(ctx, a, name)
	if err != nil {
		return err
	}
	if !before.Splitting() {
		return c.done(summaryWith("no split of "+name+" is under way; it has the slots "+before.Slots(), "slots", before.Slots()))
	}
	if _, err := c.followJob(ctx, a, "split", name); err != nil {
		return err
	}
	after, err := c.namedShard(ctx, a, name)
	if err != nil {
		return err
	}
	if before.AwaitsSplit() && after.LastSlot == before.LastSlot {
		return errors.New("the split was cancelled")
	}
	return c.done(summaryWith(c.text(0)+" is done", "slots", after.Slots()))
}

var (
	// errStuck: a job will not end unless somebody does something.
	errStuck     = errors.New("it cannot go on")
	errNoBackup  = errors.New("the backup was cancelled")
	errCalledOff = errors.New("the drain was called off: the node is in service")
)

// waitFor is followJob for a verb that has just started the job, which may be over before the first
// poll.
func (c *verbRun) waitFor(ctx context.Context, a *admin.Admin, kind, object string) error {
	_, err := c.followJob(ctx, a, kind, object)
	return c.afterJobStart(kind, object, err)
}

// afterJobStart is afterStart for an error that ended the wait for a job.
func (c *verbRun) afterJobStart(kind, object string, err error) error {
	job := kind + ":" + object
	return c.afterStart(err, job+" has started, but was not seen to end", "job wait "+asWord(job)+" goes on waiting")
}

// afterStart corrects the exit status of an error that came after the verb had changed something.
// ExitUnreachable and ExitBusy would tell a script that nothing was applied and that it may repeat
// the command. They become ExitInDoubt, with what has happened and the advice try. Errors that
// state an outcome, and nil, are returned as they are.
func (c *verbRun) afterStart(err error, what, try string) error {
	if err == nil || !slices.Contains([]int{ExitUnreachable, ExitBusy, ExitInDoubt}, failureOf(err, c.verb).Exit) {
		return err
	}
	return &refusal{code: "UNFINISHED", what: what, cause: err.Error(), try: try, exit: ExitInDoubt}
}

// followJob says how far a job is until it runs no more. ran is false if there was none.
//
// A nil error means that the job has ended, not that it has succeeded; see awaitOutcome. Cancelling
// ctx stops the waiting but not the job.
func (c *verbRun) followJob(ctx context.Context, a *admin.Admin, kind, object string) (ran bool, err error) {
	// said is the last progress that was printed, and moved the last time that the job was not
	// stuck. Only a drain can come unstuck by itself, so only that is given time.
	for said, moved := "", time.Now(); ; ran = true {
		var j *ops.Job
		err := c.brief(ctx, func(ctx context.Context) (err error) {
			j, err = c.findJob(ctx, a, kind, object)
			return err
		})
		switch {
		case err != nil || j == nil:
			return ran, err
		case j.State == "stuck":
			if kind != "drain" || time.Since(moved) > stuckAfter {
				return true, fmt.Errorf("%w: %s", errStuck, j.Left)
			}
		case kind == "drain" && j.State != "moving": // a drained node stays on the list
			return true, nil
		default:
			moved = time.Now()
		}
		if now := j.String(); now != said {
			said = now
			c.say("%s", now)
		}
		if err := sleep(ctx, poll); err != nil {
			return true, err
		}
	}
}

// checkOutcome verifies the effect of a restore or drain that has ended: the table must exist, and
// the node must still be out of service. Compactions have no result to check.
func (c *verbRun) checkOutcome(ctx context.Context, a *admin.Admin, kind, object string) error {
	return c.brief(ctx, func(ctx context.Context) (err error) {
		switch kind {
		case "restore":
			_, err = a.GetTable(ctx, object)
		case "drain":
			if j, err := c.findJob(ctx, a, kind, object); j == nil {
				return cmp.Or(err, errCalledOff)
			}
		}
		return err
	})
}

// runJobCancel sends the command that undoes the state behind a job. It does not look for the job
// first: the meta servers decide whether it is too late. Bulk loads have a verb of their own,
// because cancelling one may need --forced.
func runJobCancel(ctx context.Context, c *verbRun) error {
	kind, object, err := jobName(c.text(0))
	if err != nil {
		return err
	}
	p := plan{act: "cancel " + c.text(0), object: object}
	switch kind {
	case "split":
		return c.change(ctx, p.fixed, c.tell("shard.split", object, "cancel"))
	case "drain":
		return c.change(ctx, p.fixed, c.tell("node.resume", object))
	case "restore":
		return c.change(ctx, p.fixed, c.tell("backup.abandon", object))
	case "backup":
		p.radius = "its plan ends too, and makes no further backups"
		return c.change(ctx, p.fixed, c.tell("backup.cancel", object))
	case "bulk_load":
		return usagef("bulk_load cancel " + object + " ends it")
	}
	return usagef("a compaction cannot be called off; it ends by itself, and job wait " + c.text(0) + " waits for it")
}
