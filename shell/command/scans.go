package command

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/shell/render"
)

// scanVerbs walk over many records. Their time limit is that of a page, not of
// the whole.
func scanVerbs() []verb {
	return []verb{
		{
			use:     "scan [hash_key]",
			short:   "walk over a hash key, or over the whole table, with every filter there is",
			example: "scan user1 --prefix n\nscan --hash_prefix user --contains nam --limit 10\nscan --value_contains Ada --no_value",
			max:     1, flags: scanFlags, run: runScan, related: []string{"hash_scan", "full_scan", "count_data"},
		}, {
			use:     "hash_scan <hash_key> <start_sort_key> <stop_sort_key>",
			short:   "walk over the records of one hash key, in order",
			example: "hash_scan log 2024 2025\nhash_scan log '' '' -s prefix -y 2024- -n 100",
			min:     3, max: 3, flags: hashScanFlags, run: runHashScan,
		}, {
			use:     "full_scan",
			short:   "walk over the records of the table",
			example: "full_scan -n 10\nfull_scan -h prefix -x user -i",
			flags:   fullScanFlags, run: runFullScan,
		}, {
			use:     "count_data",
			short:   "count the records of the table by walking over them",
			example: "count_data\ncount_data -d -h prefix -x user\ncount_data -a --rate 20000",
			flags:   countFlags, run: runCountData,
		}, {
			use:     "multi_del_range <hash_key> <start_sort_key> <stop_sort_key>",
			short:   "delete a range of the records of one hash key, in steps",
			example: "multi_del_range log 2023 2024\nmulti_del_range log '' '' -s prefix -y tmp-",
			min:     3, max: 3, flags: rangeFlags, run: runMultiDelRange, deletes: true,
		},
	}
}

func hashScanFlags(f *pflag.FlagSet) {
	rangeFlags(f)
	valueFlags(f)
	outputFlags(f)
	oldScanFlags(f)
}

func fullScanFlags(f *pflag.FlagSet) {
	tableFilterFlags(f)
	outputFlags(f)
	oldScanFlags(f)
}

// oldScanFlags are of the Pegasus shell.
func oldScanFlags(f *pflag.FlagSet) {
	f.BoolP("detailed", "d", false, "show the partition of each record")
	f.StringP("timeout_ms", "t", "", "longest time of one page, in milliseconds")
}

func tableFilterFlags(f *pflag.FlagSet) {
	f.StringP("hash_key_filter_type", "h", "", "anywhere, prefix or postfix")
	f.StringP("hash_key_filter_pattern", "x", "", "bytes that must occur in the hash key there")
	f.StringP("sort_key_filter_type", "s", "", "anywhere, prefix or postfix")
	f.StringP("sort_key_filter_pattern", "y", "", "bytes that must occur in the sort key there")
	valueFlags(f)
	f.IntP("partition", "p", -1, "only this partition")
}

// valueFlags are filters of the shell's own: the server knows none on values.
func valueFlags(f *pflag.FlagSet) {
	f.StringP("value_filter_type", "v", "", "anywhere, prefix, postfix or exact; values are fetched and compared here")
	f.StringP("value_filter_pattern", "z", "", "bytes that must occur in the value there")
}

func outputFlags(f *pflag.FlagSet) {
	f.Int("limit", 0, "stop after so many records; 0 = all")
	f.IntP("max_count", "n", 0, "the same as --limit")
	f.BoolP("no_value", "i", false, "show keys only")
	f.String("cursor", "", "go on at a cursor that an earlier scan printed, or at that in file:PATH")
}

func countFlags(f *pflag.FlagSet) {
	tableFilterFlags(f)
	f.BoolP("precise", "c", false, "accepted for old scripts: the count is always precise")
	f.BoolP("diff_hash_key", "d", false, "count different hash keys as well")
	f.BoolP("stat_size", "a", false, "add up the sizes of keys and values as well")
	f.IntP("max_batch_count", "b", 0, "accepted for old scripts")
	f.StringP("timeout_ms", "t", "", "longest time of one page, in milliseconds")
	walkFlags(f)
}

func runHashScan(ctx context.Context, c *verbRun) error {
	selected, err := c.rangeSelection()
	if err != nil {
		return err
	}
	return c.scan(ctx, selected)
}

func runFullScan(ctx context.Context, c *verbRun) error {
	selected, err := readSelection(c.pegasusFilter)
	if err != nil {
		return err
	}
	return c.scan(ctx, selected)
}

// scanners divides the table among at most split scanners, or returns one for the partition of
// --partition. No records are read yet.
func (c *verbRun) scanners(ctx context.Context, o client.ScanOptions, split int) ([]*client.Scanner, error) {
	t, count, err := c.session.existingTable(ctx)
	if err != nil {
		return nil, err
	}
	index := c.flagInt("partition")
	if index < 0 {
		return t.UnorderedScanners(ctx, split, o)
	}
	if index >= count {
		return nil, usagef(fmt.Sprintf("--partition is %d; the table has %d, counted from 0", index, count))
	}
	s, err := t.PartitionScanner(ctx, index, o)
	return []*client.Scanner{s}, err
}

// errEnough ends a walk early.
var errEnough = errors.New("enough records")

// show prints the selected records, up to --limit. If it stops early it offers a cursor: in the
// summary when the limit is reached, and in the advice of the error otherwise. A scan that reaches
// its limit is reported as incomplete even if no record follows, because it does not look ahead.
func (c *verbRun) show(ctx context.Context, s *client.Scanner, selected selection) error {
	limit, shown := c.limit(), 0
	rows, err := c.scanRows(ctx, selected.NoValue)
	if err != nil {
		return err
	}
	err = c.walk(ctx, s, limit, func(row client.Row) error {
		if !selected.passes(row) {
			return nil
		}
		if err := rows(row); err != nil {
			return err
		}
		if shown++; shown == limit {
			return errEnough
		}
		return nil
	})
	complete := !errors.Is(err, errEnough)
	if err != nil && complete {
		cursor := s.Cursor()
		if cut, ok := errors.AsType[*midPage](err); ok {
			cursor = cut.begin
		}
		return &stopped{err: err, cursor: cursor, verb: c.verb, noFiles: c.session.Allow != nil}
	}
	summary := summaryWith(c.wording(counted(shown, "record"), fmt.Sprintf("%d key-value pairs got.", shown)), "completed", complete)
	if !complete {
		cursor := string(s.Cursor())
		summary.Fields = append(summary.Fields, render.Field{Name: "cursor", Value: cursor})
		if len(cursor) > longestCursor {
			cursor = "too long for a screen; -o json shows it"
		}
		c.say("cursor: %s", cursor)
	}
	return c.done(summary)
}

// stopped is the error of a scan that can be resumed from cursor. failureOf takes the message and
// the exit status from the cause, and replaces the advice.
type stopped struct {
	err    error
	cursor client.Cursor
	verb   string
	// noFiles is set in the console, where a file for a long cursor would be on the server.
	noFiles bool
}

func (e *stopped) Error() string { return e.err.Error() }

// Unwrap gives the cause.
func (e *stopped) Unwrap() error { return e.err }

func (e *stopped) advise(f render.Failure) render.Failure {
	if !worthResuming(f.Exit) {
		return f
	}
	f.Try = "the same with --cursor " + e.shownCursor() // a cursor lacks the filters on values
	return f
}

// longestCursor is what a person can be asked to copy from a screen.
const longestCursor = 300

// shownCursor returns the value to suggest for --cursor. A long cursor is saved to a temporary
// file, if possible, and given as file:PATH.
func (e *stopped) shownCursor() string {
	if e.noFiles || len(e.cursor) <= longestCursor {
		return string(e.cursor)
	}
	f, err := os.CreateTemp("", "arion-"+e.verb+"-*.cursor")
	if err != nil {
		return string(e.cursor)
	}
	_, err = f.WriteString(string(e.cursor))
	if errors.Join(err, f.Close()) != nil {
		return string(e.cursor)
	}
	return "file:" + f.Name()
}

// scanRows opens the result and returns the function that prints a record. With --detailed, the
// partition is computed from the key and the partition count at the start of the scan.
func (c *verbRun) scanRows(ctx context.Context, noValue bool) (func(client.Row) error, error) {
	if !c.flagOn("detailed") {
		return c.openRecords(noValue), nil
	}
	_, count, err := c.session.existingTable(ctx)
	if err != nil {
		return nil, err
	}
	out := c.open(render.Columns("partition", "hash_key", "sort_key", "value", "expires"), func(p *render.Printer, row []any) string {
		return fmt.Sprintf("[%s] %s : %s => %s (expires %s)", p.Text(row[0]), p.Text(row[1]), p.Text(row[2]), p.Text(row[3]), p.Text(row[4]))
	})
	return func(row client.Row) error {
		value := any(render.Bytes(row.Value))
		if noValue {
			value = nil
		}
		index := key.PartitionIndex(key.Hash(row.HashKey, row.SortKey), int32(count))
		return out.Row(index, render.Bytes(row.HashKey), render.Bytes(row.SortKey), value, moment(row.Expires))
	}, nil
}

// walk passes every row of a scanner to f until f returns an error, and closes the scanner. The
// session's timeout applies to each page.
//
// With a limit it takes the rows from the scanner singly, so that the cursor is exactly after the
// last row shown. That does not change the size of the pages fetched from the server.
func (c *verbRun) walk(ctx context.Context, s *client.Scanner, limit int, f func(client.Row) error) error {
	defer s.Close()
	for {
		begin := s.Cursor()
		pageCtx, cancel := context.WithTimeout(ctx, c.session.Timeout)
		rows, err := s.NextPageOf(pageCtx, min(limit, 1))
		cancel()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		for _, row := range rows {
			if err := ctx.Err(); err != nil { // pages may come faster than a terminal shows them
				return &midPage{err, begin}
			}
			if err := f(row); errors.Is(err, errEnough) {
				return err
			} else if err != nil {
				return &midPage{err, begin}
			}
		}
	}
}

// midPage is the error of a scan that was interrupted within a page. The scanner's cursor is
// already past that page, so resuming uses begin, which repeats rows instead of skipping them.
type midPage struct {
	error
	begin client.Cursor
}

func (m *midPage) Unwrap() error { return m.error }

// countLanes is how many parts of a table are walked side by side: enough to keep a
// small cluster busy, few enough to leave it room for others.
const countLanes = 4

// totals is what count_data counts.
type totals struct {
	Records, HashKeys, KeyBytes, ValueBytes int64
	// Last is the latest hash key of each scanner. It is saved too, because a run can end amid the
	// records of one hash key.
	Last map[uint64][]byte
}

// runCountData counts by scanning, so on a table that is being written the result is not that of
// any one moment. Values are fetched only for --stat_size or a filter on them.
func runCountData(ctx context.Context, c *verbRun) error {
	selected, err := readSelection(c.pegasusFilter)
	if err != nil {
		return err
	}
	selected.NoValue = !c.flagOn("stat_size")
	sum := totals{Last: map[uint64][]byte{}}
	w, err := c.newWalk(ctx, selected, &sum)
	if err != nil {
		return err
	}
	var mu sync.Mutex
	err = w.run(ctx, func(_ context.Context, rows []client.Row) error {
		mu.Lock()
		defer mu.Unlock()
		for _, row := range rows {
			sum.count(row, uint64(len(w.state.Cursors)))
		}
		return nil
	})
	if err != nil {
		return err
	}
	return c.showTotals(sum)
}

// count adds a record. A scanner delivers the records of a hash key in a row, so a hash key is new
// if it differs from that scanner's last one, and no set of all keys is needed.
func (t *totals) count(row client.Row, scanners uint64) {
	scanner := key.Hash(row.HashKey, nil) % scanners
	if len(row.HashKey) == 0 { // placed by their sort keys, these come from every scanner
		scanner = scanners
	}
	if before, ok := t.Last[scanner]; !ok || !bytes.Equal(before, row.HashKey) {
		t.HashKeys++
		t.Last[scanner] = append(before[:0], row.HashKey...)
	}
	t.Records++
	t.KeyBytes += int64(len(row.HashKey) + len(row.SortKey))
	t.ValueBytes += int64(len(row.Value))
}

func (c *verbRun) showTotals(t totals) error {
	p := c.properties()
	p.add("count", t.Records)
	if c.flagOn("diff_hash_key") {
		p.add("hash_key_count", t.HashKeys)
	}
	if c.flagOn("stat_size") {
		p.add("key_bytes", render.Size(t.KeyBytes))
		p.add("value_bytes", render.Size(t.ValueBytes))
	}
	return p.done()
}

// runMultiDelRange deletes page by page, so a failure may leave part of the range. Repeating the
// command finishes it. The whole is not bounded by the session's timeout.
func runMultiDelRange(ctx context.Context, c *verbRun) error {
	selected, err := c.rangeSelection()
	if err != nil {
		return err
	}
	t, err := c.session.table(ctx)
	if err != nil {
		return err
	}
	n, err := t.DelRange(ctx, selected.hashKey, *selected.within)
	if err != nil {
		return afterRecords(n, err)
	}
	return c.done(summaryWith(fmt.Sprintf("OK, %d sort keys deleted.", n), "deleted", n))
}
