package records

import (
	"context"
	"fmt"
	"slices"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/walk"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/warn"
)

// runMultiDelRange deletes a range of sort keys. The deletion is atomic in the cases where client.Table.ClearRange is,
// provided that the keys form one range of bytes. Otherwise a failure may leave the range partially deleted, and
// repeating the command deletes the rest. The session's timeout does not apply to the command as a whole.
func runMultiDelRange(ctx context.Context, c *cli.Run) error {
	selected, err := walk.RangeSelection(c)
	if err != nil {
		return err
	}
	t, err := c.Session.CurrentTable(ctx)
	if err != nil {
		return err
	}
	if err := checkDeletedRange(ctx, c, t, selected); err != nil {
		return err
	}
	keys, byFilter := &selected.Written, client.Query{HashKey: selected.HashKey}
	if selected.HasWhere() { // a bound is a timestamp
		where, err := selected.Filter()
		if byFilter.Where = where.String(); err == nil {
			keys, err = rangeOfBytes(ctx, c, t, selected.Written, byFilter)
		}
		if err != nil {
			return err
		}
	}
	var n int64
	switch dry := c.FlagOn("dry_run"); {
	case keys == nil:
		var result client.BulkResult
		result, err = t.DeleteWhere(ctx, byFilter, client.BulkOptions{DryRun: dry})
		if n = result.Changed; dry && err == nil {
			return previewDelete(c, int(result.Matched))
		}
	case dry:
		scanner := t.Scan(selected.HashKey, *keys, client.ScanOptions{NoValue: true})
		if err := eachRow(ctx, c, scanner, selected, false, func(client.Row) error { n++; return nil }); err != nil {
			return err
		}
		return previewDelete(c, int(n))
	case c.FlagOn("no_count"):
		if err := t.ClearRange(ctx, selected.HashKey, *keys); err != nil {
			return err
		}
	default:
		n, err = t.DelRange(ctx, selected.HashKey, *keys)
	}
	if err != nil {
		return cli.AfterRecords(n, err)
	}
	if c.FlagOn("no_count") {
		return c.Done(render.Summary{Text: "OK"})
	}
	text := c.Wording(plural.Count(n, "record")+" deleted", fmt.Sprintf("OK, %d sort keys deleted.", n))
	return c.Done(cli.SummaryWith(text, "deleted", n))
}

// checkDeletedRange refuses a range whose bounds are both empty, as from unset variables, or are times in a format that
// would select the wrong records.
func checkDeletedRange(ctx context.Context, c *cli.Run, t *client.Table, selected walk.Selection) error {
	r := selected.Written
	isWhole := len(r.Start) == 0 && len(r.Stop) == 0 && r.Filter.Type == client.NoFilter
	if isWhole && !c.FlagOn("yes") && !c.Session.Yes && !c.FlagOn("dry_run") {
		return &cli.Refusal{
			Code: "NOT_CONFIRMED", What: c.Verb + ": the range has no bounds, so nothing was changed",
			Cause: "it would delete all records of the hash key " + cli.Quoted(string(selected.HashKey)),
			Try:   "give a start or a stop key, or repeat the command with --yes",
		}
	}
	return c.CheckRange(ctx, t, selected.Query())
}

// rangeOfBytes converts a range with a timestamp as a bound into one that holds exactly the selected keys, and can be
// deleted in one step. It returns nil if only a filter can describe those keys.
func rangeOfBytes(
	ctx context.Context, c *cli.Run, t *client.Table, keys client.Range, selected client.Query,
) (*client.Range, error) {
	var exactStart, exactStop bool
	keys.Start, exactStart = boundOfBytes(keys.Start, keys.StartExclusive)
	keys.Stop, exactStop = boundOfBytes(keys.Stop, keys.StopInclusive)
	from, below := keys.Start, keys.Stop
	if keys.StartExclusive && len(from) > 0 {
		from = append(slices.Clip(from), 0)
	}
	if keys.StopInclusive && len(below) > 0 {
		below = append(slices.Clip(below), 0)
	}
	where := selected.Where
	strays := []client.Query{{SortKeyFrom: from, SortKeyBelow: below, Where: "not (" + where + ")"}}
	if len(from) > 0 {
		strays = append(strays, client.Query{SortKeyBelow: from, Where: where})
	}
	if len(below) > 0 {
		strays = append(strays, client.Query{SortKeyFrom: below, Where: where})
	}
	for _, q := range strays {
		q.HashKey, q.Limit = selected.HashKey, 1
		n, err := t.QueryCount(ctx, q)
		switch {
		case cli.CannotQuery(err) && exactStart && exactStop:
			return &keys, nil
		case cli.CannotQuery(err):
			return &keys, c.Refuse(warn.TimeFormat.New("the keys cannot be queried, so those within a second of " +
				"a bound would be compared as text; use whole seconds, and --below instead of --to"))
		case n > 0 || err != nil:
			return nil, err
		}
	}
	return &keys, nil
}

// boundOfBytes cuts a timestamp after its seconds if it has no fraction, and the range is divided before it. The result
// sorts before every spelling of that second. isExact is false for any other timestamp.
func boundOfBytes(bound []byte, dividesAfter bool) (_ []byte, isExact bool) {
	if !expr.IsTimestamp(bound) {
		return bound, true
	}
	if at, _ := expr.ParseTime(string(bound)); dividesAfter || at.Nanosecond() > 0 {
		return bound, false
	}
	end := len("2031-03-02T10:00")
	if len(bound) > end && bound[end] == ':' {
		end += len(":00")
	}
	return bound[:end], true
}
