package cluster

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/dryrun"
	"github.com/arionkv/arion/shell/render"
)

// JobVerbs returns the commands that manage all kinds of background job in the cluster. A job's name consists of
// its kind and the object that it works on, as in "split:temp.0". The name is unique, because an object has at
// most one job of each kind at a time.
func JobVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use: "job list", Short: "list the background jobs: splits, compactions, drains, backups and restores",
			Example: "job list\njob list -o json",
			Run:     cli.Inspect(runJobList), Related: []string{"job wait", "job cancel", "cluster status"},
		}, {
			Use: "job show <job>", Short: "show one job; use the name from job list",
			Example: "job show split:temp.0\njob show drain:127.0.0.1:34803 -o json",
			Min:     1, Max: 1, Run: onJob(runJobShow),
		}, {
			Use: "job wait <job>", Short: "wait until a job is done, and show its progress",
			Example: "job wait split:temp.0\njob wait drain:127.0.0.1:34803",
			Min:     1, Max: 1, Run: onJob(runJobWait),
		}, {
			Use: "job cancel <job>", Short: "cancel a split, a drain, a backup or a restore",
			Example: "job cancel split:temp.0 --dry-run\njob cancel drain:127.0.0.1:34803 --dry-run",
			Min:     1, Max: 1, Run: onJob(runJobCancel), Changes: true,
		},
	}
}

func showJobs(ctx context.Context, c *cli.Run, a *admin.Admin, jobs ...admin.Job) error {
	c.Columns("job", "state", "percent", "left")
	named := c.ShardNames(ctx, a)
	for _, j := range jobs {
		if j.Kind == admin.JobSplit {
			j.Object = named(j.Object)
		}
		c.Row(j.Name(), c.ForPeople(admin.DescribeState(j.State), j.State), cli.PercentCell(j.Percent), cli.OrNil(c.ForPeople(cli.Singulars(j.Left), j.Left)))
	}
	if len(jobs) == 0 {
		return c.Done(render.Summary{Text: "no background jobs are running"})
	}
	return c.Done(render.Summary{})
}

// onJob returns the run function of a command whose argument is a job name of the form kind:object. The name
// is split at the first colon, since the object may be host:port.
func onJob(run func(ctx context.Context, c *cli.Run, kind, object string) error) func(context.Context, *cli.Run) error {
	return func(ctx context.Context, c *cli.Run) error {
		kind, object, _ := strings.Cut(c.Text(0), ":")
		if object == "" || !slices.Contains([]string{"split", "compact", "drain", "backup", "restore", "bulk_load", "index"}, kind) {
			return cli.Usagef(cli.Quoted(c.Text(0)) + " is not a job name; use split:TABLE.SHARD, compact:TABLE, " +
				"drain:NODE, backup:PLAN, restore:TABLE, bulk_load:TABLE or index:TABLE/INDEX, as shown by job list")
		}
		return run(ctx, c, kind, object)
	}
}

func runJobList(ctx context.Context, c *cli.Run, a *admin.Admin) error {
	jobs, err := a.Jobs(ctx)
	if err != nil {
		return err
	}
	return showJobs(ctx, c, a, jobs...)
}

func runJobShow(ctx context.Context, c *cli.Run, kind, object string) error {
	return c.Administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		object, err := jobObject(ctx, a, kind, object)
		if err != nil {
			return err
		}
		j, err := a.Job(ctx, kind, object)
		if err != nil {
			return err
		}
		if j == nil {
			return noJob(c)
		}
		return showJobs(ctx, c, a, *j)
	})
}

// jobObject returns the name of a job's object as job list shows it. For a drain, that is the node's
// advertised address.
func jobObject(ctx context.Context, a *admin.Admin, kind, object string) (string, error) {
	if kind != admin.JobDrain {
		return object, nil
	}
	node, err := cli.FindNode(ctx, a, object)
	return node.Name, err
}

// noJob reports that the job does not exist and sets the status ExitNotFound. This does not stop a script.
func noJob(c *cli.Run) error {
	c.Exit = cli.ExitNotFound
	return c.Done(render.Summary{Code: cli.CodeNotFound, Text: "no job " + c.Text(0) + " is running"})
}

func runJobWait(ctx context.Context, c *cli.Run, kind, object string) error {
	return c.AdministerFor(ctx, cli.JobWait, func(ctx context.Context, a *admin.Admin) error {
		if kind == admin.JobSplit {
			return awaitSplit(ctx, c, a, object)
		}
		err := c.Brief(ctx, func(ctx context.Context) (err error) {
			object, err = jobObject(ctx, a, kind, object)
			return err
		})
		if err != nil {
			return err
		}
		if err := a.WaitJob(ctx, kind, object); errors.Is(err, admin.ErrNoJob) {
			return noJob(c)
		} else if err != nil {
			return err
		}
		return c.Done(render.Summary{Text: c.Text(0) + " is done"})
	})
}

// awaitSplit waits for a shard's split to finish, and prints the slots that the shard has afterwards. The
// cluster keeps no history of finished splits. If no split is in progress, awaitSplit therefore cannot tell
// whether the shard was split earlier.
func awaitSplit(ctx context.Context, c *cli.Run, a *admin.Admin, name string) error {
	s, ran, err := a.WaitSplit(ctx, name)
	switch {
	case err != nil:
		return err
	case !ran:
		return c.Done(cli.SummaryWith("no split of "+name+" is in progress; the shard has the slots "+s.Slots(), "slots",
			s.Slots()))
	}
	return c.Done(cli.SummaryWith(c.Text(0)+" is done", "slots", s.Slots()))
}

// runJobCancel cancels a job. It does not look the job up first, because the meta servers decide whether it
// can still be cancelled. Bulk loads have their own command, because cancelling one may need --forced.
func runJobCancel(ctx context.Context, c *cli.Run, kind, object string) error {
	p := cli.Plan{Act: "cancel " + c.Text(0), Object: object}
	switch kind {
	case admin.JobBulkLoad:
		return cli.Usagef("to cancel a bulk load, run: bulk_load cancel " + object)
	case admin.JobIndex:
		return cli.Usagef("to cancel an index build, run: index drop " + strings.Replace(object, "/", " ", 1))
	case admin.JobCompact:
		return cli.Usagef("a compaction cannot be cancelled; run job wait " + c.Text(0) + " to wait until it finishes")
	case admin.JobBackup:
		p.Radius = "the backup plan is cancelled too, and creates no further backups"
	}
	return dryrun.Change(ctx, c, dryrun.Fixed(p), func(ctx context.Context, a *admin.Admin) error {
		return c.Message(a.CancelJob(ctx, kind, object))
	})
}
