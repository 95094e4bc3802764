package cluster

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/warn"
)

func checkStopFlags(f *pflag.FlagSet) {
	f.BoolP("wait", "w", false, "wait until the server can be stopped safely")
	f.Duration("wait_for", 0, "like --wait, but wait at most this long")
}

// runCheckStop lists the raft groups that would lose their quorum if a server were stopped. If stopping the
// server is unsafe, the command exits with ExitNotFound, the status that is also used for a drain that cannot
// finish. A script is then aborted before it stops the server.
func runCheckStop(ctx context.Context, c *cli.Run) error {
	addr, timeout := c.Optional(0, ""), c.FlagDuration("wait_for")
	switch {
	case len(c.Args) > 0 && addr == "":
		return cli.Usagef("the address is empty; omit it to check every server")
	case timeout < 0:
		return cli.Usagef("--wait_for must not be negative")
	case timeout == 0 && c.FlagOn("wait"):
		timeout = cli.JobWait
	}
	total := timeout + c.Session.Timeout + 4*admin.ProbeTimeout
	return c.AdministerFor(ctx, total, func(ctx context.Context, a *admin.Admin) error {
		needs, err := needsAfter(ctx, a, addr, timeout)
		if err != nil {
			return err
		}
		return showNeeds(c, cmp.Or(addr, "any single server"), needs)
	})
}

// needsAfter waits until the server at addr can be stopped or the given timeout expires. It returns the raft
// groups that still need the server.
func needsAfter(ctx context.Context, a *admin.Admin, addr string, timeout time.Duration) ([]admin.Need, error) {
	if timeout > 0 {
		waiting, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		if needs, err := a.WaitCanStop(waiting, addr); err == nil || !errors.Is(waiting.Err(), context.DeadlineExceeded) {
			return needs, err
		}
	}
	return a.CheckStop(ctx, addr)
}

func showNeeds(c *cli.Run, subject string, needs []admin.Need) error {
	c.Columns("group", "needs", "when", "why")
	for _, n := range needs {
		when := "now"
		if n.Always {
			when = "always"
		}
		c.Row(n.Group, n.Node, when, n.Why)
	}
	blocked := ops.Blocking(needs) != nil
	summary := render.Summary{Text: subject + " can be stopped", Fields: []render.Field{{Name: "can_stop", Value: !blocked}}}
	switch {
	case blocked:
		summary.Text = "do not stop a listed server: its group would lose its quorum"
		c.Exit, summary.Code, c.Session.Failed = cli.ExitNotFound, cli.CodeNotMet, true
	case len(needs) > 0:
		summary.Text += "; warning: " + warn.GroupsTooSmall.New(
			"the listed groups have too few replicas to stay available while it is down").String()
	}
	return c.Done(summary)
}
