package records

import (
	"bytes"
	"context"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/walk"
	"github.com/arionkv/arion/shell/warn"
)

// scanFlags adds the flags of the scan command. Its filters have descriptive names, as in pegic, a
// command-line client for Pegasus.
func scanFlags(f *pflag.FlagSet) {
	walk.BoundFlags(f)
	f.Bool("reverse", false, "descending order of sort keys, which is newest first for timestamps; needs a hash key")
	walk.NamedFilterFlags(f)
	outputFlags(f)
	f.BoolP("detailed", "d", false, "show the partition and expiry of each record")
	f.Bool("count", false, "only count the records")
	f.IntP("partition", "p", -1, "only this partition")
}

// runScan scans one hash key or, without an argument, the whole table. As in pegic, the range includes --to,
// whereas hash_scan excludes its stop key by default.
func runScan(ctx context.Context, c *cli.Run) error {
	s, err := walk.ReadSelection(c, walk.PegicFilter)
	if err != nil {
		return err
	}
	switch {
	case len(c.Args) > 0:
		s.Reverse = c.FlagOn("reverse")
		if s.HashKey, err = c.Bytes(0); err == nil {
			err = s.ReadRange(c)
		}
	case c.FlagOn("reverse"):
		err = cli.Usagef(
			"--reverse needs a hash key, because records are ordered only within a hash key; use scan <hash_key> --reverse")
	case walk.HasBounds(c):
		err = walk.BoundsNeedHashKey("use scan <hash_key> --from <sort_key>")
	}
	if err != nil {
		return err
	}
	return showScan(ctx, c, s)
}

// showScan prints or counts the selected records. It is shared by scan, hash_scan and full_scan, which differ
// only in their syntax for selecting records.
func showScan(ctx context.Context, c *cli.Run, selected walk.Selection) error {
	selected.NoValue, selected.Expiry = c.FlagOn("no_value") || c.FlagOn("count"), c.FlagOn("detailed")
	s, err := openScanner(ctx, c, selected)
	if err != nil {
		return err
	}
	c.CheckRead(ctx, selected.Query())
	if c.FlagOn("count") {
		return countScan(ctx, c, s, selected)
	}
	return showRows(ctx, c, s, selected)
}

// cursorStart is the prefix of every client.Cursor, which is a base64-encoded JSON object. No page token has
// this prefix.
const cursorStart = "ey"

// positionOf returns the position at which a listing resumes, as set by the more command or by --cursor. It
// returns "" to start from the beginning.
func positionOf(c *cli.Run) (string, error) {
	if c.Position != "" {
		return c.Position, nil
	}
	cursor, err := c.FlagBytes("cursor")
	return string(bytes.TrimSpace(cursor)), err // a file may end with a newline
}

// openScanner starts or resumes a scan. The position may be a page token, which human-readable output prints,
// or a client.Cursor from machine-readable output. A client.Cursor also supplies any range and filters that
// the command omits.
func openScanner(ctx context.Context, c *cli.Run, selected walk.Selection) (*client.Scanner, error) {
	position, err := positionOf(c)
	if err != nil {
		return nil, err
	}
	position, marked, err := selected.Unmark(position)
	if err != nil {
		return nil, err
	}
	s, err := newScanner(ctx, c, selected)
	if err != nil {
		return nil, err
	}
	isCursor := strings.HasPrefix(position, cursorStart)
	if isCursor && marked { // the cursor holds only part of the filter, so apply the full filter afterwards
		return selected.Narrow(s.Resume(client.Cursor(position)))
	}
	s, err = selected.Narrow(s, nil)
	if err != nil {
		return nil, err
	}
	if isCursor {
		return s.Resume(client.Cursor(position))
	}
	return s.ContinueAt(position)
}

func newScanner(ctx context.Context, c *cli.Run, s walk.Selection) (*client.Scanner, error) {
	scanners, err := walk.Scanners(ctx, c, s, 1)
	if err != nil {
		return nil, err
	}
	return scanners[0], nil
}

// countScan implements scan --count. It ignores --limit, and prints no cursor after a failure, because a
// cursor does not include the count so far. For a resumable count, use count_data.
func countScan(ctx context.Context, c *cli.Run, s *client.Scanner, selected walk.Selection) error {
	if c.FlagInt("limit") > 0 {
		c.PrintWarnings(warn.FlagIgnored.New("--limit has no effect on --count"))
	}
	n := 0
	err := eachRow(ctx, c, s, selected, false, func(row client.Row) error {
		if selected.Passes(row) {
			n++
		}
		return nil
	})
	if err != nil {
		return err
	}
	if n == 0 {
		c.HintAtTable(ctx, "count_data")
	}
	if n == 0 && c.Flags.Changed("where") {
		c.ExplainNoMatch(ctx, selected.Query())
	}
	p := c.Properties()
	p.Add("count", n)
	return p.Done()
}
