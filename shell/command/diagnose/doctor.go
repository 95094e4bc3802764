package diagnose

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
)

func doctorFlags(f *pflag.FlagSet) {
	f.Duration("watch_for", time.Second, "how long to sample for hot shards and slow disks; 0 skips these checks")
}

// runDoctor takes two snapshots of the cluster and shows the resulting findings. Each snapshot may wait
// admin.ProbeTimeout for an unresponsive meta server and again for an unresponsive node, so the timeout is
// extended by four probe timeouts.
func runDoctor(ctx context.Context, c *cli.Run) error {
	watch := c.FlagDuration("watch_for")
	return c.AdministerFor(ctx, c.Session.Timeout+watch+4*admin.ProbeTimeout, func(ctx context.Context, a *admin.Admin) error {
		findings, now, err := a.Doctor(ctx, watch)
		if err != nil {
			return err
		}
		return ShowFindings(c, now, findings)
	})
}

// ShowFindings prints the findings and a summary. Only a critical finding causes a non-zero exit status, so
// that monitoring can alert on the status.
func ShowFindings(c *cli.Run, now *ops.Cluster, findings []ops.Finding) error {
	var counts [3]int
	columns := render.Columns("severity", "subject", "finding", "evidence", "next", "code")
	c.Open(columns, func(p *render.Printer, row []any) string {
		what := p.Text(row[2]) + " [" + p.Text(row[5]) + "]"
		return fmt.Sprintf("%s: %s: %s\n    evidence: %s\n    next:     %s",
			p.Text(row[0]), p.Text(row[1]), what, p.Text(row[3]), p.Text(row[4]))
	})
	for _, f := range findings {
		counts[f.Severity]++
		if f.HashKey != "" {
			f.Evidence += `: "` + shownKey(c, f.HashKey) + `"`
		}
		if c.Session.Printer.People() {
			f.Evidence, f.Next = explainEvidence(f.Evidence), commentOutProse(f.Next, cli.Name)
		}
		c.Row(f.Severity.String(), f.Subject, f.What, f.Evidence, f.Next, f.Code)
	}
	if counts[ops.Critical] > 0 {
		c.Exit = cli.ExitFailed
	}
	text := "no problems found"
	if len(findings) > 0 {
		text = fmt.Sprintf("%d critical, %s, %s", counts[ops.Critical], plural.Count(counts[ops.Warning], "warning"), plural.Count(counts[ops.Note], "note"))
	}
	text = fmt.Sprintf("%s, %s: %s", plural.Count(len(now.Nodes), "node"), plural.Count(len(now.Tables), "table"), text)
	return c.Done(render.Summary{Text: text, Uncounted: true, Fields: []render.Field{
		{Name: "critical", Value: counts[ops.Critical]}, {Name: "warnings", Value: counts[ops.Warning]}, {Name: "notes", Value: counts[ops.Note]},
	}})
}
