package changes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/feed/group"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/warn"
)

const starts = "now, oldest (the oldest retained change), copy (all existing records), " +
	"a time such as 2026-12-17T15:04:05Z, a date in UTC, or an age such as 2h"

func addStartFlag(f *pflag.FlagSet, name string, preset client.GroupStart, purpose string) {
	f.String(name, string(preset), purpose+": "+starts)
	cli.Choices(f, name, "now", "oldest", "copy")
}

// GroupVerbs returns the commands that manage the consumer groups of the current table.
func GroupVerbs() []cli.Verb {
	return []cli.Verb{{
		Use: "group list [table]", Short: "list the consumer groups of the table's change feed, with their lag and failures",
		Example: "group list\ngroup list -o wide",
		Max:     1, Run: listGroups, Related: []string{"group reset", "group delete", "changes"},
	}, {
		Use: "group create <name>", Short: "create a consumer group before its workers start, unless it already exists",
		Example: "group create mailer\ngroup create search --start copy",
		Min:     1, Max: 1, Changes: true, Run: createGroup, Related: []string{"group list"},
		Flags: func(f *pflag.FlagSet) {
			addStartFlag(f, "start", client.StartNow, "starting position")
			f.String("owner", "", "only this user's workers may join the group; "+
				"default: you or, if you have the right metadata, any reader")
		},
	}, {
		Use: "group owner <name> [user]", Short: "set the owner of a consumer group; only the owner's workers may join it",
		Example: "group owner mailer mail-service\ngroup owner mailer --none",
		Min:     1, Max: 2, Changes: true, Run: setGroupOwner, Related: []string{"group list"},
		Flags: func(f *pflag.FlagSet) { f.Bool("none", false, "remove the owner") },
	}, {
		Use: "group reset <name>", Short: "reset a consumer group to a new position in the change feed",
		Example: "group reset mailer --to now --yes\ngroup reset search --to copy --yes",
		Min:     1, Max: 1, Changes: true, Run: resetGroup, Related: []string{"group list"},
		Flags: func(f *pflag.FlagSet) { addStartFlag(f, "to", "", "new position") },
	}, {
		Use: "group delete <name>", Short: "delete a consumer group and stop its workers",
		Example: "group delete mailer --yes\ngroup delete search --yes",
		Min:     1, Max: 1, Changes: true, Run: deleteGroup, Related: []string{"group list"},
	}}
}

func groupsOf(ctx context.Context, c *cli.Run) (groups []client.GroupStatus, err error) {
	err = c.OnTable(ctx, func(ctx context.Context, t *client.Table) error {
		groups, err = t.Groups(ctx)
		return err
	})
	return groups, err
}

func listGroups(ctx context.Context, c *cli.Run) error {
	defer c.Session.UseTable(c.Optional(0, c.Session.Table))()
	groups, err := groupsOf(ctx, c)
	if err != nil {
		return err
	}
	c.Columns("group", "state", "workers", "lag_seconds", "+shares", "+failure", "+owner", "+fenced_commits")
	var warnings []warn.Warning
	for _, g := range groups {
		const hidden = "a change cannot be processed; use the shell to see which one"
		if c.Session.HideKeys && g.LeftWith != "" {
			g.LeftWith = hidden
		}
		var shares []string
		for i, w := range g.Workers {
			if c.Session.HideKeys && w.Failure != "" {
				g.Workers[i].Failure = hidden
			}
			shares = append(shares, fmt.Sprintf("%s %d%%", w.Name, 100*w.Slots/key.SlotCount))
		}
		for _, failure := range g.Failures() {
			warnings = append(warnings, warn.GroupState.New(g.Name+": "+failure))
		}
		if advice, ok := adviceByState[g.State()]; ok {
			warnings = append(warnings, warn.GroupState.New(g.Name+": "+advice))
		}
		c.Row(g.Name, g.State(), len(g.Workers), int(g.Lag.Seconds()), strings.Join(shares, ", "),
			strings.Join(g.Failures(), "; "), g.Owner, g.FencedCommits)
	}
	return c.DoneWithWarnings(render.Summary{Text: plural.Count(len(groups), "group"), Local: true}, warnings)
}

var adviceByState = map[string]string{
	"lost":    "changes that the group needs are no longer retained; run group reset --to copy to restart it",
	"stalled": "a worker has made no progress for a minute; it is stuck, or takes longer than its lease (see -o wide)",
}

func startFlag(c *cli.Run, flag string) (client.GroupStart, error) {
	if _, lacksZone := expr.ParseTime(c.FlagText(flag) + "Z"); lacksZone {
		return "", cli.Usagef("--" + flag + " " + cli.Quoted(c.FlagText(flag)) +
			" has no time zone; add Z for UTC, or an offset such as +09:00")
	}
	start := client.GroupStart(c.FlagText(flag))
	if at, err := c.Moment(flag); err == nil {
		start = client.StartAt(at)
	} else if at, ok := expr.ParseTime(c.FlagText(flag)); ok && at.Unix() >= 0 {
		start = client.StartAt(at)
	}
	if start.Check() != nil {
		return "", cli.Usagef("--" + flag + " must be " + starts)
	}
	return start, nil
}

func createGroup(ctx context.Context, c *cli.Run) error {
	start, err := startFlag(c, "start")
	if err != nil {
		return err
	}
	plan := cli.Plan{Act: "create the consumer group " + cli.Quoted(c.Text(0)) + ", unless it exists"}
	q := group.Request{Do: group.Create, Group: c.Text(0), Owner: c.FlagText("owner")}
	if c.Flags.Changed("owner") {
		q.Do = group.CreateOwned
	}
	return carryOut(ctx, c, plan, q, func(ctx context.Context, t *client.Table) error {
		groups, _ := t.Groups(ctx) // only needed for the note; CreateGroup reports any error
		if slices.ContainsFunc(groups, func(g client.GroupStatus) bool { return g.Name == c.Text(0) }) {
			c.Note("the group " + cli.Quoted(c.Text(0)) +
				" already exists and keeps its position; use group reset to change the position")
		}
		if q.Do == group.CreateOwned {
			return t.CreateGroupFor(ctx, c.Text(0), q.Owner, start)
		}
		return t.CreateGroup(ctx, c.Text(0), start)
	})
}

func setGroupOwner(ctx context.Context, c *cli.Run) error {
	name, owner := c.Text(0), c.Optional(1, "")
	if (owner == "") != c.FlagOn("none") {
		return cli.Usagef("specify either a user or --none")
	}
	plan := cli.Plan{Act: "set the owner of the consumer group " + cli.Quoted(name) + " to " + cmp.Or(owner, "nobody")}
	q := group.Request{Do: group.SetOwner, Group: name, Owner: owner}
	return changeGroup(ctx, c, plan, q, func(ctx context.Context, t *client.Table) error {
		return t.SetGroupOwner(ctx, name, owner)
	})
}

func noGroup(c *cli.Run) error {
	what := c.Verb + ": the table has no consumer group " + cli.Quoted(c.Text(0))
	return &cli.Refusal{Code: "NO_GROUP", Exit: cli.ExitNotFound, What: what, Try: "group list"}
}

func resetGroup(ctx context.Context, c *cli.Run) error {
	start, err := startFlag(c, "to")
	if err != nil {
		return err
	}
	act := fmt.Sprintf("reset the consumer group %s to %s", cli.Quoted(c.Text(0)), start)
	return discardPosition(ctx, c, act, group.Reset,
		func(ctx context.Context, t *client.Table) error { return t.ResetGroup(ctx, c.Text(0), start) })
}

func deleteGroup(ctx context.Context, c *cli.Run) error {
	act := "delete the consumer group " + cli.Quoted(c.Text(0))
	return discardPosition(ctx, c, act, group.Delete,
		func(ctx context.Context, t *client.Table) error { return t.DeleteGroup(ctx, c.Text(0)) })
}

// discardPosition runs a command that discards a consumer group's position in the feed, and therefore needs
// confirmation.
func discardPosition(ctx context.Context, c *cli.Run, act string, action group.Action, do tableCall) error {
	plan := cli.Plan{Act: act, Object: c.Text(0), Lost: true}
	return changeGroup(ctx, c, plan, group.Request{Do: action, Group: c.Text(0)}, do)
}

// changeGroup runs a command on a consumer group that must exist.
func changeGroup(ctx context.Context, c *cli.Run, plan cli.Plan, q group.Request, do tableCall) error {
	groups, err := groupsOf(ctx, c)
	switch i := slices.IndexFunc(groups, func(g client.GroupStatus) bool { return g.Name == c.Text(0) }); {
	case err != nil: // carryOut will report the error
	case i < 0:
		return noGroup(c)
	default:
		plan.Radius = fmt.Sprintf("%s, %.0f s behind", plural.Count(len(groups[i].Workers), "worker"), groups[i].Lag.Seconds())
	}
	return carryOut(ctx, c, plan, q, do)
}

type tableCall = func(context.Context, *client.Table) error

// carryOut previews or runs a command, whose function do sends the request q.
func carryOut(ctx context.Context, c *cli.Run, plan cli.Plan, q group.Request, do tableCall) error {
	if c.Previews() {
		check := func(ctx context.Context, t *client.Table) error { return rehearse(ctx, c, t, q, &plan) }
		if err := c.OnTable(ctx, check); err != nil {
			return groupFailure(c, err)
		}
	}
	if proceed, err := c.Proceed(plan); !proceed {
		return err
	}
	if err := c.OnTable(ctx, do); err != nil {
		return groupFailure(c, err)
	}
	return c.Ok()
}

func groupFailure(c *cli.Run, err error) error {
	switch {
	case errors.Is(err, client.ErrGroupNotFound):
		return noGroup(c)
	case errors.Is(err, client.ErrDisabled):
		return &cli.Refusal{Code: "DISABLED", Exit: cli.ExitRefused, What: err.Error(),
			Try: "run envs get to see what is disabled; envs set changes.keep 86400 enables the change feed"}
	}
	return err
}
