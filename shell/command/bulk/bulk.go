package bulk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/internal/subbatch"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/tables"
	"github.com/arionkv/arion/shell/command/walk"
	"github.com/arionkv/arion/shell/profile"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/transfer"
	"github.com/arionkv/arion/shell/warn"
)

// Verbs returns the commands that operate on whole tables. Their timeout applies to each step, not to the
// whole command.
func Verbs() []cli.Verb {
	return append([]cli.Verb{
		{
			Use: "copy_data", Short: "copy the table's records to another table, in this cluster or a different one",
			Example: "copy_data -a copy\ncopy_data -c 10.0.0.5:34601 -a temp --hash_prefix user --rate 5000\ncopy_data -a copy --no_overwrite",
			Flags:   copyFlags, Run: runCopyData,
			Copies: true, Model: cli.ModelRecords, Related: []string{"export", "count_data"},
		}, {
			Use: "clear_data", Short: "delete all of the table's records, or only those that match the filters",
			Example: "clear_data --dry-run\nclear_data --hash_prefix tmp- --dry-run\nclear_data --before 30d -f",
			Flags:   clearDataFlags, Run: runClearData, Changes: true, Deletes: true,
		}, {
			Use: "data_size [table]", Short: "show the size of files and memtables per table, or per shard with -d",
			Example: "data_size\ndata_size temp -d --sort -bytes",
			Aliases: []string{"app_disk", "table disk"}, Max: 1, Flags: dataSizeFlags, Run: cli.Inspect(runDataSize), Related: []string{"table stat", "count_data"},
		},
	}, cli.OnModel(cli.ModelRecords, fileVerbs())...)
}

func copyFlags(f *pflag.FlagSet) {
	f.StringP("target_cluster_name", "c", "",
		"profile name or meta servers of the target cluster; default: the current cluster")
	f.StringP("target_app_name", "a", "", "table to copy to (required)")
	walk.SelectionFlags(f)
	walk.Flags(f)
	cli.DryRunFlag(f)
	f.IntP("max_batch_count", "b", 500, "records per batch")
	f.BoolP("no_overwrite", "n", false, "do not overwrite records that already exist in the target")
	f.BoolP("no_ttl", "e", false, "copy the records without their TTLs")
	f.Bool("strict", false, "stop before a Redis hash whose expiry would change; default: ARION_STRICT, or the profile")
}

// copyState is the state that copy_data saves in the resume file.
type copyState struct {
	Kept, Expired int64 // counted over completed pages only
	Target        int64
}

// runCopyData scans the table and writes each page to the target. The copy is not a consistent snapshot, and
// deletes nothing from the target. It preserves expiry times, but not versions or write times.
func runCopyData(ctx context.Context, c *cli.Run) error {
	if err := c.Need("target_app_name"); err != nil {
		return err
	}
	target, closeTarget, err := copyTarget(ctx, c)
	if err != nil {
		return err
	}
	defer closeTarget()
	target = target.Pinned()
	selected, err := walk.TableSelection(c)
	if err != nil {
		return err
	}
	if c.FlagOn("dry_run") {
		return previewCopy(ctx, c, selected, target)
	}
	selected.Expiry, selected.PageSize = !c.FlagOn("no_ttl"), c.FlagInt("max_batch_count")
	expiry := expiryRules{onlyNew: c.FlagOn("no_overwrite")}
	if err := expiry.fitTo(ctx, c, target); err != nil {
		return err
	}
	var mu sync.Mutex
	var state copyState
	w, err := walk.New(ctx, c, selected, &state)
	if err != nil {
		return err
	}
	var marks transfer.Marks
	if selected.Expiry {
		if marks, err = marksOf(ctx, c, w.Table); err != nil {
			return err
		}
	}
	// The target of a copy may get its redis.database later, from a swap.
	hashes, err := newHashWriter(ctx, c, target, false)
	if err != nil {
		return err
	}
	hashes.keepsStored, hashes.strict = expiry.onlyNew, c.IsStrict()
	occupied, _ := hasRecords(ctx, target) // a write-only user cannot scan, and gets no warning
	if err := c.KeepTable(ctx, target, &state.Target); err != nil {
		return err
	}
	var warnings []warn.Warning
	if !c.FlagOn("no_overwrite") && !c.Flags.Changed("resume") && occupied {
		warnings = append(warnings, keepsDeleted)
	}
	err = w.Run(ctx, func(ctx context.Context, rows []client.Row) error {
		alive, expired := unexpired(rows, time.Now().Add(clusterAhead(ctx, target)))
		records, err := appendMarked(ctx, nil, w.Table, marks, alive)
		if err != nil {
			return err
		}
		mu.Lock()
		for i := range records {
			expiry.apply(&records[i])
		}
		mu.Unlock()
		var kept int64
		write := func(ctx context.Context, batch []transfer.Record) (_ map[int]error, err error) {
			kept, err = copyPage(ctx, c, target, rowsOf(batch))
			return nil, err
		}
		_, err = hashes.around(write)(ctx, records)
		if err != nil {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		state.Kept += kept
		state.Expired += int64(expired)
		return nil
	})
	if warnings = append(warnings, hashes.warnings()...); err != nil {
		c.PrintWarnings(warnings...)
		return err
	}
	n := w.State.Records - state.Kept - state.Expired
	return c.DoneWithWarnings(render.Summary{
		Text: fmt.Sprintf("%s copied from %s to %s, %d left unchanged",
			plural.Count(n, "record"), cli.Quoted(c.Session.Table), cli.Quoted(target.Name()), state.Kept),
		Fields: []render.Field{
			{Name: "copied", Value: n}, {Name: "kept", Value: state.Kept}, {Name: "expired", Value: state.Expired},
		},
	}, append(warnings, expiry.warnings()...))
}

// previewCopy counts the records that copy_data would read, and says what would happen to those of the target.
func previewCopy(ctx context.Context, c *cli.Run, selected walk.Selection, target *client.Table) error {
	selected.NoValue = true
	n, err := countMatches(ctx, c, selected)
	if err != nil {
		return err
	}
	p := cli.Plan{
		Act: fmt.Sprintf("copy %s from %s to %s",
			plural.Count(n, "record"), cli.Quoted(c.Session.Table), cli.Quoted(target.Name())),
		Radius: "records with the same keys would be replaced",
		Fields: []render.Field{{Name: "would_copy", Value: n}},
	}
	if c.FlagOn("no_overwrite") {
		p.Radius = "those that the target already has would be skipped"
	}
	_, err = c.Proceed(p)
	return err
}

// copyTarget opens the target table, which may be in another cluster, and verifies that it exists.
//
// On success the caller must call the returned function when done. The session's password and token are not
// sent to another cluster.
func copyTarget(ctx context.Context, c *cli.Run) (*client.Table, func(), error) {
	name := c.FlagText("target_app_name")
	cluster := c.FlagText("target_cluster_name")
	if cluster == "" {
		if name == c.Session.Table {
			return nil, nil, cli.Usagef("cannot copy a table onto itself")
		}
		conn, err := c.Session.Connect(ctx)
		if err != nil {
			return nil, nil, err
		}
		_, err = c.Session.PartitionsOf(ctx, conn.Table(name))
		return conn.Table(name), func() {}, err
	}
	metas, proof := strings.Split(cluster, ","), cli.Proof{Cert: c.Session.Cert}
	if !slices.ContainsFunc(metas, func(addr string) bool { return !slices.Contains(c.Session.Metas, addr) }) {
		proof.ClusterID = c.Session.ClusterID // these are the session's own addresses
	}
	if p, err := c.Session.Profiles.Get(cluster); err == nil && p != nil {
		metas, proof = p.Metas, cli.Proof{Cert: p.Cert, ClusterID: p.ClusterID}
	} else if errors.Is(err, profile.ErrFormerTLS) {
		return nil, nil, cli.Usagef(err.Error())
	} else if !strings.Contains(cluster, ":") && errors.Is(err, profile.ErrUnknown) {
		return nil, nil, cli.Usagef(err.Error() + "; run ctx list to see the profiles")
	}
	conn, err := c.Session.Open(ctx, metas, proof)
	if err != nil {
		return nil, nil, err
	}
	if _, err := c.Session.PartitionsOf(ctx, conn.Table(name)); err != nil {
		conn.Close()
		return nil, nil, err
	}
	return conn.Table(name), func() { conn.Close() }, nil
}

// unexpired returns the rows that have not expired at now, and the number of expired rows. Expiry times are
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

// copyPage writes rows to t. It returns the number of existing records that were kept because of
// --no_overwrite.
func copyPage(ctx context.Context, c *cli.Run, t *client.Table, rows []client.Row) (kept int64, err error) {
	if c.FlagOn("no_overwrite") {
		return setMissing(ctx, t, rows)
	}
	_, err = subbatch.Write(rows, client.ErrTooLarge, func(some []client.Row) error {
		return c.Brief(ctx, func(ctx context.Context) error { return cli.FirstOf(t.SetRows(ctx, some)) })
	})
	return 0, err
}

// setMissing writes the rows that do not exist in t, and returns the number that already existed. It starts
// all conditional writes concurrently, and waits for all of them even after an error.
func setMissing(ctx context.Context, t *client.Table, rows []client.Row) (kept int64, err error) {
	pending := make([]*client.Deferred[client.CheckResult], len(rows))
	for i, row := range rows {
		pending[i] = t.SetRowIfAbsentAsync(ctx, row)
	}
	for _, d := range pending {
		r, e := d.Wait(ctx)
		if err = cmp.Or(err, e); err == nil && !r.Passed {
			kept++
		}
	}
	return kept, err
}

func clearDataFlags(f *pflag.FlagSet) {
	walk.TableFilterFlags(f)
	walk.Flags(f)
	cli.AsWrittenFlag(f)
	f.String("before", "",
		"only records last written before this time, or older than an age such as 30d; cannot be combined with filters")
	f.IntP("max_batch_count", "b", 500, "records per batch")
	f.BoolP("force", "f", false, "same as --yes, for compatibility with the Pegasus shell")
}

// clockLeeway is how far in the future the time given with --before may be. It allows for clock skew, because
// the time may have been taken on another machine.
const clockLeeway = 5 * time.Minute

// clearing returns a description of the records that clear_data will delete, and the options for a wipe, which
// is a server-side deletion that needs no scan. A wipe is possible only if wipe.All is set.
//
// A resumed run never sets wipe.All. If the user forgot to repeat the filters, walk.CheckScope can then reject
// the run. The flag --before requires a wipe, because a scan does not return write times.
func clearing(ctx context.Context, c *cli.Run, selected walk.Selection) (what string, wipe client.Wipe, err error) {
	what = "the matching records"
	if wipe.All = !slices.ContainsFunc(walk.ScopeFlags, c.Flags.Changed) && !c.Flags.Changed("resume"); wipe.All {
		what = "every record"
	}
	switch {
	case c.Flags.Changed("before") && !wipe.All:
		err = cli.Usagef("--before cannot be combined with a filter")
	case c.Flags.Changed("before"): // no count, which would take far longer than the wipe itself
		if wipe.Before, err = c.Moment("before"); time.Until(wipe.Before) > clockLeeway {
			err = cli.Usagef("--before " + cli.Quoted(c.FlagText("before")) +
				" is in the future, so every record matches; to delete all records, omit --before")
		}
		what += " last written before " + wipe.Before.UTC().Format(time.RFC3339)
	// other models do not support this scan
	case c.FlagOn("dry_run") && cmp.Or(c.Session.ModelOf(ctx, c.Session.Table), cli.ModelRecords) == cli.ModelRecords:
		var n int64
		n, err = countMatches(ctx, c, selected)
		what = plural.Count(n, "record")
	}
	return what, wipe, err
}

// runClearData deletes records in one of two ways. If there are no filters, it asks the servers to wipe the
// table. If there are filters, or the servers do not support wipes, the shell scans the keys and deletes the
// records in batches. A record is deleted only if it still matches the value filters.
//
// The deletion may take much longer than the session timeout. It therefore uses ctx, and not the context with a
// timeout that cli.Run.Change passes to its callback.
func runClearData(ctx context.Context, c *cli.Run) error {
	selected, err := walk.ReadSelection(c, walk.PegasusFilter)
	if err != nil {
		return err
	}
	selected.PageSize = c.FlagInt("max_batch_count")
	selected.NoValue = true
	table := c.Session.Table
	if table == "" {
		return cli.Usagef("no table is in use; choose one: use <table>")
	}
	if err := c.CheckChange(ctx, selected.Query(), nil); err != nil {
		return err
	}
	what, wipe, err := clearing(ctx, c, selected)
	if err != nil {
		return err
	}
	model := ""
	look := func(ctx context.Context, a *admin.Admin) (cli.Plan, error) {
		t, err := a.GetTable(ctx, table)
		if err != nil {
			return cli.Plan{}, err
		}
		if model = t.Envs[setting.ModelName]; model == cli.ModelOrdered || model == cli.ModelBins && !wipe.All {
			return cli.Plan{}, c.WrongModel(cli.ModelRecords, model, cli.ExitFailed)
		}
		return cli.Plan{Act: fmt.Sprintf("delete %s of table %s", what, cli.Quoted(table)), Radius: tables.Radius(ctx, a, t), Object: table, Lost: true, Agreed: c.FlagOn("force")}, nil
	}
	return c.Change(ctx, look, func(_ context.Context, _ *admin.Admin) error {
		t, err := c.Session.CurrentTable(ctx)
		if err != nil {
			return err
		}
		if wipe.All {
			err := wipeAll(ctx, t, model, wipe)
			if err == nil {
				return c.Done(render.Summary{Text: fmt.Sprintf("%s of %s deleted", what, cli.Quoted(table))})
			}
			// Apache Pegasus cannot wipe, so fall back to a scan
			if !errors.Is(err, client.ErrNotSupported) || !wipe.Before.IsZero() {
				return err
			}
		}
		return clearData(ctx, c, selected)
	})
}

// wipeAll asks the servers to delete records without a scan. For a table with the bins model, it uses
// Aerospike's truncate operation on all sets.
func wipeAll(ctx context.Context, t *client.Table, model string, w client.Wipe) error {
	if model != cli.ModelBins {
		return t.Wipe(ctx, w)
	}
	b, err := t.Bins(ctx)
	if err != nil {
		return err
	}
	return errors.Join(b.Truncate(ctx, "", w.Before), b.Close())
}

// countMatches counts the selected records for a dry run. It saves no checkpoint, because a real run that
// resumed from the checkpoint would skip records that were only counted.
func countMatches(ctx context.Context, c *cli.Run, selected walk.Selection) (int64, error) {
	w, err := walk.New(ctx, c, selected, nil)
	if err != nil {
		return 0, err
	}
	w.Path = ""
	err = w.Run(ctx, func(context.Context, []client.Row) error { return nil })
	return w.State.Records, err
}

func clearData(ctx context.Context, c *cli.Run, selected walk.Selection) error {
	var state struct{ Skipped int64 } // counted over completed pages only
	w, err := walk.New(ctx, c, selected, &state)
	if err != nil {
		return err
	}
	err = w.Run(ctx, func(ctx context.Context, rows []client.Row) error {
		skipped, err := selected.Delete(ctx, c, w.Table, rows)
		if err == nil {
			atomic.AddInt64(&state.Skipped, skipped)
		}
		return err
	})
	if err != nil {
		return err
	}
	deleted := w.State.Records - state.Skipped
	text := fmt.Sprintf("%s of %s deleted", plural.Count(deleted, "record"), cli.Quoted(c.Session.Table))
	summary := cli.SummaryWith(text, "deleted", deleted)
	if state.Skipped > 0 {
		summary.Text += fmt.Sprintf(", %d skipped because they no longer matched", state.Skipped)
		summary.Fields = append(summary.Fields, render.Field{Name: "skipped", Value: state.Skipped})
	}
	return c.Done(summary)
}

func dataSizeFlags(f *pflag.FlagSet) {
	f.BoolP("detailed", "d", false, "show one row per shard")
	cli.JSONFlag(f)
}

// runDataSize shows the sizes that the replica servers report. It reads no records.
func runDataSize(ctx context.Context, c *cli.Run, a *admin.Admin) error {
	only := c.Optional(0, "")
	now, err := a.Snapshot(ctx, admin.Detail{})
	if err != nil {
		return err
	}
	sizes := ops.Sizes(now.Nodes)
	if c.FlagOn("detailed") {
		c.Columns("table", "shard", "leader", "bytes", "all_replicas_bytes", "replicas")
	} else {
		c.Columns("table", "shards", "bytes", "all_replicas_bytes", "replicas")
	}
	found := false
	for _, t := range now.Tables {
		if only != "" && t.Name != only {
			continue
		}
		found = true
		sizeRows(c, t, sizes[t.ID])
	}
	if !found && only != "" {
		return &admin.Error{Op: "get-table", Target: only, Kind: client.ErrTableNotFound}
	}
	return c.Done(render.Summary{})
}

func sizeRows(c *cli.Run, t ops.Table, size ops.TableSize) {
	if !c.FlagOn("detailed") {
		sum := size.Total()
		c.Row(t.Name, len(size), render.Size(sum.Bytes), render.Size(sum.AllBytes), sum.Replicas)
		return
	}
	for _, i := range slices.Sorted(maps.Keys(size)) {
		p := size[i]
		c.Row(t.Name, i, cli.OrNil(p.Leader), render.Size(p.Bytes), render.Size(p.AllBytes), p.Replicas)
	}
}
