package tables

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/internal/optionalreply"
	"github.com/arionkv/arion/ops/metacmd"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
)

// swapTimeout is the timeout for swapping two tables. It is longer than the internal timeout of admin.ApplySwap.
const swapTimeout = 2 * time.Minute

// buildTimeout limits the wait for index builds, which may be blocked indefinitely, for example by a full
// disk.
const buildTimeout = 5 * time.Minute

func swapFlags(fs *pflag.FlagSet) {
	fs.Bool("no_wait", false, "swap immediately, even if an index of either table is still being built")
	fs.String("token", "",
		"perform the swap with this token unless it has already been done; --dry-run and errors print the token")
}

func runSwap(ctx context.Context, c *cli.Run) error {
	if err := c.RefuseEmpty("token"); err != nil {
		return err
	}
	both := "tables " + cli.Quoted(c.Text(0)) + " and " + cli.Quoted(c.Text(1))
	var swap admin.Swap
	look := func(ctx context.Context, a *admin.Admin) (_ cli.Plan, err error) {
		if token := c.FlagText("token"); token != "" {
			swap, err = admin.Call(ctx, a, metacmd.TableSwapPlan, c.Text(0), c.Text(1), token)
		} else {
			swap, err = a.PlanSwap(ctx, c.Text(0), c.Text(1))
		}
		radius := "the clients of each table will see the other table's records; token " + swap.Token
		token := []render.Field{{Name: "token", Value: swap.Token}}
		return cli.Plan{Act: "swap " + both, Radius: radius, Object: c.Text(0), Notes: swap.Notes, Fields: token}, err
	}
	if !c.FlagOn("no_wait") && !c.Previews() && !c.Flags.Changed("token") {
		if err := awaitBuilds(ctx, c); err != nil {
			return err
		}
	}
	return c.ChangeFor(ctx, swapTimeout, look, func(ctx context.Context, a *admin.Admin) error {
		_, err := a.ApplySwap(ctx, swap)
		if admin.IsUnknownOutcome(err) || errors.Is(err, admin.ErrUnfinished) {
			again := fmt.Sprintf("table swap %s %s --token %s", cli.AsWord(c.Text(0)), cli.AsWord(c.Text(1)), swap.Token)
			return &cli.Refusal{Code: "UNFINISHED", What: "the swap of " + both + " could not be confirmed", Cause: err.Error(),
				Try: again + " completes it; without the token, the command may swap the tables back", Exit: cli.ExitHalfDone(err)}
		}
		if err != nil {
			return err
		}
		return c.Done(cli.WithNotes(render.Summary{Text: both + " are swapped", Fields: []render.Field{{Name: "token", Value: swap.Token}}}, swap.Notes))
	})
}

// awaitBuilds waits for the running index builds of the two tables that are about to be swapped. It ignores
// errors, because it must remain possible to replace an unresponsive table. Any index that is still unfinished
// is reported in the notes of the swap's plan.
func awaitBuilds(ctx context.Context, c *cli.Run) error {
	var builds []admin.Job
	for _, table := range c.Texts(0) {
		builds = append(builds, buildsOf(ctx, c, table)...)
	}
	deadline := time.Now().Add(buildTimeout)
	for _, job := range builds {
		c.Say("waiting for %s; use --no_wait to swap without waiting", job.Name())
		err := c.AdministerFor(ctx, time.Until(deadline), func(ctx context.Context, a *admin.Admin) error {
			return a.WaitJob(ctx, job.Kind, job.Object)
		})
		if ctx.Err() != nil {
			return err
		}
	}
	return nil
}

func buildsOf(ctx context.Context, c *cli.Run, table string) (builds []admin.Job) {
	limit := optionalreply.Timeout(ctx, c.Session.Timeout, admin.ProbeTimeout)
	// errors are ignored; see awaitBuilds
	_ = c.AdministerFor(ctx, limit, func(ctx context.Context, a *admin.Admin) error {
		all, err := a.Indexes(ctx, table)
		for _, x := range all {
			job, _ := a.Job(ctx, admin.JobIndex, admin.IndexJob(table, x.Name).Object)
			if job != nil && job.State == "building" {
				builds = append(builds, *job)
			}
		}
		return err
	})
	return builds
}
