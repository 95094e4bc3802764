package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/metacmd"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/warn"
)

func runStatus(ctx context.Context, c *cli.Run, a *admin.Admin) error {
	status, err := admin.Call(ctx, a, metacmd.RepairStatus)
	if err != nil {
		return err
	}
	named := c.ShardNames(ctx, a)
	var rows [][]any
	for _, r := range status.Repairs {
		rows = append(rows, []any{named(r.Shard), r.Text})
	}
	summary := describeRepairs(status)
	if c.Session.Printer.People() {
		topology, err := admin.Call(ctx, a, metacmd.ZoneStatus)
		checked := err == nil || errors.Is(err, client.ErrNotSupported) // Apache Pegasus has no zones
		if !checked {
			c.PrintWarnings(warn.ZonesUnchecked.New("the zones were not checked: " + err.Error()))
		}
		remarks := topology.Hazards()
		if status.Unhealthy == 0 && len(remarks) == 0 && checked {
			remarks = []string{"no problems found"}
		}
		summary = strings.Join(append([]string{summary}, remarks...), "; ")
	}
	return showReport(c, status, summary, []string{"shard", "trouble"}, rows)
}

// describeRepairs returns a human-readable summary of the repair status.
func describeRepairs(s ops.RepairStatus) string {
	if s.Unhealthy == 0 {
		return s.Headline()
	}
	shards, servers := fmt.Sprintf("%d shards are", s.Unhealthy), fmt.Sprintf("%d replica servers reject", s.Refused)
	if s.Unhealthy == 1 {
		shards = "1 shard is"
	}
	if s.Refused == 1 {
		servers = "1 replica server rejects"
	}
	text := shards + " unhealthy; the meta level is " + s.Level
	if s.Refused > 0 {
		text += "; " + servers + " these meta servers; fix that first: `doctor` shows the cause and what to do"
	}
	return text
}

func runPlan(ctx context.Context, c *cli.Run, a *admin.Admin) error {
	plan, err := admin.Call(ctx, a, metacmd.BalancePlan)
	if err != nil {
		return err
	}
	named, total := c.ShardNames(ctx, a), plan.Imbalance
	var rows [][]any
	for _, m := range plan.Moves {
		rows = append(rows, []any{m.What, named(m.Shard), m.From, m.To, m.Why})
	}
	summary := fmt.Sprintf("%s and %s would move; the meta level is %s", plural.Count(total.Replicas, "replica"), plural.Count(total.Leaders, "leader"), total.Level)
	return showReport(c, plan, summary, []string{"what", "shard", "from", "to", "why"}, rows)
}

// showReport prints the rows of a report and a human-readable summary. JSON output also has the report's headline.
func showReport(c *cli.Run, r interface{ Headline() string }, summary string, columns []string, rows [][]any) error {
	c.Columns(columns...)
	for _, row := range rows {
		c.Row(row...)
	}
	s := cli.SummaryWith(summary, "message", r.Headline())
	s.Uncounted = len(rows) == 0
	return c.Done(s)
}
