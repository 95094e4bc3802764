package records

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/walk"
	"github.com/arionkv/arion/shell/render"
)

// MultiVerbs returns the commands that operate on several records with the same hash key. Such records are
// stored in one partition, so their writes are atomic.
func MultiVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use:     "multi_set <hash_key> <sort_key> <value> [sort_key value ...]",
			Short:   "write several records of one hash key atomically",
			Example: "multi_set user1 name Ada age 36\nmulti_set user1 photo file:ada.jpg note 'two words'",
			Min:     3, Max: cli.Unlimited, Flags: ttlFlag, Writes: true, Run: runMultiSet,
		}, {
			Use:     "multi_get <hash_key> [sort_key ...]",
			Short:   "read some or all records of one hash key",
			Example: "multi_get user1 name age\nmulti_get user1",
			Min:     1, Max: cli.Unlimited, Flags: limitFlag, AnyReplica: true, Run: runMultiGet,
		}, {
			Use:     "multi_get_range <hash_key> [start_sort_key stop_sort_key]",
			Short:   "read a range of records of one hash key",
			Example: "multi_get_range log 2024 2025 --limit 10 --reverse\nmulti_get_range log --prefix 2024-",
			Min:     1, Max: 3, Flags: multiGetRangeFlags, AnyReplica: true, Run: runMultiGetRange,
		}, {
			Use:     "multi_get_sortkeys <hash_key>",
			Short:   "read the sort keys of one hash key",
			Example: "multi_get_sortkeys user1\nmulti_get_sortkeys user1 --hex",
			Min:     1, Max: 1, Flags: limitFlag, AnyReplica: true, Run: runMultiGetSortKeys,
		}, {
			Use:     "multi_del <hash_key> <sort_key> [sort_key ...]",
			Short:   "delete several records of one hash key atomically",
			Example: "multi_del user1 name age\nmulti_del user1 hex:00FF",
			Min:     2, Max: cli.Unlimited, Writes: true, Run: runMultiDel,
		}, {
			Use:     "sortkey_count <hash_key>",
			Short:   "count the records of one hash key",
			Example: "sortkey_count user1\ncount user1 -o json\ncount sensor7 --from 2031-03 --below 2031-04",
			Aliases: []string{"count"},
			Min:     1, Max: 1, Flags: sortKeyCountFlags, AnyReplica: true, Run: runSortKeyCount,
		},
	}
}

// runMultiSet writes several records of one hash key. It rejects duplicate sort keys, because one of the
// values would be lost. Keys are compared after decoding, so "a" and "hex:61" are the same key.
func runMultiSet(ctx context.Context, c *cli.Run) error {
	if len(c.Args)%2 == 0 {
		return &cli.UsageError{Text: "the last sort key has no value", Try: "usage: " + cli.Usage(c.Verb)}
	}
	fields, err := c.Keys(1)
	ttl, ttlErr := ttlOf(c, len(c.Args))
	if err := cmp.Or(err, ttlErr); err != nil {
		return err
	}
	var records []client.Record
	seen := make(map[string]bool)
	for i := 0; i < len(fields); i += 2 {
		if seen[string(fields[i])] {
			return cli.Usagef("sort key " + cli.Quoted(string(fields[i])) + " is given twice")
		}
		seen[string(fields[i])] = true
		records = append(records, client.Record{SortKey: fields[i], Value: fields[i+1]})
	}
	return onHashKey(ctx, c, func(ctx context.Context, t *client.Table, hashKey []byte) error {
		if err := t.MultiSetTTL(ctx, hashKey, records, ttl); err != nil {
			return err
		}
		return c.Answered(cli.SummaryWith("OK", "written", len(records)))
	})
}

func limitFlag(f *pflag.FlagSet) {
	f.Int("limit", 0, "maximum number of records; 0 = no limit")
}

func runMultiGet(ctx context.Context, c *cli.Run) error {
	sortKeys, err := c.Keys(1)
	if err != nil {
		return err
	}
	hashKey, err := c.Bytes(0)
	if err != nil {
		return err
	}
	if len(sortKeys) == 0 {
		return showRange(ctx, c, walk.Selection{HashKey: hashKey, Within: &client.Range{}})
	}
	got, err := readSortKeys(ctx, c, hashKey, sortKeys)
	if err != nil {
		return err
	}
	show := openRecords(c, false)
	for _, record := range got.Records {
		if err := show(client.Row{HashKey: hashKey, SortKey: record.SortKey, Value: record.Value}); err != nil {
			return err
		}
	}
	return c.Answered(fetched(c, len(got.Records), "record", "key-value pairs", got.Complete))
}

func multiGetRangeFlags(f *pflag.FlagSet) {
	rangeFlags(f)
	f.IntP("max_count", "n", 0, "maximum number of records; 0 = no limit")
	f.BoolP("no_value", "i", false, "read keys only")
	f.BoolP("reverse", "r", false, "take records from the end of the range")
	cli.WhereFlags(f)
}

// rangeFlags adds the flags shared by all commands on a range of sort keys. The two booleans are declared as
// strings because the Pegasus shell takes their value as a separate word, as in "-a false", which pflag does
// not allow for a boolean flag.
func rangeFlags(f *pflag.FlagSet) {
	walk.BoundFlags(f)
	f.StringP("start_inclusive", "a", "true", "whether the range includes the start key")
	f.StringP("stop_inclusive", "b", "false", "whether the range includes the stop key")
	walk.SortKeyFlags(f)
}

func runMultiGetRange(ctx context.Context, c *cli.Run) error {
	selected, err := walk.RangeSelection(c)
	if err != nil {
		return err
	}
	selected.NoValue = c.FlagOn("no_value")
	c.CheckRead(ctx, selected.Query())
	return showRange(ctx, c, selected)
}

func showRange(ctx context.Context, c *cli.Run, selected walk.Selection) error {
	n, complete, err := readRange(ctx, c, selected, openRecords(c, selected.NoValue))
	if err != nil {
		return err
	}
	if n == 0 && c.Flags.Changed("where") {
		c.ExplainNoMatch(ctx, selected.Query())
	}
	return c.Answered(fetched(c, n, "record", "key-value pairs", complete))
}

func runMultiGetSortKeys(ctx context.Context, c *cli.Run) error {
	hashKey, err := c.Bytes(0)
	if err != nil {
		return err
	}
	selected := walk.Selection{HashKey: hashKey, Within: &client.Range{}}
	selected.NoValue = true
	out := c.Open(render.Columns("sort_key"), cli.OneValue)
	n, complete, err := readRange(ctx, c, selected, func(r client.Row) error { return out.Row(render.Bytes(r.SortKey)) })
	if err != nil {
		return err
	}
	return c.Answered(fetched(c, n, "sort key", "sort keys", complete))
}

// runMultiDel deletes several records of one hash key. It reports the number of sort keys given, whether or
// not the records existed.
func runMultiDel(ctx context.Context, c *cli.Run) error {
	sortKeys, err := c.Keys(1)
	if err != nil {
		return err
	}
	return onHashKey(ctx, c, func(ctx context.Context, t *client.Table, hashKey []byte) error {
		if err := t.MultiDel(ctx, hashKey, sortKeys); err != nil {
			return err
		}
		starred := slices.ContainsFunc(sortKeys, func(key []byte) bool { return bytes.HasSuffix(key, []byte("*")) })
		if starred && c.Session.Printer.People() {
			c.Say("* was treated as part of a sort key, not as a pattern; use multi_del_range to delete a range or a --prefix")
		}
		n := len(sortKeys)
		text := c.Wording(deletedIfPresent(n), fmt.Sprintf("%d key-value pairs deleted.", n))
		return c.Answered(cli.SummaryWith(text, "deleted", n))
	})
}

// deletedIfPresent returns the success message for deleting the given number of keys. The server's reply does
// not indicate which of the records existed.
func deletedIfPresent(keys int) string {
	if keys == 1 {
		return "OK, the record is deleted if it existed"
	}
	return fmt.Sprintf("OK, the %d records are deleted if they existed", keys)
}

func runSortKeyCount(ctx context.Context, c *cli.Run) error {
	selected, err := walk.ReadSelection(c, walk.PegicFilter)
	if err == nil {
		err = selected.ReadRange(c)
	}
	if err != nil {
		return err
	}
	where, err := selected.Filter()
	if err != nil {
		return err
	}
	return onHashKey(ctx, c, func(ctx context.Context, t *client.Table, hashKey []byte) error {
		n, err := countRecords(ctx, t, hashKey, where)
		if err != nil {
			return err
		}
		if n == 0 {
			c.HintAtTable(ctx, "count_data")
		}
		if selected.HashKey = hashKey; n == 0 && c.Flags.Changed("where") {
			c.ExplainNoMatch(ctx, selected.Query())
		}
		return c.Answered(cli.SummaryWith(strconv.FormatInt(n, 10), "count", n))
	})
}

func sortKeyCountFlags(f *pflag.FlagSet) {
	walk.BoundFlags(f)
	walk.RecordFilterFlags(f)
}

// fetched returns the summary of a multi-get. The result is incomplete if --limit has truncated it.
func fetched(c *cli.Run, n int, noun, pegasusNoun string, complete bool) render.Summary {
	n = c.Shown(n)
	plain, ending := plural.Count(n, noun), "fetch completed."
	if !complete {
		plain, ending = plain+"; a limit was reached, so use scan to read the rest", "fetch not completed."
	}
	return cli.SummaryWith(c.Wording(plain, fmt.Sprintf("%d %s got, %s", n, pegasusNoun, ending)), "completed", complete)
}

// openRecords starts a result whose human-readable rows have the form `"hash" : "sort" => "value"`, and
// returns a function that adds a record to it.
func openRecords(c *cli.Run, noValue bool) func(client.Row) error { return openPlain(c, noValue).add }

func openPlain(c *cli.Run, noValue bool) *recordResult {
	columns := render.Columns("hash_key", "sort_key", "value")
	line := func(p *render.Printer, row []any) string {
		return p.Text(row[0]) + " : " + p.Text(row[1]) + " => " + p.Text(row[2])
	}
	if noValue {
		columns = columns[:2]
		line = func(p *render.Printer, row []any) string { return p.Text(row[0]) + " : " + p.Text(row[1]) }
	}
	cells := func(dst []any, r client.Row) []any {
		return append(dst, render.Bytes(r.HashKey), render.Bytes(r.SortKey), render.Bytes(r.Value))[:len(columns)]
	}
	return &recordResult{c.Open(columns, line), func() cellsFunc { return cells }}
}
