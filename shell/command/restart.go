package command

import (
	"context"
	"fmt"
	"time"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/shell/render"
)

// restartWait is what a node may take to come back before the helper gives up; a
// person or another tool restarts it.
const restartWait = 30 * time.Minute

// runRollingRestart takes the nodes one after the other: move the leaders off,
// wait until somebody has restarted the server, take it back, wait until every
// shard is whole again.
func runRollingRestart(ctx context.Context, c *verbRun) error {
	var nodes []string
	look := func(ctx context.Context, a *admin.Admin) (plan, error) {
		all, err := a.ListNodes(ctx)
		if err != nil {
			return plan{}, err
		}
		for _, n := range all {
			if n.Alive && (!c.flags.Changed("node") || c.flagText("node") == n.Addr) {
				nodes = append(nodes, n.Addr)
			}
		}
		if len(nodes) == 0 {
			return plan{}, usagef("no such node is alive; nodes lists them")
		}
		return plan{act: fmt.Sprintf("go through %s", counted(len(nodes), "node")),
			radius: "leaders move off each before its restart; you restart it when told to"}, nil
	}
	return c.changeFor(ctx, jobWait, look, func(ctx context.Context, a *admin.Admin) error {
		for i, node := range nodes {
			c.say("node %d of %d: %s", i+1, len(nodes), node)
			if err := c.restartOne(ctx, a, node); err != nil {
				return err
			}
		}
		return c.done(render.Summary{Text: fmt.Sprintf("%s restarted", counted(len(nodes), "node")), Fields: []render.Field{{Name: "restarted", Value: len(nodes)}}})
	})
}

// restartOne guides the restart of one node. It first waits until all shards have all their
// replicas, so that the node is not stopped while another replica is missing. The restart is
// detected by the node's boot counter, which works even if no poll sees the node down.
func (c *verbRun) restartOne(ctx context.Context, a *admin.Admin, node string) error {
	if err := c.waitWhole(ctx, a); err != nil {
		return err
	}
	var before admin.NodeState
	err := c.brief(ctx, func(ctx context.Context) (err error) {
		before, err = a.NodeState(ctx, node)
		return err
	})
	if err != nil {
		return err
	}
	resume, err := c.relieve(ctx, a, node)
	defer resume() // also after an error: the drain may have been carried out
	if err != nil {
		return err
	}
	err = c.until(ctx, "leaders move off "+node, func(ctx context.Context) bool {
		now, err := a.NodeState(ctx, node)
		return err == nil && ops.Leaders(now.Replicas) == 0
	})
	if err != nil {
		return err
	}
	c.say("restart the server of %s now", node)
	err = c.until(ctx, "waiting for the restart", func(ctx context.Context) bool {
		now, err := a.NodeState(ctx, node)
		return err == nil && now.Boot > before.Boot
	})
	if err != nil {
		return err
	}
	return c.waitWhole(ctx, a)
}

// relieve starts moving the leaders off a node. resume takes it back into service; it is never nil,
// and works even after ctx is cancelled. A node that an operator had taken out of service before is
// left as it is by both.
func (c *verbRun) relieve(ctx context.Context, a *admin.Admin, node string) (resume func(), err error) {
	cluster := c.session.cluster(a)
	status, err := cluster.MetaCommand(ctx, "node.drain-status", node)
	if err != nil || jobOf(ops.Drains(status), node) != nil {
		return func() {}, err
	}
	_, err = cluster.MetaCommand(ctx, "node.drain", node, "leaders")
	return func() {
		if _, err := cluster.MetaCommand(context.WithoutCancel(ctx), "node.resume", node); err != nil {
			c.say("%s may still be relieved: node resume %s", node, node)
		}
	}, err
}

// waitWhole waits until every shard of every table has all its replicas.
func (c *verbRun) waitWhole(ctx context.Context, a *admin.Admin) error {
	told := false
	return c.until(ctx, "waiting until every shard is whole", func(ctx context.Context) bool {
		tables, err := a.ListTables(ctx, admin.StatusAvailable)
		if err != nil {
			if !told {
				c.say("the meta servers do not answer: %v", err)
				told = true
			}
			return false
		}
		for _, t := range tables {
			r, err := a.QueryTable(ctx, t.Name)
			if err != nil || !r.Healthy() {
				return false
			}
		}
		return true
	})
}

// until polls done until it returns true, for at most restartWait. Each poll has the
// session's timeout. A poll that fails counts as false, since servers restart during these waits.
// what is shown once, if there is any waiting.
func (c *verbRun) until(ctx context.Context, what string, done func(context.Context) bool) error {
	ctx, cancel := context.WithTimeout(ctx, restartWait)
	defer cancel()
	for said := false; ; said = true {
		one, stop := context.WithTimeout(ctx, c.session.Timeout)
		ok := done(one)
		stop()
		if ok {
			return nil
		}
		if !said {
			c.say("%s", what)
		}
		if err := sleep(ctx, poll); err != nil {
			return err
		}
	}
}

// say prints a remark to standard error, where it does not disturb the result. --quiet omits it.
func (c *verbRun) say(format string, args ...any) {
	if !c.session.Printer.Quiet {
		fmt.Fprintln(c.session.Printer.Err, render.SafeText(fmt.Sprintf(format, args...)))
	}
}
