package command

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/survey"
	"github.com/arionkv/arion/shell/render"
)

func doctorFlags(f *pflag.FlagSet) {
	f.Duration("watch_for", time.Second, "how long to watch for hot shards and slow disks; 0 = do not")
}

// runDoctor takes two snapshots and shows their findings. Each snapshot may wait survey.LookTimeout
// for a silent meta server and again for a silent node, so four of those are added to the timeout.
func runDoctor(ctx context.Context, c *verbRun) error {
	watch := c.flagDuration("watch_for")
	return c.administerFor(ctx, c.session.Timeout+watch+4*survey.LookTimeout, func(ctx context.Context, a *admin.Admin) error {
		before, now, err := c.session.cluster(a).LookTwice(ctx, watch)
		if err != nil {
			return err
		}
		return c.showFindings(now, ops.Findings(before, now))
	})
}

// showFindings ends the result. Only a critical finding changes the exit status, so that monitoring
// can page on it.
func (c *verbRun) showFindings(now *ops.Cluster, findings []ops.Finding) error {
	var counts [3]int
	c.open(render.Columns("severity", "subject", "finding", "evidence", "next"), func(p *render.Printer, row []any) string {
		return fmt.Sprintf("%s: %s: %s\n    evidence: %s\n    next:     %s", p.Text(row[0]), p.Text(row[1]), p.Text(row[2]), p.Text(row[3]), p.Text(row[4]))
	})
	for _, f := range findings {
		counts[f.Severity]++
		c.row(f.Severity.String(), f.Subject, f.What, f.Evidence, f.Next)
	}
	if counts[ops.Critical] > 0 {
		c.exit = ExitFailed
	}
	text := "nothing found"
	if len(findings) > 0 {
		text = fmt.Sprintf("%d critical, %s, %s", counts[ops.Critical], counted(counts[ops.Warning], "warning"), counted(counts[ops.Note], "note"))
	}
	return c.done(render.Summary{Text: fmt.Sprintf("%s, %s: %s", counted(len(now.Nodes), "node"), counted(len(now.Tables), "table"), text), Fields: []render.Field{
		{Name: "critical", Value: counts[ops.Critical]}, {Name: "warnings", Value: counts[ops.Warning]}, {Name: "notes", Value: counts[ops.Note]},
	}})
}
