// Package dryrun lets the servers check the preview of a command, with the same code that checks the command itself.
package dryrun

import (
	"context"
	"errors"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/shell/cli"
)

type (
	// Look makes the plan of a command.
	Look = func(context.Context, *admin.Admin) (cli.Plan, error)
	// Act makes a change through the given context, and must return its error before it prints anything.
	Act = func(context.Context, *admin.Admin) error
)

// Change is like cli.Run.Change, but a preview fails with the error with which the servers would reject act.
func Change(ctx context.Context, c *cli.Run, look Look, act Act) error {
	return ChangeFor(ctx, c, c.Session.Timeout, look, act)
}

// ChangeFor is like Change, with the time limit of cli.Run.ChangeFor.
func ChangeFor(ctx context.Context, c *cli.Run, limit time.Duration, look Look, act Act) error {
	return c.ChangeFor(ctx, limit, Checked(look, act), act)
}

// Checked adds a dry run of act to the plan that look makes.
func Checked(look Look, act Act) Look {
	return func(ctx context.Context, a *admin.Admin) (cli.Plan, error) {
		p, err := look(ctx, a)
		p.Check = func(ctx context.Context, a *admin.Admin, _ *cli.Plan) error {
			err := admin.DryRun(ctx, func(ctx context.Context) error { return act(ctx, a) })
			if admin.IsUnknownOutcome(err) || errors.Is(err, client.ErrTimeout) || errors.Is(err, admin.ErrNotReady) {
				return client.ErrNotSupported // there is no verdict, so the preview says that it is unchecked
			}
			return err
		}
		return p, err
	}
}

// Fixed is the Look of a plan that does not depend on the state of the cluster.
func Fixed(p cli.Plan) Look {
	return func(context.Context, *admin.Admin) (cli.Plan, error) { return p, nil }
}
