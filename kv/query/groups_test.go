package query_test

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

// groupLines runs a scan for groups, and returns a line for each.
func (tb *table) groupLines(q query.Query) (lines []string) {
	q.Scan = true
	for _, g := range tb.groups(q) {
		lines = append(lines, fmt.Sprintf("%s %s %d", g.Keys, g.Values, g.Skipped))
	}
	return lines
}

func TestGroupsComputeTerms(t *testing.T) {
	sales := []string{
		`{"who":"Ada","qty":2,"price":1.25,"at":"2031-03-02T10:00:00Z",` +
			`"lines":[{"s":"a","n":2,"p":3},{"s":"b","n":1,"p":5}]}`,
		`{"who":"ada","qty":1,"price":4,"at":"2031-03-02T10:00:00.25Z",` +
			`"lines":[{"s":"a","n":"2","p":3},{"s":"a","p":1}]}`,
		`{"who":"Bob","qty":"3","price":4.0,"at":"2031-03-02T10:20:00+02:00","lines":[]}`,
		`{"who":"Bob","price":9,"at":"2031-03-02T08:20:00Z"}`,
	}
	tb := newTable(t, 4)
	tb.fill(len(sales), func(i int) (string, string, string) { return fmt.Sprint(i), "", sales[i] })
	for _, c := range []struct{ groupBy, aggregates, having, order, want string }{
		{aggregates: "sum(qty * price), count(qty * price)", want: "[] [6.5 2] [1 1]"},
		{aggregates: "round(avg(price), 2), sum(qty) / count(*), sum(1)", want: "[] [4.56 0.75 4] [0 1 0]"},
		{aggregates: "sum(lines[*].n * lines[*].p)", want: "[] [11] [1]"},
		{aggregates: "count(*) * 2", want: "[] [8] [0]"},
		{aggregates: "count(*)", having: "count(*) > 4"},
		{aggregates: "sum(qty)", having: "sum(qty) > 4"},
		{aggregates: "sum(qty) / (count(*) - 4)", want: "[] [null] [1]"},
		{aggregates: "min(at), max(at)", want: `[] ["2031-03-02T08:20:00Z" "2031-03-02T10:00:00.25Z"] [0 0]`},
		{aggregates: "count(distinct price), count(distinct lower(who))", want: "[] [3 2] [0 0]"},
		{aggregates: "count(distinct at), count(distinct time(at))", want: "[] [4 3] [0 0]"},
		{aggregates: "count(distinct lines[*].s), count(distinct none)", want: "[] [2 0] [0 0]"},
		{
			groupBy: "time(at, 15m)", aggregates: "count(*)",
			want: `["2031-03-02T08:15:00.000000000Z"] [2] [0]; ["2031-03-02T10:00:00.000000000Z"] [2] [0]`,
		},
		{groupBy: "lower(who)", order: "-sum(price)", want: `["bob"] [] []; ["ada"] [] []`},
		{groupBy: "who", aggregates: "size(who)", having: `count(*) = 1 and who != "ada"`, want: `["Ada"] [3] [0]`},
		{groupBy: "at < now()", want: "error"},
		{
			groupBy:    "lines[*].s",
			aggregates: "sum(lines[*].n * lines[*].p), count(distinct who), count(distinct lines[*].p)",
			want:       `[null] [null 1 0] [0 0 0]; ["a"] [6 2 2] [1 0 0]; ["b"] [5 1 1] [0 0 0]`,
		},
		{groupBy: "who", aggregates: "sum(qty) + price", want: "error"},
		{groupBy: "sum(qty)", want: "error"},
		{aggregates: "sum(sum(qty))", want: "error"},
		{aggregates: "count(*)", having: `count(*) > "1"`, want: "error"},
	} {
		list := func(text string) []string {
			return slices.DeleteFunc(expr.SplitList(text), func(item string) bool { return item == "" })
		}
		q := query.Query{GroupBy: list(c.groupBy), Aggregates: list(c.aggregates), OrderBy: list(c.order)}
		q.Having = c.having
		if c.want == "error" {
			assert.ErrorIs(t, tb.refusal(q), query.ErrInvalid, "%+v", c)
		} else {
			assert.Equal(t, c.want, strings.Join(tb.groupLines(q), "; "), "%+v", c)
		}
	}
}

func TestTopGroupsDoNotDependOnTheMemory(t *testing.T) {
	r := seed.Rand(t)
	sums, items := map[int]int{}, map[int]map[int]bool{}
	tb := newTable(t, 4, "item")
	tb.fill(3000, func(i int) (string, string, string) {
		who, item, n := r.IntN(1000), r.IntN(5), r.IntN(20)
		if sums[who] += 2 * n; items[who] == nil {
			items[who] = map[int]bool{}
		}
		items[who][item] = true
		return fmt.Sprint(i), "", fmt.Sprintf(`{"who":%d,"item":%d,"n":%d}`, who, item, n)
	})
	var want []string
	for _, who := range slices.SortedFunc(maps.Keys(sums), func(a, b int) int { return cmp.Or(sums[b]-sums[a], a-b) }) {
		if len(items[who]) >= 2 {
			want = append(want, fmt.Sprintf("[%d] [%d] [0]", who, sums[who]))
		}
	}
	q := query.Query{
		GroupBy: []string{"who"}, Aggregates: []string{"sum(2 * n)"}, OrderBy: []string{"sum(2 * n) desc"},
		Having: "count(distinct item) >= ?", HavingArgs: []any{2},
	}
	for _, maxBytes := range []int{0, 10_000} {
		tb.options.MaxBytes = maxBytes
		for _, q.Where = range []string{"", "item >= 0"} {
			for _, q.Limit = range []int{1, 7, 0} {
				require.Equal(t, want[:cmp.Or(q.Limit, len(want))], tb.groupLines(q), "%d bytes, %+v", maxBytes, q)
			}
		}
		run := tb.run(q)
		_, err := run.Groups(t.Context())
		require.NoError(t, err)
		require.Equal(t, maxBytes > 0, run.Examined > 3000, "only a lack of memory causes another pass")
	}
}

// inventGroups makes the table's only shard reply with the given number of invented pages.
func (tb *table) inventGroups(pages int, invent func(page int) []kv.Row) {
	page := 0
	tb.Ask = func(ctx context.Context, q *kv.Select) (query.Answer, error) {
		a, err := tb.ask(ctx, q)
		if a.Rows, page = invent(page), page+1; page < pages {
			a.Next = []byte{0xff, 0xff}
		}
		return a, err
	}
}

func TestDistinctValuesOfAGroupAreLimited(t *testing.T) {
	skip.IfShort(t)
	const perPage = 1000
	q := query.Query{HashKey: []byte("h"), Aggregates: []string{"count(distinct a)"}}
	values := func(page int) []kv.Row {
		state := []byte{0, 0, 0x80, 0x7d} // the counts, and the length 16,000
		for i := range perPage {
			state = fmt.Appendf(state, "%016d", page*perPage+i)
		}
		return []kv.Row{{Record: kv.Record{Value: state}}}
	}
	tb := newTable(t, 1)
	tb.inventGroups(2000, values)
	require.Equal(t, []string{"[] [2000000] [0]"}, tb.groupLines(q))
	tb.inventGroups(2200, values)
	require.ErrorContains(t, tb.refusal(q), "2 million distinct values")
	tb.Reserve = func(int) bool { return false }
	tb.inventGroups(1000, values)
	require.ErrorContains(t, tb.refusal(q), "too little free memory")
}

func TestAServerThatCannotDecodeTheTermsNeedsAnUpgrade(t *testing.T) {
	tb := newTable(t, 1)
	tb.Ask = func(ctx context.Context, q *kv.Select) (query.Answer, error) {
		q.Fold[len(q.Fold)-1] = 0xff
		return tb.ask(ctx, q)
	}
	err := tb.refusal(query.Query{Scan: true, Aggregates: []string{"sum(a * b)"}})
	require.ErrorIs(t, err, query.ErrOldServer)
	require.ErrorContains(t, err, "upgrade all servers")
}

// BenchmarkGroups measures the shards and the merge together, with a group for each record.
func BenchmarkGroups(b *testing.B) {
	const records = 200_000
	tb := newTable(b, 8)
	tb.fill(records, func(i int) (string, string, string) {
		return fmt.Sprint(i), "", fmt.Sprintf(`{"customer":"customer-%d","qty":%d,"price":%d.25}`, i, i%7, i%100)
	})
	q := query.Query{Scan: true, GroupBy: []string{"customer"}, Aggregates: []string{"sum(qty * price)"}}
	q.Having = "count(*) > 1"
	for b.Loop() {
		require.Empty(b, tb.groups(q))
	}
}
