package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/warn"
)

// This file implements the commands that update or delete every record that matches a filter. The client
// repeats the filter as the condition of each write.

func deleteVerb() cli.Verb {
	return cli.Verb{
		Use: "delete [table]", Short: "delete the records that match a filter, using an index if possible",
		Details: "SQL syntax: " + deleteForm + ".\n" + cli.MistakesHelp + cli.FilterHelp,
		Example: `delete from temp where status = "spam" --dry-run` + "\n" +
			"delete temp --where 'total < 5' --rate 1000 --yes",
		Max: 1, Changes: true, Deletes: true, Run: runDeleteWhere, Related: []string{"del", "clear_data", "update"},
		Flags: func(f *pflag.FlagSet) {
			cli.WhereFlags(f)
			changeWhereFlags(f)
		},
	}
}

func changeWhereFlags(f *pflag.FlagSet) {
	f.String("index", "", "index to use for --where; default: the best matching index, or else a full table scan")
	f.String("hash_key", "", "restrict --where to this hash key")
	f.String("prefix", "", "restrict --where to sort keys that start with this prefix")
	f.Int("limit", 0, "stop after this many records have matched --where")
	f.Float64("rate", 0, "maximum number of matching records to change per second; 0 = no limit")
	f.String("cursor", "", "finish an interrupted or failed --where change, from the cursor that it printed")
	cli.AsWrittenFlag(f)
}

var changeColumns = render.Columns("matched", "changed", "skipped", "failed", "unknown", "by_index")

// change describes an update or delete of the records that match a filter.
type change struct {
	verb, done string // for example "update" and "updated"
	run        func(*client.Table, client.Query, client.BulkOptions) (client.BulkResult, error)
	actions    *expr.Update // nil for a delete
	unfiltered bool         // the statement has no where clause
}

func runDeleteWhere(ctx context.Context, c *cli.Run) error {
	if c.HasChangeStatement() {
		return runChangeStatement(ctx, c, deleteClauses, deleteForm)
	}
	where, err := c.Where()
	if err := cmp.Or(c.Need("where"), err); err != nil {
		return err
	}
	return deleteWhere(ctx, c, where.String())
}

func deleteWhere(ctx context.Context, c *cli.Run, where string) error {
	run := func(t *client.Table, q client.Query, o client.BulkOptions) (client.BulkResult, error) {
		return t.DeleteWhere(ctx, q, o)
	}
	return changeWhere(ctx, c, where, change{verb: "delete", done: "deleted", run: run})
}

func updateWhere(ctx context.Context, c *cli.Run, where string, actions *expr.Update) error {
	if len(c.Args) == 2 {
		return cli.Usagef("--where cannot be combined with key arguments; use --if for a condition on one record")
	}
	if err := c.RefuseFlags("applies to one record, and cannot be combined with --where", "if", "create",
		"show"); err != nil {
		return err
	}
	run := func(t *client.Table, q client.Query, o client.BulkOptions) (client.BulkResult, error) {
		return t.UpdateWhere(ctx, q, client.Update{Set: actions.String()}, o)
	}
	return changeWhere(ctx, c, where, change{verb: "update", done: "updated", run: run, actions: actions})
}

// readChangeQuery builds the query for a filtered update or delete. It rejects empty or zero values for flags
// that restrict the change, because ignoring them would change more records than intended.
func readChangeQuery(c *cli.Run, where string) (client.Query, error) {
	hashKey, hashErr := c.ConfiningKey("hash_key")
	prefix, prefixErr := c.ConfiningKey("prefix")
	cursor, cursorErr := c.ConfiningKey("cursor")
	q := client.Query{
		Where: where, Scan: true, Index: c.FlagText("index"), HashKey: hashKey, SortKeyPrefix: prefix,
		Limit: c.FlagInt("limit"), Cursor: string(cursor),
	}
	q.Now = query.NowOf(q) // the checks, the confirmation and the change must select the same records
	if q.Cursor != "" && c.FlagOn("dry_run") {
		return q, cli.Usagef("--dry-run counts all matches, so it cannot be combined with --cursor")
	}
	if q.Limit == 0 && c.Flags.Changed("limit") {
		return q, cli.Usagef("--limit is 0; to change all matching records, omit the flag")
	}
	if len(c.Args) > 0 && c.Flags.Changed("table") && c.Text(0) != c.TableInUse() {
		return q, cli.Usagef("--table and the table argument refer to different tables; specify only one")
	}
	return q, cmp.Or(hashErr, prefixErr, cursorErr, c.RefuseEmpty("index"))
}

// everyRecord is the filter used for a statement that has no where clause.
const everyRecord = "exists($value)"

func changeWhere(ctx context.Context, c *cli.Run, where string, ch change) error {
	ch.unfiltered = where == ""
	q, err := readChangeQuery(c, cmp.Or(where, everyRecord))
	if err == nil && !c.FlagOn("dry_run") { // validate first: a usage error must mean that nothing was sent
		err = c.Session.Printer.CheckView(changeColumns)
	}
	if err != nil {
		return err
	}
	defer c.Session.UseTable(c.Optional(0, c.Session.Table))()
	t, err := c.Session.CurrentTable(ctx)
	if err != nil {
		return err
	}
	if err := c.CheckChange(ctx, q, ch.actions); err != nil {
		return err
	}
	noteNamedIndex(c)
	if allowed, err := ch.approve(ctx, c, t, q); !allowed {
		return c.BlameModel(ctx, cli.ModelRecords, err)
	}
	bar, pace := c.Progress("records"), c.Pace()
	var before client.BulkResult
	o := client.BulkOptions{Batch: cmp.Or(pace.Batch(), math.MaxInt32)}
	o.Progress = func(now client.BulkResult) error {
		bar.Add(now.Matched-before.Matched, now.Failed-before.Failed)
		pace.Wait(int(now.Matched - before.Matched))
		before = now
		return cli.Sleep(ctx, pace.Wait(0)) // wait after the batch, for as long as the rate limit requires
	}
	c.Session.MustReport.Store(true)
	defer func() { c.Session.MustReport.Store(ctx.Err() != nil) }()
	result, err := ch.run(t, q, o)
	bar.End()
	if err != nil && result.Matched == 0 && ctx.Err() == nil {
		return c.BlameModel(ctx, cli.ModelRecords, err)
	}
	if err == nil && result.Matched == 0 {
		c.ExplainNoMatch(ctx, q)
	}
	return ch.report(c, result, err)
}

// approve reports whether the change may proceed. In a dry run, it prints the plan and returns false. A delete,
// an update without a filter, and an update that makes records expire at once need confirmation.
//
// For the confirmation prompt, approve counts the matching records. This also binds the handle t to the table
// that was counted. If another table takes over the name afterwards, the change cannot affect that other table.
func (ch change) approve(ctx context.Context, c *cli.Run, t *client.Table, q client.Query) (bool, error) {
	dry := c.FlagOn("dry_run")
	var expiring int
	if isAgreed := c.Session.Allow == nil && (c.Session.Yes || c.FlagOn("yes")); ch.actions != nil && (dry || !isAgreed) {
		var err error
		if expiring, err = c.CountExpiring(ctx, t, q, ch.actions); err != nil {
			return false, err
		}
	}
	if !dry && !c.Deletes && !ch.unfiltered && expiring == 0 {
		return true, nil
	}
	plan := cli.Plan{
		Act:    fmt.Sprintf("%s the records of table %s where %s", ch.verb, cli.Quoted(t.Name()), q.Where),
		Object: t.Name(), Lost: true,
	}
	if ch.unfiltered && !slices.ContainsFunc([]string{"hash_key", "prefix", "index", "limit", "cursor"}, c.Flags.Changed) {
		plan.Act = fmt.Sprintf("%s all records of table %s", ch.verb, cli.Quoted(t.Name()))
	}
	if expiring > 0 {
		plan.Act += ", and delete " + plural.Count(expiring, "record") + " whose new expiry has passed"
	}
	if dry || c.Session.Interactive && c.Session.Enabled && !c.FlagOn("yes") {
		result, err := ch.run(t, q, client.BulkOptions{DryRun: true})
		if err != nil {
			return false, err
		}
		plan.Radius = plural.Count(result.Matched, "record") + ", found " + byIndex(result.Index)
		plan.Fields = []render.Field{{Name: "matched", Value: result.Matched}}
	}
	return c.Proceed(plan)
}

// report prints the counts as a result row, so that programs receive them even after an error.
func (ch change) report(c *cli.Run, r client.BulkResult, err error) error {
	text := fmt.Sprintf("%s %s, %d skipped as no longer matching", plural.Count(r.Changed, "record"), ch.done,
		r.Skipped)
	if err != nil {
		text += fmt.Sprintf(", %d failed, %d unknown", r.Failed, r.Unknown)
	}
	c.Open(changeColumns, func(*render.Printer, []any) string { return text + "; found " + byIndex(r.Index) })
	c.Row(r.Matched, r.Changed, r.Skipped, r.Failed, r.Unknown, cli.OrNil(r.Index))
	var warnings []warn.Warning
	if r.MayHaveMissed {
		warnings = append(warnings, warn.RecordsMissed.New(
			"records whose indexed fields were changed concurrently may have been missed; "+
				"a run without --index and without failures reaches them all"))
	}
	if err == nil {
		return c.DoneWithWarnings(render.Summary{}, warnings)
	}
	c.PrintWarnings(warnings...)
	partly := &cli.Refusal{
		Code: "INCOMPLETE", What: c.Verb + ": not all matching records were " + ch.done, Cause: err.Error(),
		Exit: cli.ExitFailed,
	}
	_, someFailed := errors.AsType[*client.BatchError](err)
	if !someFailed && !errors.Is(err, client.ErrCannotTell) {
		partly.What += "; the command stopped early, so more records may match"
	}
	if errors.Is(err, client.ErrTableReplaced) {
		partly.Exit = cli.ExitNotFound
		partly.Try = "run cluster events to find the table's new name; repeating the command would change a different table"
	} else {
		partly.Try = adviceToFinish(c, r, err)
	}
	if cli.ExitHalfDone(err) == cli.ExitInterrupted {
		partly.Exit, partly.Cause = cli.ExitInterrupted, "interrupted"
	} else if r.Unknown > 0 {
		partly.Exit = cli.ExitInDoubt
	}
	return partly
}

// adviceToFinish says how to change the records that are left after err. The cursor comes last, for scripts.
func adviceToFinish(c *cli.Run, r client.BulkResult, err error) (advice string) {
	if r.Unlisted > 0 {
		advice = fmt.Sprintf("%d of the failed records do not fit into the cursor, so select them with another filter; ",
			r.Unlisted)
	}
	switch forgotten := errors.Is(err, client.ErrCannotTell); {
	case forgotten && r.Failed == 0:
		return advice + "check the records whose outcome is unknown; repeating the command could change them twice"
	case r.Unknown > 0 && !forgotten && r.Resume != "":
		advice += fmt.Sprintf("within %.0f minutes, ", query.ResolveWithin.Minutes())
	case cli.ExitHalfDone(err) != cli.ExitInterrupted:
		advice += "fix the cause and "
	}
	if r.Resume == "" {
		return advice + "repeat the command"
	}
	return advice + "finish the change, without changing any record twice: repeat the command with --cursor " +
		c.ShownCursor(r.Resume)
}
