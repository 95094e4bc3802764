package records

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/walk"
	"github.com/arionkv/arion/shell/render"
)

// ScanVerbs returns the commands that iterate over many records. Their timeout applies to each page, not to
// the whole command.
func ScanVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use:     "scan [hash_key]",
			Short:   "list the records of a hash key or of the whole table, with optional filters",
			Example: "scan user1 --prefix n\nscan --hash_prefix user --contains nam --limit 10\nscan --value_contains Ada --no_value",
			Max:     1, Flags: scanFlags, Run: runScan, Related: []string{"hash_scan", "full_scan", "count_data"},
		}, {
			Use:     "hash_scan <hash_key> [start_sort_key stop_sort_key]",
			Short:   "list the records of one hash key, in order",
			Example: "hash_scan log 2024 2025\nhash_scan log --prefix 2024- --limit 100",
			Min:     1, Max: 3, Flags: hashScanFlags, Run: runHashScan,
		}, {
			Use:     "full_scan",
			Short:   "list all records of the table",
			Example: "full_scan -n 10\nfull_scan --hash_prefix user -i",
			Flags:   fullScanFlags, Run: runFullScan,
		}, {
			Use:     "count_data",
			Short:   "count the table's records exactly, by scanning them",
			Example: "count_data\ncount_data -d --hash_prefix user\ncount_data -a --rate 20000",
			Flags:   countFlags, Run: runCountData,
		}, {
			Use:     "multi_del_range <hash_key> [start_sort_key stop_sort_key]",
			Short:   "delete a range of records of one hash key",
			Example: "multi_del_range log 2023 2024\nmulti_del_range log '' '' --prefix tmp-\nmulti_del_range log --below 2024 --dry-run",
			Min:     1, Max: 3, Flags: multiDelRangeFlags, Run: runMultiDelRange, Deletes: true,
		},
	}
}

func hashScanFlags(f *pflag.FlagSet) {
	rangeFlags(f)
	f.Bool("reverse", false, "descending order of sort keys")
	walk.ValueFlags(f)
	outputFlags(f)
	oldScanFlags(f)
}

func multiDelRangeFlags(f *pflag.FlagSet) {
	rangeFlags(f)
	cli.DryRunFlag(f)
	f.Bool("yes", false, "confirm a range without bounds, which deletes all records of the hash key")
	f.Bool("no_count", false, "do not count the records, so that a range of any size is deleted in one step")
}

func fullScanFlags(f *pflag.FlagSet) {
	walk.TableFilterFlags(f)
	outputFlags(f)
	oldScanFlags(f)
}

// oldScanFlags adds the scan flags that exist for compatibility with the Pegasus shell.
func oldScanFlags(f *pflag.FlagSet) {
	f.BoolP("detailed", "d", false, "show the partition of each record")
	f.StringP("timeout_ms", "t", "", "timeout for each page, in milliseconds")
}

func outputFlags(f *pflag.FlagSet) {
	f.IntP("max_count", "n", 0, "stop after this many records; 0 = no limit")
	f.BoolP("no_value", "i", false, "show keys only")
	f.String("cursor", "", "resume from a cursor printed by an earlier scan; file:PATH reads it from a file")
}

func countFlags(f *pflag.FlagSet) {
	walk.SelectionFlags(f)
	f.BoolP("precise", "c", false, "accepted for compatibility with old scripts; the count is always exact")
	f.BoolP("diff_hash_key", "d", false, "also count the distinct hash keys")
	f.BoolP("stat_size", "a", false, "also show the total size of keys and values")
	f.IntP("max_batch_count", "b", 0, "ignored; accepted for compatibility with old scripts")
	f.StringP("timeout_ms", "t", "", "timeout for each page, in milliseconds")
	walk.Flags(f)
}

func runHashScan(ctx context.Context, c *cli.Run) error {
	selected, err := walk.RangeSelection(c)
	if err != nil {
		return err
	}
	return showScan(ctx, c, selected)
}

func runFullScan(ctx context.Context, c *cli.Run) error {
	selected, err := walk.ReadSelection(c, walk.PegasusFilter)
	if err != nil {
		return err
	}
	return showScan(ctx, c, selected)
}

// errEnough is returned by a row callback to stop a scan early.
var errEnough = errors.New("enough records")

// showRows prints the selected records, up to --limit. If it stops early, it prints a cursor: in the summary
// if the limit was reached, and otherwise in the error's advice. It does not read ahead, so a scan that
// reaches its limit is reported as incomplete even if no records remain.
func showRows(ctx context.Context, c *cli.Run, s *client.Scanner, selected walk.Selection) error {
	limit, shown := c.FlagInt("limit"), 0
	rows, err := scanRows(ctx, c, selected.NoValue)
	if err != nil {
		return err
	}
	err = eachRow(ctx, c, s, selected, limit > 0 || c.Session.Printer.Pager != nil, func(row client.Row) error {
		if !selected.Passes(row) {
			return nil
		}
		if err := rows.add(row); err != nil {
			return err
		}
		shown++
		if (limit > 0 && c.Shown(shown) == limit) || c.PageFull(shown) {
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
		cursor = client.Cursor(selected.Mark(string(cursor)))
		return &cli.StoppedScan{Err: err, Cursor: cursor, Verb: c.Verb, NoFiles: c.Session.Allow != nil}
	}
	if shown == 0 {
		c.HintAtTable(ctx, "scan")
	}
	if shown == 0 && c.Flags.Changed("where") {
		c.ExplainNoMatch(ctx, selected.Query())
	}
	shown = c.Shown(shown)
	summary := cli.SummaryWith(c.Wording(plural.Count(shown, "record"), fmt.Sprintf("%d key-value pairs got.", shown)), "completed", complete)
	if !complete {
		cursor := selected.Mark(string(s.Cursor()))
		summary.Fields = append(summary.Fields, render.Field{Name: "cursor", Value: cursor})
		offerPosition(c, cursor, selected.Mark(s.PageToken()))
	}
	return c.Done(summary)
}

// offerPosition saves the position of a scan so that the "more" command can resume from it. If that command is
// not available, offerPosition prints the token for use with --cursor.
func offerPosition(c *cli.Run, position, token string) {
	if c.OfferMore(position) {
		return
	}
	if len(token) > cli.LongestCursor { // the token contains a whole key
		token = "too long to display; use -o json to see it"
	}
	c.Say("cursor: %s", token)
}

// scanRows starts a result of whole records. With --detailed, the partition is
// computed from the key and from the table's partition count at the start of the scan.
func scanRows(ctx context.Context, c *cli.Run, noValue bool) (*recordResult, error) {
	if !c.FlagOn("detailed") {
		return openPlain(c, noValue), nil
	}
	_, count, err := c.Session.ExistingTable(ctx)
	if err != nil {
		return nil, err
	}
	out := c.Open(render.Columns("partition", "hash_key", "sort_key", "value", "expires"), func(p *render.Printer, row []any) string {
		return fmt.Sprintf("[%s] %s : %s => %s (expires %s)", p.Text(row[0]), p.Text(row[1]), p.Text(row[2]), p.Text(row[3]), p.Text(row[4]))
	})
	cells := func(dst []any, row client.Row) []any {
		value := any(render.Bytes(row.Value))
		if noValue {
			value = nil
		}
		index := key.PartitionIndex(key.Hash(row.HashKey, row.SortKey), int32(count))
		return append(dst, index, render.Bytes(row.HashKey), render.Bytes(row.SortKey), value, cli.OptionalTime(row.Expires))
	}
	return &recordResult{out, func() cellsFunc { return cells }}, nil
}

// eachRow calls f for each row of the scanner until f returns an error, and then closes the scanner.
//
// If the "singly" parameter is true, eachRow takes rows from the scanner one at a time, so that the scanner's
// cursor always points just after the last row passed to f. This does not change the size of the pages fetched
// from the server.
func eachRow(ctx context.Context, c *cli.Run, s *client.Scanner, selected walk.Selection, singly bool, f func(client.Row) error) error {
	defer s.Close()
	most := 0
	if singly {
		most = 1
	}
	for {
		begin := s.Cursor()
		rows, err := selected.NextPage(ctx, c, s, most)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		for _, row := range rows {
			if err := ctx.Err(); err != nil { // check per row, since a terminal may be slower than the scan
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

// midPage is the error of a scan that was interrupted in the middle of a page. The scanner's cursor is already
// past that page, so resuming from it would skip rows. The scan must resume from the cursor in the begin field
// instead, which repeats some rows.
type midPage struct {
	error
	begin client.Cursor
}

func (m *midPage) Unwrap() error { return m.error }

// totals holds the running totals of count_data, which are saved in its resume file.
type totals struct {
	Records, HashKeys, KeyBytes, ValueBytes int64
	// Last is the most recent hash key of each scanner. It is saved because a run can stop in the middle of a
	// hash key, which must not be counted twice.
	Last map[uint64][]byte
}

// runCountData counts records by scanning, so with concurrent writes the result is not a point-in-time count.
// Values are fetched only for --stat_size, or for a filter that the shell evaluates itself.
func runCountData(ctx context.Context, c *cli.Run) error {
	selected, err := walk.TableSelection(c)
	if err != nil {
		return err
	}
	c.FlagOn("precise") // mark the flag as used, to avoid a warning; counts are always exact
	selected.NoValue = !c.FlagOn("stat_size")
	sum := totals{Last: map[uint64][]byte{}}
	w, err := walk.New(ctx, c, selected, &sum)
	if err != nil {
		return err
	}
	c.CheckRead(ctx, selected.Query())
	var mu sync.Mutex
	err = w.Run(ctx, func(_ context.Context, rows []client.Row) error {
		mu.Lock()
		defer mu.Unlock()
		for _, row := range rows {
			sum.count(row, uint64(len(w.State.Cursors)))
		}
		return nil
	})
	if err != nil {
		return err
	}
	if sum.Records == 0 && c.Flags.Changed("where") {
		c.ExplainNoMatch(ctx, selected.Query())
	}
	return showTotals(c, sum)
}

// count adds a record to the totals. A scanner returns the records of a hash key consecutively, so a hash key
// is new if it differs from that scanner's previous hash key. No set of all keys is needed.
func (t *totals) count(row client.Row, scanners uint64) {
	scanner := key.Hash(row.HashKey, nil) % scanners
	if len(row.HashKey) == 0 { // these records are partitioned by sort key, so any scanner may return them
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

func showTotals(c *cli.Run, t totals) error {
	p := c.Properties()
	p.Add("count", t.Records)
	if c.FlagOn("diff_hash_key") {
		p.Add("hash_key_count", t.HashKeys)
	}
	if c.FlagOn("stat_size") {
		p.Add("key_bytes", render.Size(t.KeyBytes))
		p.Add("value_bytes", render.Size(t.ValueBytes))
	}
	return p.Done()
}

// previewDelete prints the result of a dry run of a range deletion.
func previewDelete(c *cli.Run, records int) error {
	_, err := c.Proceed(cli.Plan{Act: "delete the range", Radius: plural.Count(records, "record")})
	return err
}
