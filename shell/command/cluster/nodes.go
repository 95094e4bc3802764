package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/metacmd"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/dryrun"
	"github.com/arionkv/arion/shell/render"
)

// NodeVerbs returns the commands that manage replica servers and their disks.
func NodeVerbs() []cli.Verb {
	return append([]cli.Verb{
		{
			Use: "node list", Short: "list the replica servers and their zones; -d adds replica counts, disk usage and latency",
			Example: "node list -d\nnodes -s dead\nnode list -d --sort -leaders",
			Aliases: []string{"nodes"}, Flags: nodesFlags, Run: runNodes, Related: []string{"doctor", "top"},
		}, {
			Use:     "node drain <node>",
			Short:   "move all replicas off a node before removing it; with --leaders, move only its leaders before a restart",
			Example: "node drain 127.0.0.1:34803 --dry-run\nnode drain 127.0.0.1:34803 --leaders --dry-run",
			Min:     1, Max: 1, Flags: drainFlags, Run: runDrain, Changes: true, Related: []string{"node resume", "node drain_status"},
		}, {
			Use: "node resume <node>", Short: "return a drained node to service",
			Example: "node resume 127.0.0.1:34803 --dry-run\nnode resume 127.0.0.1:34803 --dry-run -o json",
			Min:     1, Max: 1, Run: nodeVerb("return to service the node", false, (*admin.Admin).ResumeNode),
			Changes: true,
		}, {
			Use: "node drain_status [node]", Short: "show the progress of drains",
			Example: "node drain_status\nnode drain_status 127.0.0.1:34803",
			Max:     1, Run: cli.Inspect(runDrainStatus),
		}, {
			Use:     "node check_stop [server]",
			Short:   "check that all shards and the meta servers keep a quorum if the given server, or any single server, stops",
			Example: "node check_stop\nnode check_stop 127.0.0.1:34803 --wait_for 10m",
			Max:     1, Flags: checkStopFlags, Run: runCheckStop, Related: []string{"node drain", "cluster restart"},
		}, {
			Use:     "node replace <node>",
			Short:   "declare the old disk of a server that restarted empty as lost, and rebuild its replicas",
			Example: "node replace 127.0.0.1:34803 --dry-run\nnode replace 127.0.0.1:34803 --dry-run -o json",
			Min:     1, Max: 1, Run: nodeVerb("permanently discard the disk of the previous node at", true,
				(*admin.Admin).ReplaceNode), Changes: true,
		}, {
			Use: "node forget <node>", Short: "remove a dead node that has no replicas left from the catalog",
			Example: "node forget 127.0.0.1:34809 --dry-run\nnode forget 127.0.0.1:34809 --dry-run -o json",
			Min:     1, Max: 1, Run: nodeVerb("forget", true, (*admin.Admin).ForgetNode), Changes: true,
		}, {
			Use: "node disk [node]", Short: "show the disks of the nodes",
			Example: "node disk\nnode disk 127.0.0.1:34801 --bytes\nnode disk 127.0.0.1:34801 --shards",
			Aliases: []string{"disk_capacity", "disk_replica"}, Max: 1, Flags: diskFlags, Run: cli.Inspect(runDisks),
		},
	}, diskVerbs()...)
}

func nodesFlags(f *pflag.FlagSet) {
	f.StringP("status", "s", "all", "all, alive or dead; unalive is the same as dead")
	f.BoolP("detailed", "d", false, "also show replicas, leaders, disk usage, call latency and version")
	cli.JSONFlag(f)
	f.BoolP("resource_usage", "u", false, "same as -d")
	f.BoolP("resolve_ip", "r", false, "ignored; accepted for compatibility with old scripts")
}

// runNodes lists the replica servers. Without -d it queries only the meta servers, so an unresponsive node
// does not delay it.
func runNodes(ctx context.Context, c *cli.Run) error {
	status := c.FlagText("status")
	if status == "dead" {
		status = "unalive"
	}
	if status != "all" && status != "alive" && status != "unalive" {
		return cli.Usagef(fmt.Sprintf("--status is %q; the choices are all, alive and dead", status))
	}
	return c.Administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		if cmp.Or(c.FlagOn("detailed"), c.FlagOn("resource_usage")) {
			return showNodes(ctx, c, a, status)
		}
		nodes, err := a.NamedNodes(ctx)
		if err != nil {
			return err
		}
		known := make([]*ops.Node, len(nodes))
		for i, n := range nodes {
			known[i] = &ops.Node{Server: ops.Server{Addr: n.Addr}, Alive: n.Alive, Name: n.Name}
		}
		return nodeRows(ctx, c, a, known, status, render.Columns("node", "status"), func(*ops.Node) []any { return nil })
	})
}

// showNodes lists the nodes with the details that each node reports about itself. For a dead or unresponsive
// node, the replica counts come from the meta servers and the other cells are empty.
func showNodes(ctx context.Context, c *cli.Run, a *admin.Admin, status string) error {
	now, err := a.Snapshot(ctx, admin.Detail{Disks: true, Shards: true})
	if err != nil {
		return err
	}
	held := ops.HeldBy(now.Tables)
	columns := render.Columns("node", "status", "replicas", "leaders", "followers", "data", "disk_free", "disk_total", "latency_ms", "version", "+error")
	return nodeRows(ctx, c, a, now.Nodes, status, columns, func(n *ops.Node) []any {
		if n.Replicas == nil && n.Err != nil || !n.Alive {
			h := n.HeldIn(held) // fall back to the catalog's counts
			return []any{h.Leaders + h.Followers, h.Leaders, h.Followers, nil, nil, nil, nil, nil, errorText(n.Err)}
		}
		var data int64
		for _, r := range n.Replicas {
			data += ops.StoredBytes(r)
		}
		leaders := ops.Leaders(n.Replicas)
		return []any{len(n.Replicas), leaders, len(n.Replicas) - leaders, render.Size(data), render.Size(n.Free), render.Size(n.Capacity),
			n.Latency, n.Version, errorText(n.Err)}
	})
}

func errorText(err error) any {
	if err == nil {
		return nil
	}
	return err.Error()
}

// nodeRows prints the nodes that have the given status. The callback supplies the cells between the status and
// zone columns. The summary counts all nodes, regardless of the status filter.
func nodeRows(
	ctx context.Context, c *cli.Run, a *admin.Admin, nodes []*ops.Node, status string, columns []render.Column, more func(*ops.Node) []any,
) error {
	zones, _ := a.Zones(ctx) // Apache Pegasus has no zones
	if p := c.Session.Printer; p.Format == render.Plain || p.Format == render.CSV {
		// Scripts read these formats by column position, so zone and name appear only if --columns requests them.
		defer func(former []string) { p.View.Without = former }(p.View.Without)
		p.View.Without = append(slices.Clone(p.View.Without), "zone", "name")
	}
	named := slices.ContainsFunc(nodes, func(n *ops.Node) bool { return n.Advertised() != n.Addr })
	c.Open(append(columns, render.Column{Name: "zone"}, render.Column{Name: "name", Wide: !named}), nil)
	alive := 0
	for _, n := range nodes {
		state := "unalive"
		if n.Alive {
			state = "alive"
			alive++
		}
		if status != "all" && status != state {
			continue
		}
		if p := c.Session.Printer; !n.Alive && p.People() && p.Screen != nil { // scripts expect Pegasus's word "unalive"
			state = "dead"
		}
		c.Row(slices.Concat([]any{n.Addr, state}, more(n), []any{cli.OrNil(zones[n.Advertised()]), n.Advertised()})...)
	}
	summary := render.Summary{
		Text:   fmt.Sprintf("%s, %d alive", plural.Count(len(nodes), "node"), alive),
		Fields: []render.Field{{Name: "total", Value: len(nodes)}, {Name: "alive", Value: alive}},
	}
	// servers that do not support this call have no drains
	if drains, err := a.Drains(ctx); err == nil && len(drains) > 0 {
		states := map[string]string{}
		for _, d := range drains {
			summary.Text += fmt.Sprintf(", drain of %s: %s", d.Object, d.State)
			states[d.Object] = d.State
		}
		summary.Fields = append(summary.Fields, render.Field{Name: "drains", Value: states})
	}
	return c.Done(summary)
}

func drainFlags(f *pflag.FlagSet) {
	f.Bool("leaders", false, "move only the leaders, which is enough before a restart")
	f.BoolP("wait", "w", false, "wait until the drain has finished, and show progress")
}

// nodeChange applies a change to the node named by the command's first argument. The plan shows how many
// replicas the node stores. If the "asking" parameter is true, an interactive user must confirm by typing the
// node's address.
func nodeChange(ctx context.Context, c *cli.Run, act string, asking bool, then dryrun.Act) error {
	look := func(ctx context.Context, a *admin.Admin) (cli.Plan, error) {
		p := cli.Plan{Act: act + " " + c.Text(0)}
		node, err := cli.FindNode(ctx, a, c.Text(0))
		if err != nil {
			return p, err
		}
		if asking {
			p.Object = c.Text(0)
		}
		if c.Verb == "node replace" { // the lists show only the new, empty node at this address
			p.Radius = "all its replicas are rebuilt from the other nodes"
			return p, nil
		}
		p.Radius, err = holdingsOf(ctx, a, node.Name)
		if c.Verb == "node drain" && !c.FlagOn("leaders") {
			p.Notes = drainObstacles(ctx, a, node.Name)
		}
		return p, err
	}
	return dryrun.ChangeFor(ctx, c, cli.JobWait, look, then)
}

// holdingsOf describes the replicas of a node: as the node reports them, or else as the catalog records them.
func holdingsOf(ctx context.Context, a *admin.Admin, name string) (string, error) {
	describe := func(replicas, leaders int) string {
		return fmt.Sprintf("%s, %d as leader", plural.Count(replicas, "replica"), leaders)
	}
	nodes, err := a.NodeReports(ctx, admin.Detail{})
	i := slices.IndexFunc(nodes, func(n *ops.Node) bool { return n.Advertised() == name })
	if err != nil || i < 0 {
		return "", err
	}
	if n := nodes[i]; n.Alive && n.Err == nil {
		return describe(len(n.Replicas), ops.Leaders(n.Replicas)), nil
	}
	servers, _ := a.Servers(ctx) // the change is possible without this figure
	for _, s := range servers {
		if s.Addr == name && s.State != "replaced" {
			return describe(s.Replicas, s.Leaders), nil
		}
	}
	return "", nil
}

// drainObstacles returns a note if too few other nodes are in service to take all replicas of the named node.
func drainObstacles(ctx context.Context, a *admin.Admin, name string) []string {
	servers, _ := a.Servers(ctx) // the drain is possible without the note
	if !slices.ContainsFunc(servers, func(s admin.Server) bool { return s.Addr == name && s.Replicas > 0 }) {
		return nil
	}
	others := slices.DeleteFunc(servers, func(s admin.Server) bool {
		return s.Addr == name || !s.Alive || s.State != "active"
	})
	tables, _ := a.ListTables(ctx, admin.StatusAvailable)
	i := slices.IndexFunc(tables, func(t admin.Table) bool { return t.Replicas > len(others) })
	if i < 0 {
		return nil
	}
	return []string{fmt.Sprintf("the drain will be stuck, because table %s has %s, and the cluster would have %s. "+
		"Add a node, or lower the count with table replicas. Before a restart, --leaders is enough",
		cli.Quoted(tables[i].Name), plural.Count(tables[i].Replicas, "replica"), plural.Count(len(others), "active node"))}
}

// runDrain takes a node out of service. The node stays out of service, even after the shell exits, until someone
// runs "node resume". With --wait, the command exits with ExitNotFound if the drain cannot make progress. This
// stops a script, although ExitNotFound for an unmet condition normally does not.
func runDrain(ctx context.Context, c *cli.Run) error {
	node, act := c.Text(0), "move all replicas off"
	if c.FlagOn("leaders") {
		act = "move all leaders off"
	}
	return nodeChange(ctx, c, act, true, func(ctx context.Context, a *admin.Admin) error {
		text, err := a.DrainNode(ctx, node, c.FlagOn("leaders"))
		if err != nil {
			return err
		}
		if c.FlagOn("wait") {
			if _, warning, warns := strings.Cut(text, "; "); warns {
				c.Say("%s", warning)
			}
			if text, err = a.WaitDrained(ctx, node); err != nil && !errors.Is(err, admin.ErrStuck) {
				return c.AfterStart(err, "drain:"+node+" has started, but its completion could not be confirmed", "job wait "+
					cli.AsWord("drain:"+node)+" resumes waiting")
			}
		}
		if c.FlagOn("leaders") && !c.FlagOn("wait") {
			c.Say("do not stop the node yet: job wait %s returns once its leaders have moved and every shard keeps a "+
				"quorum without it", cli.AsWord("drain:"+node))
		}
		summary := cli.SummaryWith(cli.Multiline(text), "message", text)
		if errors.Is(err, admin.ErrStuck) { // a script must not continue as if the node were drained
			sayStuck(c, node)
			c.Exit, summary.Code, c.Session.Failed = cli.ExitNotFound, cli.CodeNotMet, true
		}
		return c.Done(summary)
	})
}

// sayStuck prints advice for a drain that cannot make progress.
func sayStuck(c *cli.Run, node string) {
	c.Say("%s is stuck: no other active node can take its replicas. Add a node, or lower the replica count with "+
		"table replicas. Before a restart, node drain --leaders is enough. To cancel the drain, run node resume", node)
}

// nodeVerb returns the run function of a command that changes the node named by its only argument and prints
// the servers' reply.
func nodeVerb(
	act string, asking bool, change func(*admin.Admin, context.Context, string) (string, error),
) func(context.Context, *cli.Run) error {
	return func(ctx context.Context, c *cli.Run) error {
		return nodeChange(ctx, c, act, asking, func(ctx context.Context, a *admin.Admin) error {
			return c.Message(change(a, ctx, c.Text(0)))
		})
	}
}

// runDrainStatus prints the status of node drains as text. Each line ends with the word "active" or with one of
// the states described at admin.Drains. The command succeeds even if a drain is stuck, unlike the commands that
// wait for a drain.
func runDrainStatus(ctx context.Context, c *cli.Run, a *admin.Admin) error {
	drains, err := admin.Call(ctx, a, metacmd.NodeDrainStatus, c.Texts(0)...)
	if err != nil {
		return err
	}
	for _, d := range drains {
		if d.Progress == "stuck" {
			sayStuck(c, d.Addr)
		}
	}
	c.Open(render.Columns("message"), func(_ *render.Printer, row []any) string { return cli.Multiline(fmt.Sprint(row[0])) })
	c.Row(strings.TrimRight(drains.Text(), "\n"))
	return c.Done(render.Summary{})
}

func diskFlags(f *pflag.FlagSet) {
	f.StringP("node", "n", "", "show only this node (for compatibility with admin-cli)")
	f.Bool("shards", false, "show which disk holds each replica")
}

// runDisks lists the disks of one node or of all nodes. When listing all nodes, it omits those that are dead
// or unresponsive.
func runDisks(ctx context.Context, c *cli.Run, a *admin.Admin) error {
	only, err := c.ArgumentOrFlag(0, "node")
	if err != nil {
		return err
	}
	if only != "" {
		node, err := cli.FindNode(ctx, a, only)
		if err != nil {
			return err
		}
		only = node.Name
	}
	if c.FlagOn("shards") {
		return showDiskReplicas(ctx, c, a, only)
	}
	nodes, err := a.Disks(ctx, only)
	if err != nil {
		return err
	}
	c.Columns("node", "disk", "directory", "capacity", "free", "free_percent", "leaders", "followers", "state")
	for _, n := range nodes {
		for _, d := range n.Disks {
			percent := 100 * d.FreeMB / max(1, d.CapacityMB)
			c.Row(n.Addr, d.Tag, d.Dir, render.Size(d.CapacityMB<<20), render.Size(d.FreeMB<<20), percent, d.Leaders, d.Followers, cmp.Or(d.State, ops.DiskOK))
		}
	}
	return c.Done(render.Summary{})
}
