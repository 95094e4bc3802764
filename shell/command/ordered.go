package command

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/render"
)

// orderedForms returns the variants of verbs for ordered tables, where a record has one key. They
// are not in the registry: formFor substitutes one for the verb of the same name. Keys are UTF-8
// text, so forms such as hex: apply only to values.
func orderedForms() []verb {
	return []verb{
		{
			use: "set <key> <value>", short: "write a record, and show its version",
			example: "set /jobs/7 waits --new --index state=waits\nset /jobs/7 runs --if_version 12\nset /events done --next",
			min:     2, max: 2, run: runOrderedSet, flags: func(f *pflag.FlagSet) {
				writeFlags(f)
				f.Duration("ephemeral", 0, "in a session of its own that gets no heartbeat: gone after so long, 2s to 5m")
				identityFlag(f)
				f.Bool("new", false, "only if there is no such record")
				f.Bool("next", false, "under the next key of the sequence that begins so")
				f.StringArray("index", nil, "INDEX=KEY by which the record is found, too; may be repeated")
			},
		}, {
			use: "get <key>", short: "read a record", example: "get /jobs/7\nget /jobs/8 --nearest floor", min: 1, max: 1, run: runOrderedGet,
			flags: func(f *pflag.FlagSet) {
				partitionKeyFlag(f)
				f.String("nearest", "", "the record next to the key: floor, ceiling, lower or higher")
			},
		}, {
			use: "count_data [from] [to]", short: "count the records from a key on and below another",
			example: "count_data\ncount_data /jobs/ /jobs//", max: 2, run: runOrderedCount,
		}, {
			use: "exist <key>", short: "tell whether a record exists", example: "exist /jobs/7\nexist /jobs/7 -o json", min: 1, max: 1, flags: partitionKeyFlag, run: runOrderedExist,
		}, {
			use: "del <key> [end]", short: "delete a record, or all from a key on and below another",
			example: "del /jobs/7 --if_version 12\ndel /jobs/ /jobs//", min: 1, max: 2, flags: writeFlags, run: runOrderedDel,
		}, {
			use: "scan [from] [to]", short: "walk over the records from a key on and below another",
			example: "scan /jobs/ /jobs//\nscan --index state waits waitt", max: 2, run: runOrderedScan, flags: func(f *pflag.FlagSet) {
				f.String("index", "", "by the keys of this index")
				f.Int("limit", 0, "stop after so many records; 0 = all")
				f.BoolP("no_value", "i", false, "show keys only")
			},
		}, {
			use: "export <file>", short: "write the records and their index entries to a file, - for standard output: jsonl or csv",
			example: "export /tmp/jobs.jsonl\nexport /tmp/jobs.csv.gz --overwrite", min: 1, max: 1, flags: orderedExportFlags, run: runOrderedExport,
		}, {
			use: "import <file>", short: "write the records of a file, - for standard input, into the table",
			example: "import /tmp/jobs.jsonl\nimport people.csv --key_column id --document", min: 1, max: 1, flags: orderedImportFlags, run: runOrderedImport,
		},
	}
}

func partitionKeyFlag(f *pflag.FlagSet) {
	f.String("partition_key", "", "the record lies in the partition of this key; that of a sequence is its prefix")
}

func writeFlags(f *pflag.FlagSet) {
	partitionKeyFlag(f)
	versionFlag(f)
}

func versionFlag(f *pflag.FlagSet) {
	f.Int64("if_version", -1, "only if the record has this version")
}

// onOrdered is onTable for an ordered one.
func (c *verbRun) onOrdered(ctx context.Context, f func(context.Context, *client.Ordered) error) error {
	return c.onTable(ctx, func(ctx context.Context, t *client.Table) error { return c.unmet(f(ctx, t.Ordered())) })
}

func (c *verbRun) writeOptions() (options []client.WriteOption) {
	if c.flags.Changed("partition_key") {
		options = append(options, client.With(c.flagText("partition_key")))
	}
	if c.flags.Changed("if_version") {
		options = append(options, client.IfVersion(c.ifVersion()))
	}
	return options
}

// runOrderedSet writes a record. With --ephemeral it abandons the session instead of closing it,
// which would delete the record at once. The servers end the session when its timeout has passed.
func runOrderedSet(ctx context.Context, c *verbRun) error {
	value, err := c.bytes(1)
	if err != nil {
		return err
	}
	options := c.writeOptions()
	if c.flagOn("new") {
		if c.flags.Changed("if_version") {
			return usagef("--new and --if_version exclude each other")
		}
		options = append(options, client.IfNew)
	}
	indexes, _ := c.flags.GetStringArray("index") // pflag has parsed it
	for _, x := range indexes {
		name, k, ok := strings.Cut(x, "=")
		if !ok {
			return usagef("--index is " + quoted(x) + "; it takes INDEX=KEY")
		}
		options = append(options, client.Under(name, k))
	}
	return c.onOrdered(ctx, func(ctx context.Context, o *client.Ordered) error {
		if c.flags.Changed("ephemeral") {
			session, err := c.openSession(o, "ephemeral")
			if err != nil {
				return err
			}
			defer session.Abandon()
			options = append(options, client.OwnedBy(session))
		}
		if c.flagOn("next") {
			k, err := o.Append(ctx, c.text(0), value, nil, options...)
			if err != nil {
				return err
			}
			return c.answered(summaryWith(k, "key", k))
		}
		version, err := o.Put(ctx, c.text(0), value, options...)
		if err != nil {
			return err
		}
		return c.answered(summaryWith("OK", "version", version))
	})
}

// orderedRecords prints records: a line for people, all of it for programs. See render.Shape
// for alone and line.
func (c *verbRun) orderedRecords(alone int, line func(p *render.Printer, row []any) string) (show func(client.OrderedRecord) error) {
	c.result = c.session.Printer.Begin(render.Shape{
		Verb: c.verb, Line: line, Alone: alone,
		Columns: render.Columns("key", "value", "version", "modifications", "written", "identity", "ephemeral"),
	})
	return func(r client.OrderedRecord) error {
		value := any(render.Bytes(r.Value))
		if c.flagOn("no_value") {
			value = nil
		}
		if c.session.Printer.Format == render.CSV { // as import reads it
			r.Key = render.CSVField([]byte(r.Key))
		}
		return c.result.Row(r.Key, value, r.Version, r.Modifications, r.Written.UTC().Format(time.RFC3339Nano), r.Identity, r.Ephemeral)
	}
}

var comparisons = map[string]client.Comparison{"floor": client.Floor, "ceiling": client.Ceiling, "lower": client.Lower, "higher": client.Higher}

// getOrdered reads the record for get and exist. --nearest has to ask every partition, so it cannot
// be combined with a partition key.
func (c *verbRun) getOrdered(ctx context.Context, o *client.Ordered) (client.OrderedRecord, error) {
	switch {
	case c.flags.Changed("nearest"):
		by, ok := comparisons[c.flagText("nearest")]
		if !ok || c.flags.Changed("partition_key") {
			return client.OrderedRecord{}, usagef("--nearest takes floor, ceiling, lower or higher, and no --partition_key")
		}
		return o.Nearest(ctx, c.text(0), by)
	case c.flags.Changed("partition_key"):
		return o.GetWith(ctx, c.text(0), c.flagText("partition_key"))
	}
	return o.Get(ctx, c.text(0))
}

// runOrderedCount counts by scanning the range, values included, so it costs as much as a scan.
func runOrderedCount(ctx context.Context, c *verbRun) error {
	o, err := c.orderedTable(ctx)
	if err != nil {
		return err
	}
	n := 0
	for _, err := range o.Scan(ctx, c.optional(0, ""), c.optional(1, "")) {
		if err != nil {
			return err
		}
		n++
	}
	return c.done(summaryWith(strconv.Itoa(n), "count", n))
}

func runOrderedGet(ctx context.Context, c *verbRun) error {
	return c.onOrdered(ctx, func(ctx context.Context, o *client.Ordered) error {
		r, err := c.getOrdered(ctx, o)
		if err != nil {
			return err
		}
		show := c.orderedRecords(2, func(p *render.Printer, row []any) string {
			if c.flags.Changed("nearest") {
				return p.Text(row[0]) + " => " + p.Text(row[1])
			}
			return p.Text(row[1])
		})
		if err := show(r); err != nil {
			return err
		}
		return c.answered(render.Summary{})
	})
}

func runOrderedExist(ctx context.Context, c *verbRun) error {
	return c.onOrdered(ctx, func(ctx context.Context, o *client.Ordered) error {
		_, err := c.getOrdered(ctx, o)
		if err != nil && !errors.Is(err, client.ErrNotFound) {
			return err
		}
		return c.existence(err == nil)
	})
}

// runOrderedDel deletes a record or a range. A range is deleted in one partition after another, so
// a failure may leave part of it.
func runOrderedDel(ctx context.Context, c *verbRun) error {
	options := c.writeOptions()
	if len(c.args) == 2 && c.text(1) == "" {
		return usagef("the end of the range is empty, so nothing would be deleted; name the first key that is to stay")
	}
	if len(c.args) == 2 && len(options) > 0 {
		return usagef("--if_version is about one record; a range is deleted whatever its versions are, and whatever its --partition_key")
	}
	return c.onOrdered(ctx, func(ctx context.Context, o *client.Ordered) error {
		if len(c.args) == 2 {
			return c.acknowledge(o.DeleteRange(ctx, c.text(0), c.text(1)))
		}
		return c.acknowledge(o.Delete(ctx, c.text(0), options...))
	})
}

// runOrderedScan prints a range in the order of its keys, or of an index. It offers no cursor,
// since a scan can be continued from the last key shown.
func runOrderedScan(ctx context.Context, c *verbRun) error {
	t, err := c.session.table(ctx)
	if err != nil {
		return err
	}
	from, to := c.optional(0, ""), c.optional(1, "")
	records := t.Ordered().Scan(ctx, from, to)
	if index := c.flagText("index"); index != "" {
		records = t.Ordered().Index(index).Scan(ctx, from, to)
	}
	show, n := c.orderedRecords(0, func(p *render.Printer, row []any) string {
		if c.flagOn("no_value") {
			return p.Text(row[0])
		}
		return p.Text(row[0]) + " => " + p.Text(row[1])
	}), 0
	for r, err := range records {
		if err == nil {
			err = show(r)
		}
		if err != nil {
			return err
		}
		if n++; n == c.limit() {
			break
		}
	}
	return c.done(render.Summary{})
}
