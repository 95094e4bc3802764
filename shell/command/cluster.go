package command

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/shell/render"
)

// clusterVerbs look at the cluster and steer its meta servers.
func clusterVerbs() []verb {
	return []verb{
		{
			use: "cluster info", short: "show the cluster's name, metas and state",
			example: "cluster info\ncluster_info -o json",
			aliases: []string{"cluster_info"}, flags: jsonFlag, run: inspect(runClusterInfo),
		}, {
			use: "cluster level [level]", short: "show or change what the meta servers may do by themselves",
			example: "cluster level\nset_meta_level lively --dry-run\nget_meta_level",
			aliases: []string{"get_meta_level", "set_meta_level", "meta_level", "meta_level set"}, max: 1, run: runLevel, changes: true,
		}, {
			use: "cluster plan", short: "show what level lively would move, without moving it",
			example: "cluster plan\ncluster plan -o json",
			aliases: []string{"balance_plan"}, run: metaReport("balance.plan", "what", "shard", "from", "to"), related: []string{"cluster level", "balance"},
		}, {
			use: "cluster status", short: "show the shards that are not as they should be, and what is done about it",
			example: "cluster status\nwatch 2s cluster status -n 1",
			run:     metaReport("repair.status", "shard", "trouble"), related: []string{"doctor"},
		}, {
			use: "cluster settings [name] [value]", short: "show or change the settings of repair and balancing",
			example: "cluster settings\ncluster settings copies 16 --dry-run",
			max:     2, run: runSettings, changes: true,
		}, {
			use: "cluster restart", short: "help with restarting the nodes one by one: relieve, wait for the restart, resume",
			example: "cluster restart --dry-run\ncluster restart --node 127.0.0.1:34801 --dry-run",
			flags:   restartFlags, run: runRollingRestart, changes: true, related: []string{"node drain"},
		},
	}
}

// runClusterInfo shows the cluster's properties. The protocol has only strings, so a value that is
// a JSON object is embedded as one rather than quoted.
func runClusterInfo(ctx context.Context, c *verbRun, a *admin.Admin) error {
	facts, err := a.ClusterInfo(ctx)
	if err != nil {
		return err
	}
	p := c.properties()
	for _, f := range facts {
		value, line := any(f.Value), new(bytes.Buffer)
		if strings.HasPrefix(f.Value, "{") && json.Compact(line, []byte(f.Value)) == nil {
			value = json.RawMessage(line.Bytes())
		}
		p.add(f.Name, value)
	}
	return p.done()
}

var levelMeanings = map[admin.Level]string{
	admin.LevelStopped: "no client may ask: the whole cluster stops answering",
	admin.LevelBlind:   "deaths of nodes are not acted upon",
	admin.LevelFrozen:  "nothing moves and no table can be made",
	admin.LevelSteady:  "repair, but no balancing",
	admin.LevelLively:  "repair and balancing: replicas will move",
}

// runLevel shows or sets the meta level. The prefix fl_ is that of the Pegasus shell. Levels below
// steady switch repair off, so they must be confirmed at the prompt.
func runLevel(ctx context.Context, c *verbRun) error {
	if len(c.args) == 0 {
		return c.administer(ctx, func(ctx context.Context, a *admin.Admin) error {
			l, err := a.Level(ctx)
			if err != nil {
				return err
			}
			return c.done(render.Summary{
				Text:   fmt.Sprintf("current meta level is fl_%s: %s", l, levelMeanings[l]),
				Fields: []render.Field{{Name: "level", Value: l.String()}},
			})
		})
	}
	to, err := admin.ParseLevel(strings.TrimPrefix(c.text(0), "fl_"))
	if err != nil {
		return usagef(fmt.Sprintf("%q is no level; known are stopped, blind, freezed, steady and lively", c.text(0)))
	}
	look := func(ctx context.Context, a *admin.Admin) (plan, error) {
		old, err := a.Level(ctx)
		p := plan{act: fmt.Sprintf("change the meta level from %s to %s", old, to), radius: levelMeanings[to]}
		if to < admin.LevelSteady {
			p.object = to.String()
		}
		return p, err
	}
	return c.change(ctx, look, func(ctx context.Context, a *admin.Admin) error {
		old, err := a.SetLevel(ctx, to)
		if err != nil {
			return err
		}
		return c.done(render.Summary{
			Text:   fmt.Sprintf("control meta level ok, the old level is fl_%s", old),
			Fields: []render.Field{{Name: "from", Value: old.String()}, {Name: "to", Value: to.String()}},
		})
	})
}

// metaVerb shows what the meta servers say to a text command.
func metaVerb(command string) func(context.Context, *verbRun) error {
	return func(ctx context.Context, c *verbRun) error {
		text, err := c.meta(ctx, command)
		if err != nil {
			return err
		}
		return c.metaText(text, true)
	}
}

// runSettings shows or changes the cluster-wide settings, which live in the catalog and not in the
// servers' files. A dry run checks the name but not the value.
func runSettings(ctx context.Context, c *verbRun) error {
	args := c.texts(0)
	if len(args) < 2 {
		text, err := c.meta(ctx, "setting", args...)
		if err != nil {
			return err
		}
		return c.metaText("setting value meaning\n"+text, true)
	}
	look := func(ctx context.Context, _ *admin.Admin) (plan, error) {
		_, err := c.meta(ctx, "setting", args[0])
		return plan{act: fmt.Sprintf("change setting %s to %s", args[0], args[1])}, err
	}
	return c.change(ctx, look, c.tell("setting", args...))
}

func restartFlags(f *pflag.FlagSet) {
	f.String("node", "", "only this node")
}
