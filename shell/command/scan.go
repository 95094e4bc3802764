package command

import (
	"bytes"
	"cmp"
	"context"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
)

// scanFlags name the filters by what they do, as pegic has them.
func scanFlags(f *pflag.FlagSet) {
	f.String("from", "", "first sort key; with a hash key only")
	f.String("to", "", "last sort key, part of the range; with a hash key only")
	for _, part := range []struct{ prefix, what string }{{"", "sort key"}, {"hash_", "hash key"}, {"value_", "value"}} {
		f.String(part.prefix+"prefix", "", part.what+" begins with it")
		f.String(part.prefix+"suffix", "", part.what+" ends with it")
		f.String(part.prefix+"contains", "", part.what+" has it anywhere")
	}
	f.String("value_equals", "", "value is it")
	outputFlags(f)
	f.BoolP("detailed", "d", false, "show partition and expiry of each record")
	f.Bool("count", false, "only count the records")
	f.IntP("partition", "p", -1, "only this partition")
}

// runScan scans one hash key or, without an argument, the table. As in pegic, the range includes
// --to, whereas hash_scan excludes its stop key by default.
func runScan(ctx context.Context, c *verbRun) error {
	s, err := readSelection(c.pegicFilter)
	from, fromErr := c.flagBytes("from")
	to, toErr := c.flagBytes("to")
	switch err = cmp.Or(err, fromErr, toErr); {
	case err != nil:
	case len(c.args) == 0 && (from != nil || to != nil):
		err = usagef("--from and --to need a hash key; a table is not ordered as a whole")
	case len(c.args) == 0:
	case s.HashKeys.Type != client.NoFilter || c.flagInt("partition") >= 0:
		err = usagef("a hash key and a filter on hash keys or partitions exclude each other")
	default:
		s.within = &client.Range{Start: from, Stop: to, StopInclusive: to != nil, Filter: s.SortKeys}
		s.hashKey, err = c.bytes(0)
	}
	if err != nil {
		return err
	}
	return c.scan(ctx, s)
}

// scan prints or counts the selected records. It is the common part of scan, hash_scan and
// full_scan, which differ only in how they spell a selection.
func (c *verbRun) scan(ctx context.Context, selected selection) error {
	selected.NoValue, selected.Expiry = c.flagOn("no_value") || c.flagOn("count"), c.flagOn("detailed")
	s, err := c.scanner(ctx, selected)
	if err != nil {
		return err
	}
	if c.flagOn("count") {
		return c.countScan(ctx, s, selected)
	}
	return c.show(ctx, s, selected)
}

// scanner starts a scan, or resumes the one of --cursor. A cursor carries its own range, key
// filters and options, which then take the place of those in s.
func (c *verbRun) scanner(ctx context.Context, s selection) (*client.Scanner, error) {
	cursor, err := c.flagBytes("cursor")
	if err != nil {
		return nil, err
	}
	cursor = bytes.TrimSpace(cursor) // a file may end with a newline
	switch t, err := c.session.table(ctx); {
	case err != nil:
		return nil, err
	case len(cursor) > 0:
		return t.ResumeScan(client.Cursor(cursor))
	case s.within != nil:
		return t.Scan(s.hashKey, *s.within, s.options()), nil
	}
	scanners, err := c.scanners(ctx, s.options(), 1)
	if err != nil {
		return nil, err
	}
	return scanners[0], nil
}

// countScan serves scan --count. It ignores --limit, and offers no cursor after a failure, because
// a cursor does not carry the count so far. count_data can be resumed.
func (c *verbRun) countScan(ctx context.Context, s *client.Scanner, selected selection) error {
	n := 0
	err := c.walk(ctx, s, 0, func(row client.Row) error {
		if selected.passes(row) {
			n++
		}
		return nil
	})
	if err != nil {
		return err
	}
	p := c.properties()
	p.add("count", n)
	return p.done()
}

// limit is the bound of a scan, under either of its names.
func (c *verbRun) limit() int { return max(c.flagInt("max_count"), c.flagInt("limit")) }
