package command

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/render"
)

// multiVerbs work on several records of one hash key. Those are stored in one partition, so each
// verb is a single request and its writes are atomic.
func multiVerbs() []verb {
	return []verb{
		{
			use:     "multi_set <hash_key> <sort_key> <value> [sort_key value ...]",
			short:   "write records of one hash key in one step",
			example: "multi_set user1 name Ada age 36\nmulti_set user1 photo file:ada.jpg note 'two words'",
			min:     3, max: unlimited, run: runMultiSet,
		}, {
			use:     "multi_get <hash_key> [sort_key ...]",
			short:   "read records of one hash key; without sort keys all of them",
			example: "multi_get user1 name age\nmulti_get user1",
			min:     1, max: unlimited, run: runMultiGet,
		}, {
			use:     "multi_get_range <hash_key> <start_sort_key> <stop_sort_key>",
			short:   "read a range of the records of one hash key",
			example: "multi_get_range log 2024 2025 --max_count 10 --reverse\nmulti_get_range log \"\" \"\" -s prefix -y 2024-",
			min:     3, max: 3, flags: multiGetRangeFlags, run: runMultiGetRange,
		}, {
			use:     "multi_get_sortkeys <hash_key>",
			short:   "read the sort keys of one hash key",
			example: "multi_get_sortkeys user1\nmulti_get_sortkeys user1 --hex",
			min:     1, max: 1, run: runMultiGetSortKeys,
		}, {
			use:     "multi_del <hash_key> <sort_key> [sort_key ...]",
			short:   "delete records of one hash key in one step",
			example: "multi_del user1 name age\nmulti_del user1 hex:00FF",
			min:     2, max: unlimited, run: runMultiDel,
		}, {
			use:     "sortkey_count <hash_key>",
			short:   "count the records of one hash key",
			example: "sortkey_count user1\ncount user1 -o json",
			aliases: []string{"count"},
			min:     1, max: 1, run: runSortKeyCount,
		},
	}
}

// runMultiSet refuses a sort key that is given twice, since one of its values would be lost. The
// keys are compared after decoding, so a and hex:61 are the same.
func runMultiSet(ctx context.Context, c *verbRun) error {
	if len(c.args)%2 == 0 {
		return &usageError{text: "the last sort key has no value", try: "usage: " + Usage(c.verb)}
	}
	fields, err := c.keys(1)
	if err != nil {
		return err
	}
	var records []client.Record
	seen := make(map[string]bool)
	for i := 0; i < len(fields); i += 2 {
		if seen[string(fields[i])] {
			return usagef("sort key " + quoted(string(fields[i])) + " is given twice")
		}
		seen[string(fields[i])] = true
		records = append(records, client.Record{SortKey: fields[i], Value: fields[i+1]})
	}
	return c.onHashKey(ctx, func(ctx context.Context, t *client.Table, hashKey []byte) error {
		if err := t.MultiSet(ctx, hashKey, records); err != nil {
			return err
		}
		return c.answered(summaryWith("OK", "written", len(records)))
	})
}

func runMultiGet(ctx context.Context, c *verbRun) error {
	sortKeys, err := c.keys(1)
	if err != nil {
		return err
	}
	return c.onHashKey(ctx, func(ctx context.Context, t *client.Table, hashKey []byte) error {
		var got client.Records
		if len(sortKeys) > 0 {
			got, err = t.MultiGet(ctx, hashKey, sortKeys, client.MultiGetOptions{})
		} else {
			got, err = t.MultiGetRange(ctx, hashKey, client.RangeOptions{})
		}
		if err != nil {
			return err
		}
		return c.records(hashKey, got, false)
	})
}

func multiGetRangeFlags(f *pflag.FlagSet) {
	rangeFlags(f)
	f.IntP("max_count", "n", 0, "most records to read; 0 = as many as the server gives")
	f.BoolP("no_value", "i", false, "read keys only")
	f.BoolP("reverse", "r", false, "take records from the end of the range")
}

// rangeFlags are those of every command on a range of sort keys. The two booleans are declared as
// strings because the Pegasus shell takes their value as a separate word, as in "-a false", which
// pflag does not allow for a boolean flag.
func rangeFlags(f *pflag.FlagSet) {
	f.StringP("start_inclusive", "a", "true", "whether the start belongs to the range")
	f.StringP("stop_inclusive", "b", "false", "whether the stop belongs to the range")
	f.StringP("sort_key_filter_type", "s", "", "anywhere, prefix or postfix")
	f.StringP("sort_key_filter_pattern", "y", "", "bytes that must occur there")
}

// runMultiGetRange reads a range with one request. --reverse chooses the end from which a limited
// number of records is taken; they are listed in ascending order either way.
func runMultiGetRange(ctx context.Context, c *verbRun) error {
	selected, err := c.rangeSelection()
	if err != nil {
		return err
	}
	options := client.RangeOptions{
		Range: *selected.within,
		MultiGetOptions: client.MultiGetOptions{
			MaxCount: c.flagInt("max_count"), NoValue: c.flagOn("no_value"),
		},
		Reverse: c.flagOn("reverse"),
	}
	return c.onTable(ctx, func(ctx context.Context, t *client.Table) error {
		got, err := t.MultiGetRange(ctx, selected.hashKey, options)
		if err != nil {
			return err
		}
		return c.records(selected.hashKey, got, options.NoValue)
	})
}

func runMultiGetSortKeys(ctx context.Context, c *verbRun) error {
	return c.onHashKey(ctx, func(ctx context.Context, t *client.Table, hashKey []byte) error {
		got, err := t.GetSortKeys(ctx, hashKey, client.MultiGetOptions{})
		if err != nil {
			return err
		}
		c.open(render.Columns("sort_key"), oneValue)
		for _, sortKey := range got.SortKeys {
			c.row(render.Bytes(sortKey))
		}
		return c.answered(c.fetched(len(got.SortKeys), "sort key", "sort keys", got.Complete))
	})
}

// runMultiDel reports the number of sort keys that were named, whether or not they existed.
func runMultiDel(ctx context.Context, c *verbRun) error {
	sortKeys, err := c.keys(1)
	if err != nil {
		return err
	}
	return c.onHashKey(ctx, func(ctx context.Context, t *client.Table, hashKey []byte) error {
		if err := t.MultiDel(ctx, hashKey, sortKeys); err != nil {
			return err
		}
		return c.answered(summaryWith(fmt.Sprintf("%d key-value pairs deleted.", len(sortKeys)), "deleted", len(sortKeys)))
	})
}

func runSortKeyCount(ctx context.Context, c *verbRun) error {
	return c.onHashKey(ctx, func(ctx context.Context, t *client.Table, hashKey []byte) error {
		n, err := t.SortKeyCount(ctx, hashKey)
		if err != nil {
			return err
		}
		return c.answered(summaryWith(strconv.FormatInt(n, 10), "count", n))
	})
}

// records shows what a multi-get gave.
func (c *verbRun) records(hashKey []byte, got client.Records, noValue bool) error {
	show := c.openRecords(noValue)
	for _, record := range got.Records {
		if err := show(client.Row{HashKey: hashKey, SortKey: record.SortKey, Value: record.Value}); err != nil {
			return err
		}
	}
	return c.answered(c.fetched(len(got.Records), "record", "key-value pairs", got.Complete))
}

// fetched returns the closing line of a multi-get. A result is incomplete if a limit on count or
// size has cut it off. That is not an error, and there is no cursor; hash_scan reads any amount.
func (c *verbRun) fetched(n int, noun, pegasusNoun string, complete bool) render.Summary {
	plain, ending := counted(n, noun), "fetch completed."
	if !complete {
		plain, ending = plain+"; a limit was reached, and hash_scan reads the rest", "fetch not completed."
	}
	return summaryWith(c.wording(plain, fmt.Sprintf("%d %s got, %s", n, pegasusNoun, ending)), "completed", complete)
}

// openRecords starts a result that people see as `"hash" : "sort" => "value"`, and returns the
// function that adds a record to it.
func (c *verbRun) openRecords(noValue bool) func(client.Row) error {
	columns := render.Columns("hash_key", "sort_key", "value")
	line := func(p *render.Printer, row []any) string {
		return p.Text(row[0]) + " : " + p.Text(row[1]) + " => " + p.Text(row[2])
	}
	if noValue {
		columns = columns[:2]
		line = func(p *render.Printer, row []any) string { return p.Text(row[0]) + " : " + p.Text(row[1]) }
	}
	result := c.open(columns, line)
	return func(r client.Row) error {
		row := []any{render.Bytes(r.HashKey), render.Bytes(r.SortKey), render.Bytes(r.Value)}
		return result.Row(row[:len(columns)]...)
	}
}
