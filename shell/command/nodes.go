package command

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/survey"
	"github.com/arionkv/arion/shell/render"
)

// A drain is a state of the node in the catalog, which the meta servers then work towards. It lasts
// until node resume, whatever becomes of the shell. node.drain-status ends each line with one of:
//
//	moving    leaders or replicas are still leaving
//	stuck     no other node can take what is left
//	relieved  it leads nothing, as --leaders asked
//	drained   it holds nothing
//	active    it is in service

func nodeVerbs() []verb {
	return append([]verb{
		{
			use: "node list", short: "list the replica servers; -d with what they hold, their disk and latency",
			example: "node list -d\nnodes -s unalive\nnode list -d --sort -leaders",
			aliases: []string{"nodes"}, flags: nodesFlags, run: runNodes, related: []string{"doctor", "top"},
		}, {
			use: "node drain <node>", short: "move everything off a node before it goes; --leaders before it only restarts",
			example: "node drain 127.0.0.1:34803 --dry-run\nnode drain 127.0.0.1:34803 --leaders --dry-run",
			min:     1, max: 1, flags: drainFlags, run: runDrain, changes: true, related: []string{"node resume", "node drain_status"},
		}, {
			use: "node resume <node>", short: "take a drained node back into service",
			example: "node resume 127.0.0.1:34803 --dry-run\nnode resume 127.0.0.1:34803 --dry-run -o json",
			min:     1, max: 1, run: runResume, changes: true,
		}, {
			use: "node drain_status [node]", short: "show how far drains are",
			example: "node drain_status\nnode drain_status 127.0.0.1:34803",
			max:     1, run: runDrainStatus,
		}, {
			use: "node replace <node>", short: "give up the lost disk of a server that started empty, and rebuild what it held",
			example: "node replace 127.0.0.1:34803 --dry-run\nnode replace 127.0.0.1:34803 --dry-run -o json",
			min:     1, max: 1, run: runReplace, changes: true,
		}, {
			use: "node forget <node>", short: "forget a node that is gone for good and holds nothing",
			example: "node forget 127.0.0.1:34809 --dry-run\nnode forget 127.0.0.1:34809 --dry-run -o json",
			min:     1, max: 1, run: runForget, changes: true,
		}, {
			use: "node disk [node]", short: "show the disks of the nodes",
			example: "node disk\nnode disk 127.0.0.1:34801 --bytes",
			aliases: []string{"disk_capacity", "disk_replica"}, max: 1, flags: diskFlags, run: runDisks,
		},
	}, diskVerbs()...)
}

func nodesFlags(f *pflag.FlagSet) {
	f.StringP("status", "s", "all", "all, alive or unalive")
	f.BoolP("detailed", "d", false, "show replicas, leaders, disk, latency of a call, version")
	jsonFlag(f)
	f.BoolP("resource_usage", "u", false, "the same as -d")
	f.BoolP("resolve_ip", "r", false, "accepted for old scripts: addresses are shown as they are")
}

// runNodes asks only the meta servers unless details are wanted, so a hanging node does not delay
// it.
func runNodes(ctx context.Context, c *verbRun) error {
	status := c.flagText("status")
	if status != "all" && status != "alive" && status != "unalive" {
		return usagef(fmt.Sprintf("--status is %q; known are all, alive and unalive", status))
	}
	return c.administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		if c.flagOn("detailed") || c.flagOn("resource_usage") {
			return c.showNodes(ctx, a, status)
		}
		nodes, err := a.ListNodes(ctx)
		if err != nil {
			return err
		}
		known := make([]*ops.Node, len(nodes))
		for i, n := range nodes {
			known[i] = &ops.Node{Server: ops.Server{Addr: n.Addr}, Alive: n.Alive}
		}
		return c.nodeRows(ctx, a, known, status, render.Columns("node", "status"), func(*ops.Node) []any { return nil })
	})
}

// showNodes adds what each node reports about itself. For a dead or silent node the replica counts
// come from the meta servers, and the other cells stay empty.
func (c *verbRun) showNodes(ctx context.Context, a *admin.Admin, status string) error {
	now, err := survey.Look(ctx, a, survey.Detail{Disks: true})
	if err != nil {
		return err
	}
	c.session.cluster(a).FindShards(ctx, now)
	held := ops.HeldBy(now.Tables)
	columns := render.Columns("node", "status", "replicas", "leaders", "followers", "data", "disk_free", "disk_total", "latency_ms", "version", "+error")
	return c.nodeRows(ctx, a, now.Nodes, status, columns, func(n *ops.Node) []any {
		if n.Replicas == nil && n.Err != nil || !n.Alive {
			h := held[n.Addr] // all that is known of a server that does not tell
			return []any{h.Leaders + h.Followers, h.Leaders, h.Followers, nil, nil, nil, nil, nil, errorText(n.Err)}
		}
		var data int64
		for _, r := range n.Replicas {
			data += r.SizeBytes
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

// nodeRows lists the nodes that have the status; more supplies the cells after address and status.
// The summary counts all nodes, whatever the filter.
func (c *verbRun) nodeRows(
	ctx context.Context, a *admin.Admin, nodes []*ops.Node, status string, columns []render.Column, more func(*ops.Node) []any,
) error {
	c.open(columns, nil)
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
		c.row(append([]any{n.Addr, state}, more(n)...)...)
	}
	summary := render.Summary{
		Text:   fmt.Sprintf("%s, %d alive", counted(len(nodes), "node"), alive),
		Fields: []render.Field{{Name: "total", Value: len(nodes)}, {Name: "alive", Value: alive}},
	}
	if drains, err := c.session.cluster(a).Drains(ctx); err == nil && len(drains) > 0 { // servers that do not know the question drain nothing
		states := map[string]string{}
		for _, d := range drains {
			summary.Text += fmt.Sprintf(", drain of %s: %s", d.Object, d.State)
			states[d.Object] = d.State
		}
		summary.Fields = append(summary.Fields, render.Field{Name: "drains", Value: states})
	}
	return c.done(summary)
}

func drainFlags(f *pflag.FlagSet) {
	f.Bool("leaders", false, "move only the leaders: enough before a restart")
	f.BoolP("wait", "w", false, "wait until it is done, showing how far it is")
}

// nodeChange runs a change to the node named by the first argument, with a plan that says how many
// replicas it holds. If asking is set, an interactive user must confirm by typing the address.
func (c *verbRun) nodeChange(ctx context.Context, act string, asking bool, then func(context.Context, *admin.Admin) error) error {
	look := func(ctx context.Context, a *admin.Admin) (plan, error) {
		p := plan{act: act + " " + c.text(0)}
		if asking {
			p.object = c.text(0)
		}
		nodes, err := survey.Nodes(ctx, a, survey.Detail{})
		if err != nil {
			return p, err
		}
		for _, n := range nodes {
			if n.Addr == c.text(0) && n.Err == nil {
				p.radius = fmt.Sprintf("%s, %d as leader", counted(len(n.Replicas), "replica"), ops.Leaders(n.Replicas))
			}
		}
		return p, nil
	}
	return c.changeFor(ctx, jobWait, look, then)
}

// runDrain takes a node out of service. With --wait a stuck drain has status ExitNotFound and,
// unlike other unmet conditions, stops a script.
func runDrain(ctx context.Context, c *verbRun) error {
	args, act := []string{c.text(0)}, "move all replicas off"
	if c.flagOn("leaders") {
		args, act = append(args, "leaders"), "move all leaders off"
	}
	return c.nodeChange(ctx, act, true, func(ctx context.Context, _ *admin.Admin) error {
		text, err := c.meta(ctx, "node.drain", args...)
		if err != nil {
			return err
		}
		if c.flagOn("wait") {
			if text, err = c.waitDrained(ctx); err != nil {
				return c.afterJobStart("drain", c.text(0), err)
			}
		}
		summary := render.Summary{Text: multiline(text), Fields: []render.Field{{Name: "message", Value: text}}}
		if c.sayStuck(text) { // who waited must not go on as if the node were empty
			c.exit, summary.Code, c.session.failed = ExitNotFound, codeNotMet, true
		}
		return c.done(summary)
	})
}

// sayStuck tells a person what to do about drains that cannot go on, and whether
// there are any.
func (c *verbRun) sayStuck(text string) (found bool) {
	for _, j := range ops.Drains(text) {
		if j.State == "stuck" {
			found = true
			c.say("%s is stuck: no other node in service may hold what it has. Add a node or ask for fewer replicas (table replicas); before a mere restart node drain --leaders is enough; node resume calls it off", j.Object)
		}
	}
	return found
}

// stuckAfter is how long a drain must be stuck to be believed: a node that has just come back gets
// its first replicas a moment later.
const stuckAfter = 5 * time.Second

// waitDrained polls until the drain has finished or has been stuck for stuckAfter, and returns the
// last status. A stuck drain is not an error here; the caller must inspect the status.
func (c *verbRun) waitDrained(ctx context.Context) (string, error) {
	moving, said := time.Now(), ""
	for {
		text, err := c.meta(ctx, "node.drain-status", c.text(0))
		if err != nil {
			return "", err
		}
		jobs := ops.Drains(text)
		if len(jobs) > 0 && jobs[0].State == "moving" {
			moving = time.Now()
		}
		switch {
		case len(jobs) == 0:
			return "", errCalledOff
		case jobs[0].State != "moving" && (jobs[0].State != "stuck" || time.Since(moving) > stuckAfter):
			return text, nil
		case text != said && !c.session.Printer.Quiet:
			said = text
			fmt.Fprintln(c.session.Printer.Err, multiline(text))
		}
		if err := sleep(ctx, poll); err != nil {
			return "", err
		}
	}
}

func runResume(ctx context.Context, c *verbRun) error {
	return c.nodeChange(ctx, "take back into service", false, c.tell("node.resume", c.text(0)))
}

func runReplace(ctx context.Context, c *verbRun) error {
	return c.nodeChange(ctx, "give up the disk of the former node at", true, c.tell("node.replace", c.text(0)))
}

func runForget(ctx context.Context, c *verbRun) error {
	return c.nodeChange(ctx, "forget", true, c.tell("node.forget", c.text(0)))
}

// runDrainStatus shows the lines of the meta servers as they are. Unlike a wait, it succeeds even
// if a drain is stuck.
func runDrainStatus(ctx context.Context, c *verbRun) error {
	text, err := c.meta(ctx, "node.drain-status", c.texts(0)...)
	if err != nil {
		return err
	}
	c.sayStuck(text)
	return c.metaText(text, false)
}

func diskFlags(f *pflag.FlagSet) {
	f.StringP("node", "n", "", "only this node, as admin-cli has it")
}

// runDisks asks the living nodes for their disks, in parallel. A node without an answer is left out
// of the list of all, but is an error if it was asked for by name.
func runDisks(ctx context.Context, c *verbRun) error {
	only := c.optional(0, c.flagText("node"))
	return c.administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		nodes, err := a.ListNodes(ctx)
		if err != nil {
			return err
		}
		type node struct {
			addr  string
			disks []admin.Disk
			err   error
		}
		var asked []*node
		for _, n := range nodes {
			if n.Alive && (only == "" || only == n.Addr) {
				asked = append(asked, &node{addr: n.Addr})
			}
		}
		survey.AtOnce(ctx, asked, func(ctx context.Context, n *node) { n.disks, n.err = a.QueryDisks(ctx, n.addr, "") })
		switch {
		case only == "": // a node that does not answer is left out, like a dead one
		case len(asked) == 0:
			return usagef("no node " + quoted(only) + " is alive; node list shows them")
		case asked[0].err != nil:
			return asked[0].err
		}
		c.columns("node", "disk", "directory", "capacity", "free", "free_percent", "leaders", "followers", "state")
		for _, n := range asked {
			for _, d := range n.disks {
				percent := 100 * d.FreeMB / max(1, d.CapacityMB)
				c.row(n.addr, d.Tag, d.Dir, render.Size(d.CapacityMB<<20), render.Size(d.FreeMB<<20), percent, d.Leaders, d.Followers, cmp.Or(d.State, ops.DiskOK))
			}
		}
		return c.done(render.Summary{})
	})
}
