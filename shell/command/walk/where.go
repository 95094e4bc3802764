package walk

import (
	"context"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/halving"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/cli"
)

// valueTests are the filters on values as expressions, by their types.
var valueTests = map[string]string{
	"exact": "$value = ?", "prefix": "begins_with($value, ?)",
	"anywhere": "contains($value, ?)", "postfix": "ends_with($value, ?)",
}

var valueChecks = map[string]client.CheckType{
	"exact": client.BytesEqual, "prefix": client.ValueHasPrefix,
	"anywhere": client.ValueContains, "postfix": client.ValueHasPostfix,
}

// filterValues adds a filter on values. It stays with the shell if it exceeds the limits of an expression, and under
// --rate, which has to count the records that fail it.
func (s *Selection) filterValues(c *cli.Run, kind string, pattern []byte) {
	s.Checks = append(s.Checks, client.Check{Type: valueChecks[kind], Operand: pattern})
	s.mark = markOfValueTest(s.where, kind, pattern)
	s.formerMark = markOfValueTest(s.where.Former(), kind, pattern)
	test, err := withValueTest(s.where, kind, pattern)
	rate, _ := c.Flags.GetFloat64("rate") // 0 for a verb without the flag
	if err == nil && rate == 0 {
		s.where = test
	} else {
		s.value = cli.Matcher(kind, pattern)
	}
}

// withValueTest adds a filter on values to an expression, which may be nil. It fails if the result is too large.
func withValueTest(where *expr.Filter, kind string, pattern []byte) (*expr.Filter, error) {
	test, err := expr.ParseFilter(valueTests[kind], pattern)
	if err != nil {
		return nil, err
	}
	return expr.And(where, test)
}

// Delete deletes the rows whose values still pass the filters, and counts the others.
func (s *Selection) Delete(ctx context.Context, c *cli.Run, t *client.Table, rows []client.Row) (int64, error) {
	keys := make([]client.Key, len(rows))
	for i, row := range rows {
		keys[i] = client.Key{HashKey: row.HashKey, SortKey: row.SortKey}
	}
	if len(s.Checks) == 0 {
		_, err := halving.Write(keys, client.ErrTooLarge, func(some []client.Key) error {
			return c.Brief(ctx, func(ctx context.Context) error { return cli.FirstOf(t.BatchDel(ctx, some)) })
		})
		return 0, err
	}
	result, err := t.BatchDelIf(ctx, keys, s.Checks...)
	return result.Skipped, err
}

// Query returns the hash key and the expression, for cli.Run.CheckRead and CheckChange.
func (s *Selection) Query() client.Query {
	return client.Query{HashKey: s.HashKey, Where: s.where.String()}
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
