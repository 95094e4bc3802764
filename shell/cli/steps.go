package cli

import (
	"context"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
)

// JobWait is the longest time that a command waits for a cluster job. Ctrl-C stops the wait earlier.
const JobWait = 24 * time.Hour

// Sleep waits for d. If ctx is done first, it returns ctx.Err().
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// OnTable runs f on the current table. A single session timeout covers connecting, routing and all retries.
// Verbs should decode their arguments before calling it, so that a usage error sends no write and time spent
// reading standard input does not count.
func (c *Run) OnTable(ctx context.Context, f func(context.Context, *client.Table) error) error {
	ctx, cancel := context.WithTimeout(ctx, c.Session.Timeout)
	defer cancel()
	t, err := c.Session.CurrentTable(ctx)
	if err != nil {
		return err
	}
	return f(ctx, t)
}

// Inspect adapts f to the Run function of a read-only administrative verb. f runs within a single session
// timeout.
func Inspect(f func(context.Context, *Run, *admin.Admin) error) func(context.Context, *Run) error {
	return func(ctx context.Context, c *Run) error {
		return c.Administer(ctx, func(ctx context.Context, a *admin.Admin) error { return f(ctx, c, a) })
	}
}

// Administer calls AdministerFor with the session timeout.
func (c *Run) Administer(ctx context.Context, f func(context.Context, *admin.Admin) error) error {
	return c.AdministerFor(ctx, c.Session.Timeout, f)
}

// AdministerFor connects if necessary and runs f, both within limit. The Admin shares the session's client,
// so f must not close it.
func (c *Run) AdministerFor(ctx context.Context, limit time.Duration, f func(context.Context, *admin.Admin) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	a, err := c.Session.pinnedAdmin(ctx)
	if err != nil {
		return err
	}
	say := func(text string) { c.Say("%s", text) }
	return f(ctx, a.With(admin.Options{Timeout: c.Session.Timeout, Metas: c.Session.Metas, Progress: say}))
}

// run calls the verb's function, applying --max_age to all its reads.
func (c *Run) run(ctx context.Context, v *Verb) error {
	if v.AnyReplica && c.Flags.Changed("max_age") {
		maxAge, err := parseDurationOrZero(c.FlagText("max_age"))
		if err != nil {
			return err
		}
		ctx = client.WithMaxAge(ctx, maxAge)
	}
	return v.Run(ctx, c)
}
