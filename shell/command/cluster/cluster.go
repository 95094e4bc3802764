package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/duration"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/ops/metacmd"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/dryrun"
	"github.com/arionkv/arion/shell/render"
)

// Verbs returns the commands that inspect the cluster and control its repair and balancing.
func Verbs() []cli.Verb {
	return []cli.Verb{
		{
			Use: "cluster info", Short: "show the cluster's name, meta servers and state",
			Example: "cluster info\ncluster_info -o json",
			Aliases: []string{"cluster_info"}, Flags: cli.JSONFlag, Run: cli.Inspect(runClusterInfo),
		}, {
			Use: "cluster level [level]", Short: "show or change the level, which controls automatic repair and balancing",
			Example: "cluster level\nset_meta_level lively --dry-run\nget_meta_level",
			Aliases: []string{"get_meta_level", "set_meta_level", "meta_level", "meta_level set"}, Max: 1, Run: runLevel, Changes: true,
			ShowsRows: func(c *cli.Run) bool { return len(c.Args) == 0 },
		}, {
			Use: "cluster plan", Short: "show the moves that balancing would make, without making them",
			Example: "cluster plan\ncluster plan -o json",
			Aliases: []string{"balance_plan"}, Run: cli.Inspect(runPlan), Related: []string{"cluster level", "balance"},
		}, {
			Use: "cluster status", Short: "show the unhealthy shards and what their repair is waiting for",
			Example: "cluster status\nwatch 2s cluster status -n 1",
			Run:     cli.Inspect(runStatus), Related: []string{"doctor"},
		}, {
			Use: "cluster settings [name] [value]", Short: "show or change the repair and balancing settings",
			Example: "cluster settings\ncluster settings copies 16 --dry-run",
			Max:     2, Run: runSettings, Changes: true, ShowsRows: cli.Always,
		}, {
			Use:     "cluster restart",
			Short:   "guide a rolling restart: for each node, drain its leaders, wait for you to restart it, and resume it",
			Example: "cluster restart --dry-run\ncluster restart --node 127.0.0.1:34801 --dry-run",
			Flags:   restartFlags, Run: runRollingRestart, Changes: true, Related: []string{"node drain"},
		},
	}
}

// runClusterInfo shows the cluster's properties. The protocol carries only strings, so a value that contains
// a JSON object is embedded in the output as an object rather than as a quoted string.
func runClusterInfo(ctx context.Context, c *cli.Run, a *admin.Admin) error {
	facts, err := a.ClusterInfo(ctx)
	if err != nil {
		return err
	}
	p := c.Properties()
	for _, f := range facts {
		value, line := any(f.Value), new(bytes.Buffer)
		if strings.HasPrefix(f.Value, "{") && json.Compact(line, []byte(f.Value)) == nil {
			value = json.RawMessage(line.Bytes())
		}
		p.Add(f.Name, value)
	}
	if id := c.Session.Client.ClusterID(); id != 0 {
		p.Add("cluster_id", strconv.FormatInt(id, 10)) // a string, because JSON tools would round the number
	}
	return p.Done()
}

var levelMeanings = map[admin.Level]string{
	admin.LevelStopped: "the meta servers reject all client requests",
	admin.LevelBlind:   "node failures are ignored",
	admin.LevelFrozen:  "no replicas are moved and no tables can be created",
	admin.LevelSteady:  "repair, but no balancing",
	admin.LevelLively:  "repair and balancing: replicas will move",
}

// runLevel shows or sets the meta level, which controls whether the meta servers repair and balance shards. It
// accepts level names with the Pegasus shell's prefix "fl_". The levels lower than "steady" disable repair, so
// an interactive user must confirm a change to one of them.
func runLevel(ctx context.Context, c *cli.Run) error {
	if len(c.Args) == 0 {
		return c.Administer(ctx, func(ctx context.Context, a *admin.Admin) error {
			l, err := a.Level(ctx)
			if err != nil {
				return err
			}
			return c.Done(cli.SummaryWith(c.Wording("the level is ", "current meta level is fl_")+l.String()+": "+levelMeanings[l], "level", l.String()))
		})
	}
	name := strings.TrimPrefix(c.Text(0), "fl_")
	if name == "frozen" {
		name = admin.LevelFrozen.String()
	}
	to, err := admin.ParseLevel(name)
	if err != nil {
		return cli.Usagef(fmt.Sprintf("%q is not a level; the choices are stopped, blind, freezed, steady and lively", c.Text(0)))
	}
	look := func(ctx context.Context, a *admin.Admin) (cli.Plan, error) {
		old, err := a.Level(ctx)
		p := cli.Plan{Act: fmt.Sprintf("change the meta level from %s to %s", old, to), Radius: levelMeanings[to]}
		if to < admin.LevelSteady {
			p.Object = to.String()
		}
		return p, err
	}
	return dryrun.Change(ctx, c, look, func(ctx context.Context, a *admin.Admin) error {
		old, err := a.SetLevel(ctx, to)
		if err != nil {
			return err
		}
		return c.Done(render.Summary{
			Text:   c.Wording(fmt.Sprintf("the level is now %s; it was %s", to, old), fmt.Sprintf("control meta level ok, the old level is fl_%s", old)),
			Fields: []render.Field{{Name: "from", Value: old.String()}, {Name: "to", Value: to.String()}},
		})
	})
}

// runSettings shows or changes the cluster-wide settings, which are stored in the catalog and not in the
// servers' configuration files.
func runSettings(ctx context.Context, c *cli.Run) error {
	args := c.Texts(0)
	if len(args) < 2 {
		return c.Administer(ctx, func(ctx context.Context, a *admin.Admin) error {
			settings, err := admin.Call(ctx, a, metacmd.Setting, args...)
			if err != nil {
				return err
			}
			c.Columns("setting", "value", "meaning")
			for _, s := range settings {
				c.Row(s.Name, s.Value, s.Meaning)
			}
			return c.Done(render.Summary{})
		})
	}
	look := func(ctx context.Context, a *admin.Admin) (cli.Plan, error) {
		_, err := admin.Call(ctx, a, metacmd.Setting, args[0])
		return cli.Plan{Act: fmt.Sprintf("change setting %s to %s", args[0], args[1])}, err
	}
	return dryrun.Change(ctx, c, look, func(ctx context.Context, a *admin.Admin) error {
		return c.Message(a.SetSetting(ctx, args[0], inServersForm(args[0], args[1])))
	})
}

// inServersForm converts the value of a cluster setting from the shell's syntax to the servers'. The servers
// do not accept days or weeks in durations, and expect shard_size in gigabytes.
func inServersForm(name, value string) string {
	const gigabyte = 1 << 30
	if size, err := config.ParseSize(value); name == "shard_size" && err == nil && !cli.IsNumber(value) && size%gigabyte == 0 {
		return fmt.Sprint(int64(size / gigabyte))
	}
	if d, err := duration.Parse(value); err == nil && strings.ContainsAny(value, "dw") {
		return d.String()
	}
	return value
}

func restartFlags(f *pflag.FlagSet) {
	f.String("node", "", "restart only this node")
}

// runRollingRestart guides the restart of the nodes, one at a time. It does not restart the processes: an
// operator or another tool does that when prompted.
func runRollingRestart(ctx context.Context, c *cli.Run) error {
	var nodes []string
	look := func(ctx context.Context, a *admin.Admin) (cli.Plan, error) {
		all, err := a.NamedNodes(ctx)
		if err != nil {
			return cli.Plan{}, err
		}
		if c.Flags.Changed("node") {
			only, err := cli.FindNode(ctx, a, c.FlagText("node"))
			if err != nil {
				return cli.Plan{}, err
			}
			all = []admin.NamedNode{only.NamedNode}
		}
		for _, n := range all {
			if n.Alive {
				nodes = append(nodes, n.Name)
			}
		}
		if len(nodes) == 0 {
			return cli.Plan{}, cli.Usagef("no matching node is alive; run node list to see the nodes")
		}
		return cli.Plan{Act: fmt.Sprintf("guide the restart of %s", plural.Count(len(nodes), "node")),
			Radius: "leaders are moved off each node, and you are then prompted to restart it"}, nil
	}
	return c.ChangeFor(ctx, cli.JobWait, look, func(ctx context.Context, a *admin.Admin) error {
		for i, node := range nodes {
			c.Say("node %d of %d: %s", i+1, len(nodes), node)
			if err := a.RestartNode(ctx, node, func() error { c.Say("restart the server of %s now", node); return nil }); err != nil {
				return err
			}
		}
		return c.Done(cli.SummaryWith(plural.Count(len(nodes), "node")+" restarted", "restarted", len(nodes)))
	})
}
