package query_test

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/read"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

func pick[T any](r *rand.Rand, list ...T) T { return list[r.IntN(len(list))] }

// randomDocument has fields of mixed types, and lacks some.
func randomDocument(r *rand.Rand) string {
	tag := func() string { return pick(r, `"a"`, `"b"`, `"C"`, `"c"`, `1`, `null`) }
	tags := pick(r, "", tag(), tag()+","+tag(), tag()+","+tag()+","+tag())
	if r.IntN(30) == 0 {
		tags = strings.Repeat("0,", expr.MaxElements) + tag()
	}
	members := []string{
		`"s":` + pick(r, `"open"`, `"open"`, `"Open"`, `"paid"`, `"x\u0000"`, `-7`),
		`"n":` + pick(r, fmt.Sprint(r.IntN(20)-5), fmt.Sprint(r.IntN(9), ".50"), fmt.Sprint(r.IntN(4)), `"7"`, `null`),
		`"tags":[` + tags + `]`,
	}
	members = slices.DeleteFunc(members, func(string) bool { return r.IntN(8) == 0 })
	if r.IntN(25) == 0 {
		members = append(members, "broken")
	}
	return "{" + strings.Join(members, ",") + "}"
}

func randomQuery(r *rand.Rand) query.Query {
	test := func() string {
		return pick(r, `s = "open"`, `s in ("open", "paid", -7)`, `nocase(s) = "OPEN"`, `s like "o%"`, `s != "paid"`,
			`n > 2`, `n between -2 and 6.5`, `n = 1`, `exists(n)`, `n is null`, `size(tags) = 2`, `contains(tags, "a")`,
			`tags[*] = "a"`, `tags[*] in ("b", "c", 1)`, `tags[*] >= "a"`, `tags[*] between "B" and "a"`,
			`$hash_key = "h0"`, `$hash_key in ("h0", "h3", "h4")`, `$sort_key > "3"`)
	}
	order := pick(r, "", "", "n", "n desc", "n desc", "s,n", "s desc,n", "$sort_key desc", "nocase(s)", "size(tags) desc")
	return query.Query{
		Where:   pick(r, "", test(), test(), test()+" and "+test(), test()+" and "+test(), test()+" or "+test()),
		HashKey: pick(r, nil, nil, nil, []byte("h0")),
		OrderBy: strings.FieldsFunc(order, func(c rune) bool { return c == ',' }),
		Reverse: r.IntN(3) == 0,
		Scan:    true,
	}
}

// comparison returns the order that a query promises, for records that are given by their sort keys.
func comparison(t *testing.T, q query.Query, rows map[string]expr.Row) func(a, b string) int {
	if len(q.OrderBy) == 0 && q.HashKey != nil {
		q.OrderBy = []string{"$sort_key"}
	}
	return func(a, b string) int {
		var x, y expr.Document
		x.Reset(rows[a])
		y.Reset(rows[b])
		for _, term := range q.OrderBy {
			text, descending := strings.CutSuffix(term, " desc")
			path, err := expr.ParsePaths(text)
			require.NoError(t, err)
			order := x.Value(path, 0).Compare(y.Value(path, 0))
			if descending != q.Reverse {
				order = -order
			}
			if order != 0 {
				return order
			}
		}
		return 0
	}
}

func matches(t *testing.T, q query.Query, rows map[string]expr.Row) (keys []string) {
	filter, err := expr.ParseFilter(cmp.Or(q.Where, "exists($value)"))
	require.NoError(t, err)
	for k, row := range rows {
		if filter.Match(row) && (q.HashKey == nil || bytes.Equal(q.HashKey, row.HashKey)) {
			keys = append(keys, k)
		}
	}
	slices.Sort(keys)
	return keys
}

func TestRandomQueriesByIndexEqualThoseByScan(t *testing.T) {
	skip.IfShort(t)
	r, rows := seed.Rand(t), map[string]expr.Row{}
	tb := newTable(t, 2, "s n", "n", "tags[*] n", "s tags[*]", "nocase(s)", "size(tags)", "$hash_key n")
	tb.fill(80, func(i int) (string, string, string) {
		hashKey, value := fmt.Sprint("h", i%3*r.IntN(9)), randomDocument(r)
		sortKey := fmt.Sprint(i/2) + strings.Repeat("\x00", i%2)
		rows[sortKey] = expr.Row{HashKey: []byte(hashKey), SortKey: []byte(sortKey), Value: []byte(value)}
		return hashKey, sortKey, value
	})
	split := func() { tb.splitAt(r.Uint32N(8) << 13) }
	all, used := tb.declared, map[string]bool{}
	for range 300 {
		q := randomQuery(r)
		want, compare := matches(t, q, rows), comparison(t, q, rows)
		totals := query.Query{
			Where: q.Where, HashKey: q.HashKey, Scan: true,
			GroupBy:    pick(r, nil, []string{"s"}, []string{"nocase(s)", "tags[*]"}),
			Aggregates: []string{"count(*)", "sum(n)", "min(n)", "max(tags[*])", "avg(n)", "count(s)"},
		}
		tb.undoSplits()
		tb.declared, tb.adjust = nil, nil
		byScan := tb.groups(totals)

		tb.declared = slices.DeleteFunc(slices.Clone(all), func(setting.Index) bool { return r.IntN(4) == 0 })
		tb.ServerOf = pick(r, nil, func(slot uint16) string { return fmt.Sprint(slot >> 13 % 2) })
		tb.options.MaxBytes = pick(r, 0, 0, 300)
		maxRead := pick(r, 0, 200)
		tb.adjust = func(v *read.View) { v.MaxRead = maxRead }
		split()
		require.Equal(t, byScan, tb.groups(totals), "%+v", totals)
		split()
		require.Equal(t, len(want), tb.count(q), "%+v", q)

		q.Limit, q.Patience = pick(r, 1, 1, 7, 100), pick(r, 0, time.Nanosecond)
		got := tb.pages(q, func(p result) {
			used[p.index] = true
			split()
		}).keys
		require.Equal(t, want, slices.Sorted(slices.Values(got)), "%+v", q)
		require.True(t, slices.IsSortedFunc(got, compare), "%+v: %q", q, got)

		var each []string
		require.NoError(t, tb.run(q).Each(t.Context(), func(rec query.Record) bool {
			each = append(each, string(rec.SortKey))
			return true
		}))
		require.Zero(t, slices.CompareFunc(got[:min(q.Limit, len(got))], each, compare), "%+v", q)
	}
	require.Greater(t, len(used), 5)
}
