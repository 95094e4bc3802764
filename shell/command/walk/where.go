package walk

import (
	"context"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/cli"
)

// valueTests are the filters on values as expressions, by their types. The language has no test for a suffix, so the
// shell tests the values that contain it.
var valueTests = map[string]string{
	"exact": "$value = ?", "prefix": "begins_with($value, ?)", "anywhere": "contains($value, ?)", "postfix": "contains($value, ?)",
}

// filterValues adds a filter on values. It stays with the shell if it exceeds the limits of an expression, and under
// --rate, which has to count the records that fail it.
func (s *Selection) filterValues(c *cli.Run, kind string, pattern []byte) {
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
		s.value = func(v []byte) bool { return cli.Matchers[kind](v, pattern) }
	}
}

// HasWhere reports whether the servers are to test an expression.
func (s *Selection) HasWhere() bool { return s.where != nil }

// Narrow gives a scanner the expression, which its cursor lacks. It passes on the error of the call that made the scanner.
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
