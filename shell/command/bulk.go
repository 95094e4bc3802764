package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/survey"
	"github.com/arionkv/arion/shell/profile"
	"github.com/arionkv/arion/shell/render"
)

// bulkVerbs work on whole tables. Their time limit is that of a step.
func bulkVerbs() []verb {
	return append([]verb{
		{
			use: "copy_data", short: "copy the records of the table to another table, here or in another cluster",
			example: "copy_data -a copy\ncopy_data -c 10.0.0.5:34601 -a temp -h prefix -x user --rate 5000\ncopy_data -a copy --no_overwrite",
			flags:   copyFlags, run: runCopyData, model: modelRecords, related: []string{"export", "count_data"},
		}, {
			use: "clear_data", short: "delete the records of the table, or those that match",
			example: "clear_data --dry-run\nclear_data -h prefix -x tmp- --dry-run\nclear_data --before 30d -f",
			flags:   clearDataFlags, run: runClearData, changes: true, deletes: true,
		}, {
			use: "data_size [table]", short: "show how much room tables take, by partition with -d",
			example: "data_size\ndata_size temp -d --sort -bytes",
			aliases: []string{"app_disk", "table disk"}, max: 1, flags: dataSizeFlags, run: runDataSize, related: []string{"table stat", "count_data"},
		},
	}, onModel(modelRecords, fileVerbs())...)
}

func copyFlags(f *pflag.FlagSet) {
	f.StringP("target_cluster_name", "c", "", "profile or meta servers of the other cluster; default: this one")
	f.StringP("target_app_name", "a", "", "table to copy to (required)")
	tableFilterFlags(f)
	walkFlags(f)
	f.IntP("max_batch_count", "b", 500, "records of one step")
	f.BoolP("no_overwrite", "n", false, "leave records that the other table has (not atomic for an empty hash key)")
	f.BoolP("no_ttl", "e", false, "let the copies live for ever")
}

// runCopyData scans the table and writes each page to the target. The copy is not a snapshot, and
// deletes nothing from the target. It keeps expiry times, but not versions or write times.
func runCopyData(ctx context.Context, c *verbRun) error {
	if err := c.need("target_app_name"); err != nil {
		return err
	}
	target, closeTarget, err := c.target(ctx)
	if err != nil {
		return err
	}
	defer closeTarget()
	selected, err := readSelection(c.pegasusFilter)
	if err != nil {
		return err
	}
	selected.Expiry, selected.PageSize = !c.flagOn("no_ttl"), c.flagInt("max_batch_count")
	var mu sync.Mutex
	var skipped struct{ Kept, Expired int64 } // on the pages that are done
	w, err := c.newWalk(ctx, selected, &skipped)
	if err != nil {
		return err
	}
	err = w.run(ctx, func(ctx context.Context, rows []client.Row) error {
		alive, expired := unexpired(rows, time.Now())
		kept, err := c.copyPage(ctx, target, alive)
		if err != nil {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		skipped.Kept += kept
		skipped.Expired += int64(expired)
		return nil
	})
	if err != nil {
		return err
	}
	n := w.state.Records - skipped.Kept - skipped.Expired
	return c.done(render.Summary{
		Text:   fmt.Sprintf("%s copied from %s to %s, %d left as they were", counted(n, "record"), quoted(c.session.Table), quoted(target.Name()), skipped.Kept),
		Fields: []render.Field{{Name: "copied", Value: n}, {Name: "kept", Value: skipped.Kept}, {Name: "expired", Value: skipped.Expired}},
	})
}

// target is the table to copy to, in this cluster or another.
//
// It verifies that the table exists. On success the caller must call the returned function when
// done. The session's password and token are not sent to another cluster.
func (c *verbRun) target(ctx context.Context) (*client.Table, func(), error) {
	name := c.flagText("target_app_name")
	cluster := c.flagText("target_cluster_name")
	if cluster == "" {
		if name == c.session.Table {
			return nil, nil, usagef("the table would be copied onto itself")
		}
		conn, err := c.session.connect(ctx)
		if err != nil {
			return nil, nil, err
		}
		_, err = c.session.partitionsOf(ctx, conn.Table(name))
		return conn.Table(name), func() {}, err
	}
	metas, proof := strings.Split(cluster, ","), Proof{Cert: c.session.Cert}
	if p, err := c.session.Profiles.Get(cluster); err == nil && p != nil {
		metas, proof.Cert = p.Metas, p.Cert
	} else if errors.Is(err, profile.ErrFormerTLS) {
		return nil, nil, usagef(err.Error())
	} else if !strings.Contains(cluster, ":") && errors.Is(err, profile.ErrUnknown) {
		return nil, nil, usagef(err.Error() + "; ctx list shows them")
	}
	conn, err := c.session.open(ctx, metas, proof)
	if err != nil {
		return nil, nil, err
	}
	if _, err := c.session.partitionsOf(ctx, conn.Table(name)); err != nil {
		conn.Close()
		return nil, nil, err
	}
	return conn.Table(name), func() { conn.Close() }, nil
}

// unexpired returns the rows that are still alive at now, and counts the others. Expiry times are
// stored as whole seconds.
func unexpired(rows []client.Row, now time.Time) (alive []client.Row, expired int) {
	for _, row := range rows {
		if !hasExpired(row.Expires, now) {
			alive = append(alive, row)
		}
	}
	return alive, len(rows) - len(alive)
}

func hasExpired(expires, now time.Time) bool {
	return !expires.IsZero() && expires.Unix() <= now.Unix()
}

// copyPage writes records, and counts those that --no_overwrite leaves alone.
func (c *verbRun) copyPage(ctx context.Context, t *client.Table, rows []client.Row) (kept int64, err error) {
	if c.flagOn("no_overwrite") {
		return setMissing(ctx, t, rows)
	}
	return 0, c.brief(ctx, func(ctx context.Context) error { return firstOf(t.SetRows(ctx, rows)) })
}

// firstOf gives the error of one record of a batch, which says more than that of the whole. One
// with an unknown outcome comes first.
func firstOf(errs []error, err error) error {
	if i := slices.IndexFunc(errs, client.IsUnknownOutcome); i >= 0 {
		return errs[i]
	}
	return cmp.Or(cmp.Or(errs...), err)
}

// setMissing writes the records that do not exist and counts the others. It starts all conditional
// writes at once, and waits for every one of them even after an error.
func setMissing(ctx context.Context, t *client.Table, rows []client.Row) (kept int64, err error) {
	pending := make([]*client.Deferred[client.CheckResult], len(rows))
	for i, row := range rows {
		if len(row.HashKey) > 0 {
			pending[i] = t.SetRowIfAbsentAsync(ctx, row)
		}
	}
	for i, d := range pending {
		var r client.CheckResult
		var e error
		if d != nil {
			r, e = d.Wait(ctx)
		} else if err == nil {
			r.Passed, e = lookAndSet(ctx, t, rows[i])
		}
		if err = cmp.Or(err, e); err == nil && !r.Passed {
			kept++
		}
	}
	return kept, err
}

// lookAndSet writes a record unless it exists. The protocol has no conditional write for records
// without a hash key, so a write by somebody else between the two steps is overwritten.
func lookAndSet(ctx context.Context, t *client.Table, row client.Row) (written bool, err error) {
	if exists, err := t.Exist(ctx, row.HashKey, row.SortKey); exists || err != nil {
		return false, err
	}
	return true, firstOf(t.SetRows(ctx, []client.Row{row}))
}

func clearDataFlags(f *pflag.FlagSet) {
	tableFilterFlags(f)
	walkFlags(f)
	f.String("before", "", "only what was last written before this moment, or longer ago, such as 30d; not together with filters")
	f.IntP("max_batch_count", "b", 500, "records of one step")
	f.BoolP("force", "f", false, "the same as --yes, as the Pegasus shell has it")
}

// clockLeeway is how far ahead of this machine's clock --before may be, since it may come from another.
const clockLeeway = 5 * time.Minute

// clearing describes what clear_data deletes. With wipe.All the servers can do it without a scan.
//
// A resumed run is never a wipe: if its filters were forgotten, it has to reach checkScope.
// --before requires a wipe, because a scan does not tell when a record was written.
func (c *verbRun) clearing(ctx context.Context, selected selection) (what string, wipe client.Wipe, err error) {
	what = "the matching records"
	if wipe.All = !slices.ContainsFunc(scopeFlags, c.flags.Changed) && !c.flags.Changed("resume"); wipe.All {
		what = "every record"
	}
	switch {
	case c.flags.Changed("before") && !wipe.All:
		err = usagef("--before goes with no filter")
	case c.flags.Changed("before"): // which is not counted: it would take long, and this does not
		if wipe.Before, err = c.moment("before"); time.Until(wipe.Before) > clockLeeway {
			err = usagef("--before " + quoted(c.flagText("before")) + " is in the future, so every record matches; to delete them all, leave it out")
		}
		what += " last written before " + wipe.Before.UTC().Format(time.RFC3339)
	case c.flagOn("dry_run") && cmp.Or(c.session.modelOf(ctx, c.session.Table), modelRecords) == modelRecords: // no other can be scanned so
		var n int64
		n, err = c.countMatches(ctx, selected)
		what = counted(n, "record")
	}
	return what, wipe, err
}

// runClearData deletes records in one of two ways. Without filters the servers wipe the table
// themselves. With filters, or on servers that cannot wipe, the shell scans the keys and deletes
// them in batches. Those deletes are unconditional, so a record that is rewritten after the scan
// has matched it is deleted too.
//
// The deletion uses the verb's context and not the one from change, because it may take much longer
// than one command timeout.
func runClearData(ctx context.Context, c *verbRun) error {
	selected, err := readSelection(c.pegasusFilter)
	if err != nil {
		return err
	}
	selected.PageSize = c.flagInt("max_batch_count")
	selected.NoValue = true
	table := c.session.Table
	if table == "" {
		return usagef("no table is in use; say: use <table>")
	}
	what, wipe, err := c.clearing(ctx, selected)
	if err != nil {
		return err
	}
	model := ""
	look := func(ctx context.Context, a *admin.Admin) (plan, error) {
		t, err := a.GetTable(ctx, table)
		if err != nil {
			return plan{}, err
		}
		if model = t.Envs[setting.ModelName]; model == modelOrdered || model == modelBins && !wipe.All {
			return plan{}, c.wrongModel(modelRecords, model, ExitFailed)
		}
		return plan{act: fmt.Sprintf("delete %s of table %s", what, quoted(table)), radius: radius(ctx, a, t), object: table, lost: true, agreed: c.flagOn("force")}, nil
	}
	return c.change(ctx, look, func(_ context.Context, a *admin.Admin) error {
		if wipe.All {
			err := wipeAll(ctx, a.Client().Table(table), model, wipe)
			if err == nil {
				return c.done(render.Summary{Text: fmt.Sprintf("%s of %s deleted", what, quoted(table))})
			}
			if !errors.Is(err, client.ErrNotSupported) || !wipe.Before.IsZero() { // servers of Apache Pegasus delete one by one
				return err
			}
		}
		return c.clearData(ctx, selected)
	})
}

// wipeAll has the servers delete records without a scan. For a table of bins that is Aerospike's
// truncation of all sets.
func wipeAll(ctx context.Context, t *client.Table, model string, w client.Wipe) error {
	if model != modelBins {
		return t.Wipe(ctx, w)
	}
	b, err := t.Bins(ctx)
	if err != nil {
		return err
	}
	return errors.Join(b.Truncate(ctx, "", w.Before), b.Close())
}

// countMatches counts what clear_data would delete. It saves no checkpoint, because a real run that
// resumed from it would skip the records that were only counted.
func (c *verbRun) countMatches(ctx context.Context, selected selection) (int64, error) {
	w, err := c.newWalk(ctx, selected, nil)
	if err != nil {
		return 0, err
	}
	w.path = ""
	err = w.run(ctx, func(context.Context, []client.Row) error { return nil })
	return w.state.Records, err
}

func (c *verbRun) clearData(ctx context.Context, selected selection) error {
	w, err := c.newWalk(ctx, selected, nil)
	if err != nil {
		return err
	}
	err = w.run(ctx, func(ctx context.Context, rows []client.Row) error {
		ctx, cancel := context.WithTimeout(ctx, c.session.Timeout)
		defer cancel()
		keys := make([]client.Key, len(rows))
		for i, row := range rows {
			keys[i] = client.Key{HashKey: row.HashKey, SortKey: row.SortKey}
		}
		return firstOf(w.t.BatchDel(ctx, keys))
	})
	if err != nil {
		return err
	}
	return c.done(summaryWith(fmt.Sprintf("%s of %s deleted", counted(w.state.Records, "record"), quoted(c.session.Table)), "deleted", w.state.Records))
}

func dataSizeFlags(f *pflag.FlagSet) {
	f.BoolP("detailed", "d", false, "by shard")
	f.BoolP("json", "j", false, "the same as -o json")
}

// runDataSize shows the sizes that the replica servers report. It reads no records.
func runDataSize(ctx context.Context, c *verbRun) error {
	only := c.optional(0, "")
	return c.administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		now, err := survey.Look(ctx, a, survey.Detail{})
		if err != nil {
			return err
		}
		sizes := ops.Sizes(now.Nodes)
		if c.flagOn("detailed") {
			c.columnsWithFormer([]string{"partition"}, "table", "shard", "leader", "bytes", "all_replicas_bytes", "replicas")
		} else {
			c.columnsWithFormer([]string{"partitions"}, "table", "shards", "bytes", "all_replicas_bytes", "replicas")
		}
		found := false
		for _, t := range now.Tables {
			if only != "" && t.Name != only {
				continue
			}
			found = true
			c.sizeRows(t, sizes[t.ID])
		}
		if !found && only != "" {
			return &admin.Error{Op: "get-table", Target: only, Kind: client.ErrTableNotFound}
		}
		return c.done(render.Summary{})
	})
}

func (c *verbRun) sizeRows(t ops.Table, size ops.TableSize) {
	if !c.flagOn("detailed") {
		sum := size.Total()
		c.row(t.Name, len(size), render.Size(sum.Bytes), render.Size(sum.AllBytes), sum.Replicas, t.Partitions)
		return
	}
	for _, i := range slices.Sorted(maps.Keys(size)) {
		p := size[i]
		c.row(t.Name, i, orNil(p.Leader), render.Size(p.Bytes), render.Size(p.AllBytes), p.Replicas, i)
	}
}
