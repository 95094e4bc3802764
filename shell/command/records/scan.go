package records

import (
	"bytes"
	"cmp"
	"context"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/walk"
)

// scanFlags name the filters by what they do, as pegic has them.
func scanFlags(f *pflag.FlagSet) {
	f.String("from", "", "first sort key; with a hash key only")
	f.String("to", "", "last sort key, part of the range; with a hash key only")
	f.Bool("reverse", false, "highest sort key first, which is newest first for times; with a hash key only")
	walk.NamedFilterFlags(f)
	outputFlags(f)
	f.BoolP("detailed", "d", false, "show partition and expiry of each record")
	f.Bool("count", false, "only count the records")
	f.IntP("partition", "p", -1, "only this partition")
}

// runScan scans one hash key or, without an argument, the table. As in pegic, the range includes
// --to, whereas hash_scan excludes its stop key by default.
func runScan(ctx context.Context, c *cli.Run) error {
	s, err := walk.ReadSelection(c, walk.PegicFilter)
	from, fromErr := c.FlagBytes("from")
	to, toErr := c.FlagBytes("to")
	switch err = cmp.Or(err, fromErr, toErr); {
	case err != nil:
	case len(c.Args) == 0 && c.FlagOn("reverse"):
		err = cli.Usagef("--reverse needs a hash key, since a table is not ordered as a whole; scan <hash_key> --reverse")
	case len(c.Args) == 0 && (from != nil || to != nil):
		err = cli.Usagef("--from and --to need a hash key, since a table is not ordered as a whole; scan <hash_key> --from <sort_key>")
	case len(c.Args) == 0:
	case s.HashKeys.Type != client.NoFilter || c.FlagInt("partition") >= 0:
		err = cli.Usagef("a hash key and a filter on hash keys or partitions exclude each other")
	default:
		s.Within = &client.Range{Start: from, Stop: to, StopInclusive: to != nil, Filter: s.SortKeys}
		s.Reverse = c.FlagOn("reverse")
		s.HashKey, err = c.Bytes(0)
	}
	if err != nil {
		return err
	}
	return showScan(ctx, c, s)
}

// showScan prints or counts the selected records. It is the common part of scan, hash_scan and
// full_scan, which differ only in how they spell a selection.
func showScan(ctx context.Context, c *cli.Run, selected walk.Selection) error {
	selected.NoValue, selected.Expiry = c.FlagOn("no_value") || c.FlagOn("count"), c.FlagOn("detailed")
	s, err := openScanner(ctx, c, selected)
	if err != nil {
		return err
	}
	if c.FlagOn("count") {
		return countScan(ctx, c, s, selected)
	}
	return showRows(ctx, c, s, selected)
}

// openScanner starts a scan, or resumes the one of --cursor. A cursor carries its own range, key
// filters and options, which then take the place of those in s.
func openScanner(ctx context.Context, c *cli.Run, s walk.Selection) (*client.Scanner, error) {
	cursor, err := c.FlagBytes("cursor")
	if err != nil {
		return nil, err
	}
	cursor = bytes.TrimSpace(cursor) // a file may end with a newline
	switch t, err := c.Session.CurrentTable(ctx); {
	case err != nil:
		return nil, err
	case len(cursor) > 0:
		return t.ResumeScan(client.Cursor(cursor))
	case s.Within != nil:
		return t.Scan(s.HashKey, *s.Within, s.Options()), nil
	}
	scanners, err := walk.Scanners(ctx, c, s.Options(), 1)
	if err != nil {
		return nil, err
	}
	return scanners[0], nil
}

// countScan serves scan --count. It ignores --limit, and offers no cursor after a failure, because
// a cursor does not carry the count so far. count_data can be resumed.
func countScan(ctx context.Context, c *cli.Run, s *client.Scanner, selected walk.Selection) error {
	n := 0
	err := eachRow(ctx, c, s, 0, func(row client.Row) error {
		if selected.Passes(row) {
			n++
		}
		return nil
	})
	if err != nil {
		return err
	}
	p := c.Properties()
	p.Add("count", n)
	return p.Done()
}

// scanLimit is the bound of a scan, under either of its names.
func scanLimit(c *cli.Run) int { return max(c.FlagInt("max_count"), c.FlagInt("limit")) }
