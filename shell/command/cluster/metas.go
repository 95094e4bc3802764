package cluster

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/ops/metacmd"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/dryrun"
	"github.com/arionkv/arion/shell/render"
)

// MetaVerbs returns the commands that show cluster events and versions, finalize an upgrade, and manage the
// raft group of the meta servers.
func MetaVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use:     "cluster events [subject]",
			Short:   "show the failures, elections, moves and changes of the cluster, or of one table or node",
			Example: "cluster events\ncluster events temp\ncluster events 127.0.0.1:34801 -n 0",
			Max:     1, Flags: eventsFlags, Run: cli.Inspect(runEvents), Related: []string{"doctor"},
		}, {
			Use: "cluster versions", Short: "show the version and release level of every server",
			Example: "cluster versions\ncluster versions -o json",
			Run:     cli.Inspect(runVersions), Related: []string{"cluster finalize", "cluster restart"},
		}, {
			Use:     "cluster finalize",
			Short:   "finish an upgrade by enabling the new formats; no server can be downgraded afterwards",
			Example: "cluster finalize --dry-run\ncluster finalize --dry-run -o json",
			Run:     runFinalize, Changes: true, Related: []string{"cluster versions"},
		}, {
			Use: "cluster metas", Short: "list the meta servers and show which one is the leader",
			Example: "cluster metas\ncluster metas -o json",
			Run:     cli.Inspect(runMetas), Related: []string{"cluster add_meta", "cluster remove_meta"},
		}, {
			Use:     "cluster add_meta <address>",
			Short:   "add a meta server to the raft group; afterwards, start it with meta.join = true",
			Example: "cluster add_meta 10.0.0.4:34601 --dry-run\ncluster add_meta 10.0.0.4:34601 --dry-run -o json",
			Min:     1, Max: 1, Run: runAddMeta, Changes: true,
		}, {
			Use:     "cluster remove_meta <address>",
			Short:   "remove a meta server from the raft group, whether it is running or not",
			Example: "cluster remove_meta 10.0.0.4:34601 --dry-run\ncluster remove_meta 10.0.0.4:34601 --dry-run -o json",
			Min:     1, Max: 1, Run: runRemoveMeta, Changes: true,
		},
	}
}

// runVersions lists the version and release level of each server. It formats numbers and booleans as strings,
// because programs that read its JSON output expect strings.
func runVersions(ctx context.Context, c *cli.Run, a *admin.Admin) error {
	versions, err := a.Versions(ctx)
	if err != nil {
		return err
	}
	c.Columns("address", "role", "alive", "version", "knows_level", "cluster_level")
	for _, v := range versions {
		var known any
		if v.Release != "" {
			known = strconv.Itoa(v.KnownLevel)
		}
		c.Row(v.Addr, v.Role, strconv.FormatBool(v.Alive), cli.OrNil(v.Release), known, strconv.Itoa(v.ClusterLevel))
	}
	return c.Done(render.Summary{})
}

func runMetas(ctx context.Context, c *cli.Run, a *admin.Admin) error {
	metas, err := admin.Call(ctx, a, metacmd.MetaList)
	if err != nil {
		return err
	}
	c.Columns("address", "replica", "node", "state", "role")
	for _, m := range metas {
		c.Row(m.Addr, strconv.FormatUint(m.ReplicaID, 10), m.NodeID, m.State, cli.OrNil(m.Role))
	}
	return c.Done(render.Summary{})
}

func runFinalize(ctx context.Context, c *cli.Run) error {
	p := cli.Plan{Act: "finalize the upgrade", Radius: "no server can be downgraded to the previous release afterwards",
		Object: "finalize", Lost: true}
	look := func(ctx context.Context, a *admin.Admin) (cli.Plan, error) {
		servers, _ := a.Versions(ctx) // they only refine the description
		present, highest := 0, 0
		for _, s := range servers {
			present, highest = s.ClusterLevel, max(highest, s.KnownLevel)
		}
		if len(servers) > 0 && highest <= present {
			p.Act = "change nothing"
			p.Radius = fmt.Sprintf("the release level is %d, and no server supports a higher level", present)
		}
		return p, nil
	}
	return dryrun.Change(ctx, c, look, func(ctx context.Context, a *admin.Admin) error {
		return c.Message(a.FinalizeUpgrade(ctx))
	})
}

// recoverTimeout is the default timeout of shard recovery. It is longer than usual because recovery must wait
// for unresponsive meta and replica servers to time out.
const recoverTimeout = 6 * cli.DefaultTimeout

// runRecover sends shard.recover twice. The first call omits the argument "yes", so the meta servers only
// describe what they would do, and that description becomes the plan.
func runRecover(ctx context.Context, c *cli.Run) error {
	if c.Session.Timeout == cli.DefaultTimeout {
		c.Session.Timeout = recoverTimeout
		defer func() { c.Session.Timeout = cli.DefaultTimeout }()
	}
	look := func(ctx context.Context, a *admin.Admin) (cli.Plan, error) {
		text, err := a.RecoverShards(ctx, c.Text(0), false)
		p := cli.Plan{Act: "recover " + c.Text(0), Object: c.Text(0), Lost: true}
		if errors.Is(err, client.ErrNotSupported) && c.FlagOn("dry_run") {
			return p.Fixed(ctx, a) // the preview says that it is unchecked
		}
		if err == nil {
			shards := len(leadingShard.FindAllString(text, -1))
			p.Radius, p.Notes = describeRecovery(withShardNames(ctx, c, a, text), shards, c.Session.Printer.People())
		}
		return p, err
	}
	return c.Change(ctx, look, func(ctx context.Context, a *admin.Admin) error {
		text, err := a.RecoverShards(ctx, c.Text(0), true)
		if err == nil {
			text = withShardNames(ctx, c, a, text)
		}
		err = c.Message(text, err)
		if refused, ok := errors.AsType[*admin.Refusal](err); ok { // the refusal has one line per shard
			refused.Text = strings.ReplaceAll(strings.TrimSpace(refused.Text), "\n", "; ")
			refused.Try = "run doctor to see what each shard is waiting for"
		}
		if err == nil {
			c.Say("create a backup now: older backups cannot be restored to a point in time after a shard was rebuilt")
		}
		return err
	})
}

// withShardNames replaces the table id with the table name in each line of text that starts with a shard id.
// Machine-readable output keeps the ids.
func withShardNames(ctx context.Context, c *cli.Run, a *admin.Admin, text string) string {
	return leadingShard.ReplaceAllStringFunc(text, c.ShardNames(ctx, a))
}

var leadingShard = regexp.MustCompile(`(?m)^\d+\.\d+\b`)

// describeRecovery converts the meta servers' preview of a recovery into the Radius (affected data) and notes of
// a cli.Plan. The preview has one line per shard and a closing line. If the output is human-readable and there
// are several shards, each shard gets its own note, because the operator must read them all before confirming.
func describeRecovery(preview string, shards int, people bool) (radius string, notes []string) {
	for line := range strings.Lines(strings.TrimSpace(preview)) {
		notes = append(notes, strings.Join(strings.Fields(line), " "))
	}
	switch {
	case people && shards == 1 && len(notes) > 1:
		closing := len(notes) - 1
		return strings.Join(notes[:closing], " "), notes[closing:]
	case !people || len(notes) <= 2:
		return strings.Join(notes, " "), nil
	}
	return "several shards have no leader", notes
}

// runAddMeta adds a meta server to the raft group. It also prints the value of meta.servers with which the
// new server must be started: the current voters and the new server itself.
func runAddMeta(ctx context.Context, c *cli.Run) error {
	return changeMetas(ctx, c, "add", func(ctx context.Context, a *admin.Admin) (string, error) {
		before := a.VotingMetas(ctx)
		text, err := a.AddMeta(ctx, c.Text(0))
		return text + "\nand with meta.servers = " + strings.Join(append(before, c.Text(0)), ","), err
	})
}

func runRemoveMeta(ctx context.Context, c *cli.Run) error {
	return changeMetas(ctx, c, "remove", func(ctx context.Context, a *admin.Admin) (string, error) {
		return a.RemoveMeta(ctx, c.Text(0))
	})
}

func changeMetas(
	ctx context.Context, c *cli.Run, act string, change func(context.Context, *admin.Admin) (string, error),
) error {
	p := cli.Plan{Act: act + " the meta server " + c.Text(0), Radius: "this changes the quorum of the meta servers",
		Object: c.Text(0)}
	return dryrun.Change(ctx, c, dryrun.Fixed(p), func(ctx context.Context, a *admin.Admin) error {
		text, err := change(ctx, a)
		if refused, ok := errors.AsType[*admin.Refusal](err); ok {
			refused.Try = "only one membership change can run at a time; run cluster metas to see whether another is in progress"
		}
		return c.Message(text, err)
	})
}
