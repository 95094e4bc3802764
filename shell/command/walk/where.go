package walk

import (
	"cmp"
	"context"
	"fmt"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/subbatch"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/shell/cli"
)

// valueTests maps each type of value filter to the equivalent filter expression.
var valueTests = map[string]string{
	"exact": "$value = ?", "prefix": "begins_with($value, ?)",
	"anywhere": "contains($value, ?)", "postfix": "ends_with($value, ?)",
}

var valueChecks = map[string]client.CheckType{
	"exact": client.BytesEqual, "prefix": client.ValueHasPrefix,
	"anywhere": client.ValueContains, "postfix": client.ValueHasPostfix,
}

// filterValues adds a value filter to s. The servers normally evaluate it. The shell evaluates it instead if
// it exceeds the size limits of an expression, or if --rate is set, because the rate limit must also count
// records that do not match. So it does for an exact timestamp, which an expression would compare as an instant.
func (s *Selection) filterValues(c *cli.Run, kind string, pattern []byte) {
	s.Checks = append(s.Checks, client.Check{Type: valueChecks[kind], Operand: pattern})
	s.mark = markOfValueTest(s.where, kind, pattern)
	test, err := withValueTest(s.where, kind, pattern)
	rate, _ := c.Flags.GetFloat64("rate")         // 0 if the command does not define the flag
	alone, _ := withValueTest(nil, kind, pattern) // if this fails, so has the combined test
	if err == nil && rate == 0 && !alone.Timed() {
		s.where = test
	} else {
		s.value = cli.Matcher(kind, pattern)
	}
}

// withValueTest combines a value filter with the expression where, which may be nil. It fails if the
// resulting expression is too large.
func withValueTest(where *expr.Filter, kind string, pattern []byte) (*expr.Filter, error) {
	test, err := expr.ParseFilter(valueTests[kind], pattern)
	if err != nil {
		return nil, err
	}
	return expr.And(where, test)
}

// Delete deletes the rows whose values still match the filters, and returns the number of rows that were
// skipped because they no longer match.
func (s *Selection) Delete(ctx context.Context, c *cli.Run, t *client.Table, rows []client.Row) (int64, error) {
	keys := make([]client.Key, len(rows))
	for i, row := range rows {
		keys[i] = client.Key{HashKey: row.HashKey, SortKey: row.SortKey}
	}
	if len(s.Checks) == 0 {
		_, err := subbatch.Write(keys, client.ErrTooLarge, func(some []client.Key) error {
			return c.Brief(ctx, func(ctx context.Context) error { return cli.FirstOf(t.BatchDel(ctx, some)) })
		})
		return 0, err
	}
	result, err := t.BatchDelIf(ctx, keys, s.Checks...)
	return result.Skipped, err
}

var keyTests = map[client.FilterType]string{
	client.MatchPrefix: "begins_with(%s, ?)", client.MatchAnywhere: "contains(%s, ?)",
	client.MatchPostfix: "ends_with(%s, ?)",
}

// A keyTest is a filter with one parameter.
type keyTest struct {
	text    string
	operand []byte
}

// boundTests returns the tests that are equivalent to the bounds of r.
func boundTests(r client.Range) (tests []keyTest) {
	if len(r.Start) > 0 {
		text := map[bool]string{false: "$sort_key >= ?", true: "$sort_key > ?"}[r.StartExclusive]
		tests = append(tests, keyTest{text, r.Start})
	}
	if len(r.Stop) > 0 {
		text := map[bool]string{false: "$sort_key < ?", true: "$sort_key <= ?"}[r.StopInclusive]
		tests = append(tests, keyTest{text, r.Stop})
	}
	return tests
}

// patternTests returns the test, if any, that is equivalent to a filter on the key at path.
func patternTests(path string, f client.Filter) []keyTest {
	if len(f.Pattern) == 0 {
		return nil
	}
	return []keyTest{{fmt.Sprintf(keyTests[f.Type], path), f.Pattern}}
}

// withTests adds tests to where, which may be nil. Tests that exceed the limits of an expression are left out, and
// cause an error.
func withTests(where *expr.Filter, tests []keyTest) (_ *expr.Filter, omitted error) {
	for _, test := range tests {
		filter, err := expr.ParseFilter(test.text, test.operand)
		if err == nil {
			filter, err = expr.And(where, filter)
		}
		if err == nil {
			where = filter
		}
		omitted = cmp.Or(omitted, err)
	}
	return where, omitted
}

// Filter returns the filter that selects the same records among those of s.HashKey, or nil if all are selected.
func (s *Selection) Filter() (*expr.Filter, error) {
	where, err := withTests(s.where, append(boundTests(s.bytewise), patternTests("$sort_key", s.SortKeys)...))
	if err != nil || s.value != nil {
		return nil, cli.Usagef("the filters exceed the limits of one expression; use scan --count")
	}
	return where, nil
}

// Query returns the selection as a query, for the checks of package cli.
func (s *Selection) Query() client.Query {
	var tests []keyTest
	if s.where != nil {
		tests = patternTests("$hash_key", s.HashKeys)
	}
	_, startsAtDate := expr.ParseTime(string(s.bytewise.Start))
	if _, stopsAtDate := expr.ParseTime(string(s.bytewise.Stop)); startsAtDate || stopsAtDate || s.where != nil {
		tests = append(tests, boundTests(s.bytewise)...)
	}
	if s.where != nil || len(tests) > 0 {
		tests = append(tests, patternTests("$sort_key", s.SortKeys)...)
	}
	where, _ := withTests(s.where, tests) // without some tests, the checks examine more records than are selected
	return client.Query{HashKey: s.HashKey, Where: where.String(), Now: s.now}
}

// HasWhere reports whether the selection has an expression for the servers to evaluate.
func (s *Selection) HasWhere() bool { return s.where != nil }

// Narrow adds the selection's server-side filter expression to the scanner. Its parameters match the results of
// a function that creates a scanner, so that such a call can be passed to it directly. If err is not nil, Narrow
// returns its arguments unchanged.
func (s *Selection) Narrow(scanner *client.Scanner, err error) (*client.Scanner, error) {
	if err != nil || s.where == nil {
		return scanner, err
	}
	return toolapi.Of(scanner).WhereAt(s.now, s.where.String())
}

// NextPage returns the next page of at most limit rows from scanner, under the session's timeout. With an
// expression, the scanner may need many requests to find a match, so only the client's per-request timeout
// applies.
func (s *Selection) NextPage(
	ctx context.Context, c *cli.Run, scanner *client.Scanner, limit int,
) ([]client.Row, error) {
	if s.where != nil {
		return toolapi.Of(scanner).NextPageOf(ctx, limit)
	}
	ctx, cancel := context.WithTimeout(ctx, c.Session.Timeout)
	defer cancel()
	return toolapi.Of(scanner).NextPageOf(ctx, limit)
}
