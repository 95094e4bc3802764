package command

import (
	"context"
	"errors"
	"strings"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/ops/survey"
)

// metaVerbs ask the meta servers about the cluster, and change their group.
func metaVerbs() []verb {
	return []verb{
		{
			use: "cluster events [subject]", short: "show who failed, what moved and who changed what, of all or of one table or node",
			example: "cluster events\ncluster events temp\ncluster events 127.0.0.1:34801 -n 0",
			max:     1, flags: eventsFlags, run: runEvents, related: []string{"doctor"},
		}, {
			use: "cluster versions", short: "show the version and release level of every server",
			example: "cluster versions\ncluster versions -o json",
			run:     metaVerb("upgrade.status"), related: []string{"cluster finalize", "cluster restart"},
		}, {
			use: "cluster finalize", short: "end an upgrade: switch new formats on, after which no server can go back",
			example: "cluster finalize --dry-run\ncluster finalize --dry-run -o json",
			run:     runFinalize, changes: true, related: []string{"cluster versions"},
		}, {
			use: "cluster metas", short: "list the meta servers, and which one leads",
			example: "cluster metas\ncluster metas -o json",
			run:     metaVerb("meta.list"), related: []string{"cluster add_meta", "cluster remove_meta"},
		}, {
			use: "cluster add_meta <address>", short: "make a place for a new meta server; start it with meta.join then",
			example: "cluster add_meta 10.0.0.4:34601 --dry-run\ncluster add_meta 10.0.0.4:34601 --dry-run -o json",
			min:     1, max: 1, run: metaChange("meta.add", "add the meta server"), changes: true,
		}, {
			use: "cluster remove_meta <address>", short: "take a meta server out of the group, alive or dead",
			example: "cluster remove_meta 10.0.0.4:34601 --dry-run\ncluster remove_meta 10.0.0.4:34601 --dry-run -o json",
			min:     1, max: 1, run: metaChange("meta.remove", "remove the meta server"), changes: true,
		},
	}
}

func runFinalize(ctx context.Context, c *verbRun) error {
	p := plan{act: "finalize the upgrade", radius: "no server can go back to the former release", object: "finalize", lost: true}
	return c.change(ctx, p.fixed, c.tell("upgrade.finalize"))
}

// metaChange makes the run function that adds or removes a meta server. After an addition it prints
// the meta.servers that the new one must be started with: the present voters and itself.
func metaChange(command, act string) func(context.Context, *verbRun) error {
	return func(ctx context.Context, c *verbRun) error {
		p := plan{act: act + " " + c.text(0), radius: "the majority of the group changes", object: c.text(0)}
		return c.change(ctx, p.fixed, func(ctx context.Context, a *admin.Admin) error {
			before := c.session.cluster(a).VotingMetas(ctx)
			text, err := c.meta(ctx, command, c.text(0))
			if refused, ok := errors.AsType[*survey.Refusal](err); ok {
				refused.Try = "cluster metas shows whether another change is under way: there is one at a time"
			}
			if err != nil {
				return err
			}
			if command == "meta.add" {
				text += "\nand with meta.servers = " + strings.Join(append(before, c.text(0)), ",")
			}
			return c.done(messageOf(text))
		})
	}
}

// runRecover sends shard.recover twice. Without the argument "yes" the meta servers only describe
// what they would do, and that becomes the plan. In a dry run their refusal is shown as the answer.
func runRecover(ctx context.Context, c *verbRun) error {
	look := func(ctx context.Context, _ *admin.Admin) (plan, error) {
		text, err := c.meta(ctx, c.recoverCommand(), c.text(0))
		if _, refused := errors.AsType[*survey.Refusal](err); refused && c.flagOn("dry_run") {
			text, err = err.Error(), nil
		}
		return plan{act: "recover " + c.text(0), radius: strings.Join(strings.Fields(text), " "), object: c.text(0), lost: true}, err
	}
	return c.change(ctx, look, func(ctx context.Context, a *admin.Admin) error {
		err := c.tell(c.recoverCommand(), c.text(0), "yes")(ctx, a)
		if refused, ok := errors.AsType[*survey.Refusal](err); ok { // for each shard on a line of its own
			refused.Text = strings.ReplaceAll(strings.TrimSpace(refused.Text), "\n", "; ")
			refused.Try = "doctor tells what each waits for"
		}
		if err == nil {
			c.say("make a backup now: older ones cannot be restored to a moment after a shard was formed anew")
		}
		return err
	})
}
