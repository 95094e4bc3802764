package records

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/walk"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/warn"
)

// OrderedVerbs returns the variants of commands for ordered tables, whose records have a single key. The
// variants are not registered under names of their own. Instead, when the table is ordered, the session runs a
// variant in place of the regular command with the same name. Keys are UTF-8 text, so encoding prefixes such as
// "hex:" apply only to values.
func OrderedVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use: "set <key> <value>", Short: "write a record, and show its version",
			Example: "set /jobs/7 waits --new --index state=waits\nset /jobs/7 runs --if_version 12\nset /events done --next",
			Min:     2, Max: 2, Writes: true, Run: runOrderedSet, Flags: func(f *pflag.FlagSet) {
				writeFlags(f)
				f.Duration("ephemeral", 0,
					"make the record ephemeral, in a session without heartbeats, so that it disappears after this time, from 2s to 5m")
				identityFlag(f)
				f.Bool("new", false, "write only if the record does not exist")
				f.Bool("next", false,
					"treat the key as the prefix of a sequence, and store the record under the sequence's next key")
				f.StringArray("index", nil, "also index the record, given as INDEX=KEY; may be repeated")
			},
		}, {
			Use: "get <key>", Short: "read a record", Example: "get /jobs/7\nget /jobs/8 --nearest floor", Min: 1, Max: 1, Run: runOrderedGet,
			Flags: func(f *pflag.FlagSet) {
				partitionKeyFlag(f)
				f.String("nearest", "", "read the record nearest to the key: floor, ceiling, lower or higher")
			},
		}, {
			Use: "count_data [from] [to]", Short: "count the records in a range of keys; the end key is excluded",
			Example: "count_data\ncount_data /jobs/ /jobs//", Max: 2, Flags: orderedBoundFlags, Run: runOrderedCount,
		}, {
			Use: "exist <key>", Short: "check whether a record exists", Example: "exist /jobs/7\nexist /jobs/7 -o json",
			Min: 1, Max: 1, Flags: partitionKeyFlag, Run: runOrderedExist,
		}, {
			Use: "del <key> [end]", Short: "delete a record, or a range of keys; the end key is excluded",
			Example: "del /jobs/7 --if_version 12\ndel /jobs/ /jobs//", Min: 1, Max: 2, Run: runOrderedDel, Deletes: true, Flags: func(f *pflag.FlagSet) {
				writeFlags(f)
				cli.DryRunFlag(f)
			},
		}, {
			Use: "scan [from] [to]", Short: "list the records in a range of keys; the end key is excluded",
			Example: "scan /jobs/ /jobs//\nscan --index state waits waitt", Max: 2, Run: runOrderedScan, Flags: func(f *pflag.FlagSet) {
				orderedBoundFlags(f)
				f.String("index", "", "scan the keys of this index instead of the record keys")
				f.Int("limit", 0, "stop after this many records; 0 = no limit")
				f.BoolP("no_value", "i", false, "show keys only")
			},
		},
	}
}

func orderedBoundFlags(f *pflag.FlagSet) {
	f.String("from", "", "first key of the range")
	f.String("to", "", "last key of the range (inclusive)")
	f.String("below", "", "end of the range (exclusive)")
}

// orderedBounds returns the half-open key range given by the arguments or by the flags.
func orderedBounds(c *cli.Run) (from, below string, err error) {
	below = c.FlagText("below")
	switch to := c.FlagText("to"); {
	case len(c.Args) > 0 && walk.HasBounds(c):
		return "", "", cli.Usagef("the range is given twice; use either arguments, or --from with --to or --below")
	case to != "" && below != "":
		return "", "", walk.ErrTwoEnds
	case strings.HasSuffix(to, "//"): // such a key sorts as if it had one slash fewer, but its successor does not
		return "", "", cli.Usagef("--to cannot end in //; use --below")
	case to != "":
		below = to + "\x00"
	}
	return c.Optional(0, c.FlagText("from")), c.Optional(1, below), c.RefuseEmpty("to", "below")
}

func partitionKeyFlag(f *pflag.FlagSet) {
	f.String("partition_key", "", "key that determines the record's partition; for a sequence, this is its prefix")
}

func writeFlags(f *pflag.FlagSet) {
	partitionKeyFlag(f)
	versionFlag(f)
}

func versionFlag(f *pflag.FlagSet) {
	f.Int64("if_version", -1, "apply only if the record has this version")
}

// onOrdered is like cli.Run.OnTable, but for an ordered table.
func onOrdered(ctx context.Context, c *cli.Run, f func(context.Context, *client.Ordered) error) error {
	return c.OnTable(ctx, func(ctx context.Context, t *client.Table) error { return unmet(c, f(ctx, t.Ordered())) })
}

func writeOptions(c *cli.Run) (options []client.WriteOption) {
	if c.Flags.Changed("partition_key") {
		options = append(options, client.With(c.FlagText("partition_key")))
	}
	if c.Flags.Changed("if_version") {
		options = append(options, client.IfVersion(ifVersion(c)))
	}
	return options
}

// runOrderedSet writes a record. With --ephemeral it abandons the session instead of closing it, because
// closing would delete the record immediately. The servers end the session when it times out.
func runOrderedSet(ctx context.Context, c *cli.Run) error {
	value, err := c.Bytes(1)
	if err != nil {
		return err
	}
	if c.Flags.Changed("identity") && !c.Flags.Changed("ephemeral") {
		c.PrintWarnings(warn.FlagIgnored.New(
			"--identity " + cli.AsWord(c.FlagText("identity")) + " has no effect without --ephemeral"))
	}
	options := writeOptions(c)
	if c.FlagOn("new") {
		if c.Flags.Changed("if_version") {
			return cli.Usagef("--new and --if_version cannot be combined")
		}
		options = append(options, client.IfNew)
	}
	indexes, _ := c.Flags.GetStringArray("index") // pflag has already validated the flag
	for _, x := range indexes {
		name, k, ok := strings.Cut(x, "=")
		if !ok {
			return cli.Usagef("--index is " + cli.Quoted(x) + "; use INDEX=KEY")
		}
		options = append(options, client.Under(name, k))
	}
	return onOrdered(ctx, c, func(ctx context.Context, o *client.Ordered) error {
		if c.Flags.Changed("ephemeral") {
			session, err := openSession(c, o, "ephemeral")
			if err != nil {
				return err
			}
			defer session.Abandon()
			options = append(options, client.OwnedBy(session))
		}
		if c.FlagOn("next") {
			k, err := o.Append(ctx, c.Text(0), value, nil, options...)
			if err != nil {
				return err
			}
			return c.Answered(cli.SummaryWith(k, "key", k))
		}
		version, err := o.Put(ctx, c.Text(0), value, options...)
		if err != nil {
			return err
		}
		return c.Answered(cli.SummaryWith("OK", "version", version))
	})
}

// orderedRecords starts a result for the records of an ordered table, and returns a function that prints one
// record. Human-readable output has one line per record, and machine-readable output has all columns. The
// parameters "alone" and "line" are copied to render.Shape.Alone and render.Shape.Line.
func orderedRecords(c *cli.Run, alone int, line func(p *render.Printer, row []any) string) (show func(client.OrderedRecord) error) {
	noValue := c.FlagOn("no_value")
	c.Result = c.Session.Printer.Begin(render.Shape{
		Verb: c.Verb, Line: line, Alone: alone,
		Columns: render.Columns("key", "value", "version", "modifications", "written", "identity", "ephemeral"),
	})
	return func(r client.OrderedRecord) error {
		value := any(render.Bytes(r.Value))
		if noValue {
			value = nil
		}
		return c.Result.Row(r.Key, value, r.Version, r.Modifications, r.Written.UTC().Format(time.RFC3339Nano), r.Identity, r.Ephemeral)
	}
}

var comparisons = map[string]client.Comparison{"floor": client.Floor, "ceiling": client.Ceiling, "lower": client.Lower, "higher": client.Higher}

// getOrdered reads the record for the get and exist commands. --nearest must query every partition, so it
// cannot be combined with --partition_key.
func getOrdered(ctx context.Context, c *cli.Run, o *client.Ordered) (client.OrderedRecord, error) {
	switch {
	case c.Flags.Changed("nearest"):
		by, ok := comparisons[c.FlagText("nearest")]
		if !ok || c.Flags.Changed("partition_key") {
			return client.OrderedRecord{},
				cli.Usagef("--nearest must be floor, ceiling, lower or higher, and cannot be combined with --partition_key")
		}
		return o.Nearest(ctx, c.Text(0), by)
	case c.Flags.Changed("partition_key"):
		return o.GetWith(ctx, c.Text(0), c.FlagText("partition_key"))
	}
	return o.Get(ctx, c.Text(0))
}

func runOrderedCount(ctx context.Context, c *cli.Run) error {
	n, err := countOrdered(ctx, c)
	if err != nil {
		return err
	}
	return c.Done(cli.SummaryWith(strconv.Itoa(n), "count", n))
}

// countOrdered counts the records in a range. It fetches their values too, so it is as expensive as a scan.
func countOrdered(ctx context.Context, c *cli.Run) (n int, _ error) {
	from, below, boundsErr := orderedBounds(c)
	o, err := OrderedTable(ctx, c)
	if err := cmp.Or(boundsErr, err); err != nil {
		return 0, err
	}
	for _, err := range o.Scan(ctx, from, below) {
		if err != nil {
			return 0, err
		}
		n++
	}
	return n, nil
}

func runOrderedGet(ctx context.Context, c *cli.Run) error {
	return onOrdered(ctx, c, func(ctx context.Context, o *client.Ordered) error {
		r, err := getOrdered(ctx, c, o)
		if err != nil {
			return err
		}
		show := orderedRecords(c, 2, func(p *render.Printer, row []any) string {
			if c.Flags.Changed("nearest") {
				return p.Text(row[0]) + " => " + p.Text(row[1])
			}
			return p.Indented(row[1])
		})
		if err := show(r); err != nil {
			return err
		}
		return c.Answered(render.Summary{})
	})
}

func runOrderedExist(ctx context.Context, c *cli.Run) error {
	return onOrdered(ctx, c, func(ctx context.Context, o *client.Ordered) error {
		_, err := getOrdered(ctx, c, o)
		if err != nil && !errors.Is(err, client.ErrNotFound) {
			return err
		}
		return existence(c, err == nil)
	})
}

// runOrderedDel deletes a record or a range. A range is deleted one partition at a time, so a failure may
// leave it partially deleted.
func runOrderedDel(ctx context.Context, c *cli.Run) error {
	options := writeOptions(c)
	if len(c.Args) == 2 && c.Text(1) == "" {
		return cli.Usagef("the end of the range is empty, so nothing would be deleted; specify an end key (exclusive)")
	}
	if len(c.Args) == 2 && len(options) > 0 {
		return cli.Usagef(
			"--if_version applies only to one record; when deleting a range, omit --if_version and --partition_key")
	}
	if c.FlagOn("dry_run") {
		if len(c.Args) == 1 {
			return cli.Usagef("--dry-run only counts the records of a range; use exist to check for a single record")
		}
		n, err := countOrdered(ctx, c)
		if err != nil {
			return err
		}
		return previewDelete(c, n)
	}
	return onOrdered(ctx, c, func(ctx context.Context, o *client.Ordered) error {
		if len(c.Args) == 2 {
			return c.Acknowledge(o.DeleteRange(ctx, c.Text(0), c.Text(1)))
		}
		return c.Acknowledge(o.Delete(ctx, c.Text(0), options...))
	})
}

// runOrderedScan prints a range of records, ordered by key or by an index. It prints no cursor, because a
// scan can be resumed from the last key shown.
func runOrderedScan(ctx context.Context, c *cli.Run) error {
	t, err := c.Session.CurrentTable(ctx)
	if err != nil {
		return err
	}
	from, to, err := orderedBounds(c)
	if err != nil {
		return err
	}
	from = cmp.Or(c.Position, from)
	records := t.Ordered().Scan(ctx, from, to)
	if index := c.FlagText("index"); index != "" {
		records = t.Ordered().Index(index).Scan(ctx, from, to)
	}
	show, n := orderedRecords(c, 0, func(p *render.Printer, row []any) string {
		if c.FlagOn("no_value") {
			return p.Text(row[0])
		}
		return p.Text(row[0]) + " => " + p.Text(row[1])
	}), 0
	// An index scan cannot be resumed from a record key. Other scans read one extra record, whose key is the
	// position at which the more command resumes.
	limit, resumable := cmp.Or(c.FlagInt("limit"), -1), c.FlagText("index") == ""
	for r, err := range records {
		if err == nil && resumable && (c.PageFull(n) || n == limit) {
			c.OfferMore(r.Key)
			break
		}
		if err == nil {
			err = show(r)
		}
		if err != nil {
			return err
		}
		if n++; n == limit && !resumable {
			break
		}
	}
	return c.Done(render.Summary{})
}
