package tables

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/internal/optionalreply"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/metacmd"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
)

// factTimeout is the timeout for each additional request that the "table show" command makes. It is short
// because users often run the command while a server is unresponsive. If the session timeout is long, a longer
// timeout is used.
const factTimeout = time.Second

// coverageTimeout is longer, because the meta leader waits two seconds for a silent location or node.
const coverageTimeout = 3 * time.Second

// showTable describes a table. CSV and raw output, which scripts read by position, include only the basic properties
// from the catalog.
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
	shards, size := shardsOf(ctx, c, a, t)
	p.Add("shards", shards)
	p.Add("size_bytes", size)
	p.Add("settings", settingsOf(t))
	p.Add("indexes", indexesOf(t))
	p.Add("groups", groupsOf(ctx, c, a, t))
	lastBackup, protection := copiesOf(ctx, c, a, t)
	p.Add("last_backup", lastBackup)
	p.Add("protection", protection)
	defer mentionTroubles(ctx, c, a, t)
	return p.Done()
}

// unknown returns the cell for a detail that could not be fetched. It is null in machine-readable output.
func unknown(err error) cli.Listing { return cli.Listing{Lines: []string{"unknown: " + err.Error()}} }

// shardsOf returns the number of shards of t, and their total size counting one replica of each. Both are
// unknown if the servers do not respond or the user lacks the right to query them.
func shardsOf(ctx context.Context, c *cli.Run, a *admin.Admin, t admin.Table) (count, size any) {
	ctx, cancel := context.WithTimeout(ctx, optionalreply.Timeout(ctx, c.Session.Timeout, factTimeout))
	defer cancel()
	shards, err := a.Shards(ctx, t.Name)
	if err != nil {
		return unknown(err), unknown(err)
	}
	var sum int64
	for _, s := range shards {
		sum += s.Bytes
	}
	return len(shards), render.Size(sum)
}

// settingsOf lists the settings of t, except for the index definitions, which indexesOf shows.
func settingsOf(t admin.Table) cli.Listing {
	envs := make(map[string]string)
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(t.Envs)) {
		if name != setting.IndexesName && name != setting.RecordIndexesName {
			envs[name], lines = t.Envs[name], append(lines, name+" = "+t.Envs[name])
		}
	}
	return cli.Listing{Lines: lines, Data: envs}
}

// items builds a cli.Listing, with a line of text and a JSON object for each item.
type items struct {
	lines   []string
	objects []any
}

func (i *items) add(line string, object any) {
	i.lines, i.objects = append(i.lines, line), append(i.objects, object)
}

func (i *items) listing() cli.Listing {
	return cli.Listing{Lines: i.lines, Data: append([]any{}, i.objects...)} // never null, because null means unknown
}

func indexesOf(t admin.Table) cli.Listing {
	values, _ := setting.Parse(t.Envs) // settings that fail to parse are not in effect
	var all items
	for _, x := range values.IndexesInForce() {
		if x.Fields == nil {
			all.add(x.Name+" on "+x.Bin, map[string]string{"name": x.Name, "bin": x.Bin})
		}
	}
	declared, _ := t.Indexes() // already validated by the meta server
	for _, d := range declared {
		line := d.Name + " on " + strings.Join(d.Paths, ", ")
		if d.SortKeyPrefix != "" {
			line += ", for sort keys that begin with " + cli.Quoted(d.SortKeyPrefix)
		}
		all.add(line, d)
	}
	return all.listing()
}

func groupsOf(ctx context.Context, c *cli.Run, a *admin.Admin, t admin.Table) any {
	var all items
	if values, _ := setting.Parse(t.Envs); values.Changes.Keep == 0 {
		return all.listing()
	}
	ctx, cancel := context.WithTimeout(ctx, optionalreply.Timeout(ctx, c.Session.Timeout, factTimeout))
	defer cancel()
	groups, err := a.Client().Table(t.Name).Groups(ctx)
	if err != nil {
		return unknown(err)
	}
	for _, g := range groups {
		all.add(fmt.Sprintf("%s: %s, %v behind", g.Name, plural.Count(len(g.Workers), "worker"), g.Lag.Round(time.Second)),
			map[string]any{"name": g.Name, "workers": len(g.Workers), "lag_ms": g.Lag.Milliseconds()})
	}
	return all.listing()
}

// copiesOf returns the last backups of t, and its protection.
func copiesOf(ctx context.Context, c *cli.Run, a *admin.Admin, t admin.Table) (lastBackup, protection any) {
	ctx, cancel := context.WithTimeout(ctx, optionalreply.Timeout(ctx, c.Session.Timeout, coverageTimeout))
	defer cancel()
	plans, err := a.BackupPlans(ctx)
	if err != nil {
		return unknown(err), unknown(err)
	}
	coverage, err := admin.Call(ctx, a, metacmd.BackupCoverage)
	if err != nil {
		return unknown(err), unknown(err)
	}
	backups := ops.LastBackups(plans, coverage, t.ID, t.Name)
	return backupListing(backups, coverage.Incomplete), protectionListing(coverage.Of(t.ID))
}

func protectionListing(p ops.Protection) cli.Listing {
	lines := []string{"lost with the cluster: " + p.Loss}
	for _, c := range p.Copies {
		lines = append(lines, c.Text)
	}
	if p.Unknown != "" && !slices.Contains(lines, p.Unknown) {
		lines = append(lines, p.Unknown)
	}
	return cli.Listing{Lines: lines, Data: p}
}

// backupListing lists the newest intact backup of a table in each location, and its plans that are failing.
func backupListing(backups []ops.LastBackup, incomplete bool) cli.Listing {
	if len(backups) == 0 && incomplete {
		return unknown(errors.New("not all backup locations could be examined"))
	}
	var all items
	for _, b := range backups {
		object, when := map[string]any{"plan": b.Plan, "to": b.To, "time": nil, "error": cli.OrNil(b.Error)}, "none"
		if !b.Began.IsZero() {
			when = b.Began.Format(time.RFC3339)
			object["time"] = when
		}
		line := fmt.Sprintf("%s to %s, plan %s", when, b.To, b.Plan)
		if b.Error != "" {
			line += "; its last attempt failed: " + b.Error
		}
		all.add(line, object)
	}
	return all.listing()
}
