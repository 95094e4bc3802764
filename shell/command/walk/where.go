package walk

import (
	"context"
	"fmt"
	"hash/crc32"
	"strings"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/cli"
)

// valueTests are the filters on values as expressions, by their types. Older servers have no test for a suffix, so
// the shell tests the values that contain it.
var valueTests = map[string]string{
	"exact": "$value = ?", "prefix": "begins_with($value, ?)", "anywhere": "contains($value, ?)", "postfix": "contains($value, ?)",
}

var valueChecks = map[string]client.CheckType{
	"exact": client.BytesEqual, "prefix": client.ValueHasPrefix,
	"anywhere": client.ValueContains, "postfix": client.ValueHasPostfix,
}

// filterValues adds a filter on values. It stays with the shell if it exceeds the limits of an expression, and under
// --rate, which has to count the records that fail it.
func (s *Selection) filterValues(c *cli.Run, kind string, pattern []byte) {
	s.Checks = append(s.Checks, client.Check{Type: valueChecks[kind], Operand: pattern})
	test, err := expr.ParseFilter(valueTests[kind], pattern)
	if err == nil {
		test, err = expr.And(s.where, test)
	}
	rate, _ := c.Flags.GetFloat64("rate") // 0 for a verb without the flag
	atServers := err == nil && rate == 0
	if atServers {
		s.where = test
	}
	if !atServers || kind == "postfix" {
		s.value = cli.Matcher(kind, pattern)
		s.valueText = kind + " " + string(pattern)
	}
}

// Delete deletes the rows whose values still pass the filters, and counts the others.
func (s *Selection) Delete(ctx context.Context, c *cli.Run, t *client.Table, rows []client.Row) (int64, error) {
	keys := make([]client.Key, len(rows))
	for i, row := range rows {
		keys[i] = client.Key{HashKey: row.HashKey, SortKey: row.SortKey}
	}
	if len(s.Checks) == 0 {
		return 0, c.Brief(ctx, func(ctx context.Context) error { return cli.FirstOf(t.BatchDel(ctx, keys)) })
	}
	result, err := t.BatchDelIf(ctx, keys, s.Checks...)
	return result.Skipped, err
}

// HasWhere reports whether the servers are to test an expression.
func (s *Selection) HasWhere() bool { return s.where != nil }

// Narrow gives a scanner the expression. It passes on the error of the call that made the scanner.
func (s *Selection) Narrow(scanner *client.Scanner, err error) (*client.Scanner, error) {
	if err != nil || s.where == nil {
		return scanner, err
	}
	return scanner.Where(s.where.String())
}

// NextPage gives a scanner the session's timeout to deliver at most limit rows. With an expression it may have to ask for many
// pages before a record passes, so only each of its requests is bounded, by the client.
func (s *Selection) NextPage(ctx context.Context, c *cli.Run, scanner *client.Scanner, limit int) ([]client.Row, error) {
	if s.where != nil {
		return scanner.NextPageOf(ctx, limit)
	}
	ctx, cancel := context.WithTimeout(ctx, c.Session.Timeout)
	defer cancel()
	return scanner.NextPageOf(ctx, limit)
}

// markSign divides a position from the mark of its filters. It is not in the alphabet of cursors and page tokens.
const markSign = "."

// mark is a checksum of the filters on values.
func (s *Selection) mark() string {
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE(fmt.Appendf(nil, "%x %x", s.where.Encoded(), s.valueText)))
}

// MarkCursor ties a cursor to a filter that the shell tests. It keeps the other filters by itself.
func (s *Selection) MarkCursor(cursor client.Cursor) client.Cursor {
	if s.value == nil {
		return cursor
	}
	return cursor + client.Cursor(markSign+s.mark())
}

// Unmark returns a position without its mark, and refuses one that was marked for other filters. Page tokens check
// their filters themselves, and have a mark only if release 0.11.0 printed them.
func (s *Selection) Unmark(position string) (string, error) {
	position, mark, marked := strings.Cut(position, markSign)
	if marked && mark != s.mark() {
		return "", cli.Usagef("the cursor is damaged, or comes from a scan with another filter on values; repeat that scan's --where and --value flags")
	}
	return position, nil
}
