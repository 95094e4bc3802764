package diagnose

import (
	"context"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
)

func hotQueriesFlags(f *pflag.FlagSet) {
	f.Duration("during", 0,
		"sample for this long, and count only the queries in that period; default: all since the servers started")
}

func runHotQueries(ctx context.Context, c *cli.Run) error {
	names, err := chosenTables(ctx, c)
	if err != nil {
		return err
	}
	ranked, err := rankQueries(ctx, c, c.FlagDuration("during"))
	if err != nil {
		return err
	}
	c.Columns("table", "user", "request", "filter", "index", "calls", "examined", "returned", "cost_ms", "idle_seconds")
	for _, q := range ranked {
		if q.OneHashKey {
			q.Request += " in a hash key"
		}
		if name, chosen := names[q.TableID]; chosen {
			c.Row(name, q.User, q.Request, cli.OrNil(q.Filter), cli.OrNil(q.Index), q.Calls, q.Examined, q.Returned,
				q.Cost.Milliseconds(), int64(q.Idle.Seconds()))
		}
	}
	return c.Done(render.Summary{})
}

// chosenTables returns a map from table id to name for the table named by the first argument, or for all
// tables if there is no argument.
func chosenTables(ctx context.Context, c *cli.Run) (map[int32]string, error) {
	names := map[int32]string{}
	return names, c.Administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		if len(c.Args) > 0 {
			t, err := a.GetTable(ctx, c.Text(0))
			names[t.ID] = t.Name
			return err
		}
		tables, err := a.ListTables(ctx, admin.StatusAvailable)
		for _, t := range tables {
			names[t.ID] = t.Name
		}
		return err
	})
}

func rankQueries(ctx context.Context, c *cli.Run, during time.Duration) ([]admin.QueryCost, error) {
	var earlier, latest []admin.QueryCost
	sample := func(ctx context.Context, a *admin.Admin) (err error) {
		earlier = latest
		latest, err = a.HotQueries(ctx)
		return err
	}
	if err := c.Administer(ctx, sample); err != nil || during <= 0 {
		return latest, err
	}
	if err := cli.Sleep(ctx, during); err != nil {
		return nil, err
	}
	err := c.Administer(ctx, sample)
	return ops.RankQueries(latest, earlier), err
}
