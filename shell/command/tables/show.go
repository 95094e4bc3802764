package tables

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
)

// factTimeout bounds the search for one fact of table show, which is often run because something does not answer.
const factTimeout = time.Second

// showTable describes a table. The formats that scripts read by position keep to the facts of the catalog.
func showTable(ctx context.Context, c *cli.Run, a *admin.Admin, name string) error {
	t, err := a.GetTable(ctx, name)
	if err != nil {
		return err
	}
	if c.FlagOn("detailed") {
		return showPartitions(ctx, c, a, t.Name)
	}
	p := c.Properties()
	p.Add("table", t.Name)
	p.Add("table_id", t.ID)
	p.Add("status", t.Status.String())
	p.Add("partitions", t.Partitions)
	p.Add("replicas", t.Replicas)
	p.Add("envs", len(t.Envs))
	p.Add("created", cli.OptionalTime(t.Created))
	p.Add("model", t.Model())
	if c.MayAddColumns() {
		shards, size := shardsOf(ctx, a, t)
		p.Add("shards", shards)
		p.Add("size_bytes", size)
		p.Add("settings", settingsOf(t))
		p.Add("indexes", indexesOf(t))
		p.Add("groups", groupsOf(ctx, a, t))
		p.Add("last_backup", lastBackupOf(ctx, a, t))
	}
	defer mentionTroubles(ctx, c, a, t)
	return p.Done()
}

// shardsOf returns the number of shards and the size of one replica of each. Like the other facts, they are nil if the
// servers do not tell, or the user may not ask.
func shardsOf(ctx context.Context, a *admin.Admin, t admin.Table) (count, size any) {
	ctx, cancel := context.WithTimeout(ctx, factTimeout)
	defer cancel()
	shards, err := a.Shards(ctx, t.Name)
	if err != nil {
		return nil, nil
	}
	var sum int64
	for _, s := range shards {
		sum += s.Bytes
	}
	return len(shards), render.Size(sum)
}

func settingsOf(t admin.Table) cli.Lines {
	lines := cli.Lines{}
	for _, name := range slices.Sorted(maps.Keys(t.Envs)) {
		if name != setting.IndexesName {
			lines = append(lines, name+" = "+t.Envs[name])
		}
	}
	return lines
}

func indexesOf(t admin.Table) cli.Lines {
	values, _ := setting.Parse(t.Envs) // what does not parse is not in force
	lines := cli.Lines{}
	for _, x := range values.Indexes {
		lines = append(lines, x.Name+" on "+x.Bin)
	}
	return lines
}

func groupsOf(ctx context.Context, a *admin.Admin, t admin.Table) any {
	lines := cli.Lines{}
	if values, _ := setting.Parse(t.Envs); values.Changes.Keep == 0 {
		return lines
	}
	ctx, cancel := context.WithTimeout(ctx, factTimeout)
	defer cancel()
	groups, err := a.Client().Table(t.Name).Groups(ctx)
	if err != nil {
		return nil
	}
	for _, g := range groups {
		lines = append(lines, fmt.Sprintf("%s: %s, %v behind", g.Name, plural.Count(len(g.Workers), "worker"), g.Lag.Round(time.Second)))
	}
	return lines
}

// lastBackupOf has a line for each plan that covers the table and has run since its creation.
func lastBackupOf(ctx context.Context, a *admin.Admin, t admin.Table) any {
	ctx, cancel := context.WithTimeout(ctx, factTimeout)
	defer cancel()
	plans, err := a.BackupPlans(ctx)
	if err != nil {
		return nil
	}
	lines := cli.Lines{}
	for _, p := range plans {
		switch began := time.Unix(p.Last.Whole, 0).UTC(); {
		case len(p.Tables) > 0 && !slices.Contains(p.Tables, t.Name), slices.Contains(p.Last.Missing, t.Name):
		case p.Failed():
			lines = append(lines, fmt.Sprintf("failed in plan %s: %s", p.Name, p.Last.Error))
		case p.Last.Whole > 0 && !began.Before(t.Created):
			lines = append(lines, fmt.Sprintf("%s to %s, plan %s", began.Format(time.RFC3339), p.To, p.Name))
		}
	}
	return lines
}
