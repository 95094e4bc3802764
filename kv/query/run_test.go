package query_test

import (
	"context"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/read"
	"github.com/arionkv/arion/test/skip"
)

// ticket returns the ith of some records, of which a fifth have the hash key "big".
func ticket(i int) (hashKey, sortKey, value string) {
	hashKey = fmt.Sprint("h", i%97)
	if i%5 == 0 {
		hashKey = "big"
	}
	status := [...]string{"open", "paid", "done"}[i%3]
	value = fmt.Sprintf(`{"status":%q,"at":%d,"email":"secret%[2]d","tags":["all","t%d"]}`, status, i, i%500)
	return hashKey, fmt.Sprint(i), value
}

func TestQueriesFindTheNarrowIndex(t *testing.T) {
	tb := newTable(t, 4, "status at", "at", "email", "tags", "tags[*] at")
	tb.fill(1500, ticket)
	newest, big := []string{"at desc"}, []byte("big")
	for _, c := range []struct {
		query.Query
		index, keys, says string
		most              int
	}{
		{query.Query{Where: `status = "paid" and email = "secret7"`}, "email", "7", "fewer entries than in status at", 1},
		{query.Query{Where: `at > 0 and email = "secret7"`}, "email", "7", "equality on email", 1},
		{query.Query{Where: `contains(tags, "all") and at between 7 and 8`}, "at", "7 8", "a range of at", 2},
		{query.Query{Where: `contains(tags, "none")`}, "tags", "", "not narrowed", 1500},
		{query.Query{Where: `tags[*] = "t7"`, OrderBy: newest}, "tags[*] at", "1007 507 7", "from the index", 3},
		{query.Query{Where: `tags[*] = "t5"`, HashKey: big}, "tags[*] at", "1005 5 505", "than the hash key", 3},
		{query.Query{Where: `$hash_key = "h1" and $sort_key < "11"`}, "", "1 1068", "named hash keys", 2},
		{query.Query{Where: `status in ("open", "paid")`, OrderBy: newest, Limit: 3}, "status at", "1498 1497 1495",
			"merged", 20},
		{query.Query{OrderBy: newest, Limit: 2, Scan: true}, "at", "1499 1498", "only provides the order", 12},
		{query.Query{OrderBy: []string{"at"}, Limit: 2, Scan: true}, "", "0 1", "add exists(at)", 1500},
		{query.Query{Where: "exists(at)", OrderBy: []string{"at"}, Limit: 2}, "at", "0 1", "from the index", 12},
	} {
		p := tb.page(c.Query)
		require.Equal(t, c.index, p.index, c.Where)
		require.Equal(t, c.keys, strings.Join(p.keys, " "), c.Where)
		require.LessOrEqual(t, p.examined, c.most, c.Where)
		e, err := tb.run(c.Query).Explain(t.Context())
		require.NoError(t, err)
		require.Equal(t, c.index, e.Index)
		require.Contains(t, e.Reason+e.Order, c.says)
		require.Len(t, tb.requests, e.Shards)
	}
	r := tb.run(query.Query{Index: "tags[*] at"})
	n, err := r.Count(t.Context())
	require.NoError(t, err)
	require.Equal(t, []int64{1500, 1500, 3000}, []int64{n, r.Repeated, r.Examined})
}

func TestEmptyShardDoesNotDecideTheIndex(t *testing.T) {
	tb := newTable(t, 4, "status", "email")
	tb.fill(300, func(i int) (string, string, string) { return ticket(5 * i) })
	for range 5 {
		p := tb.page(query.Query{Where: `status = "open" and email = "secret15"`})
		require.Equal(t, []string{"15"}, p.keys)
		require.LessOrEqual(t, p.examined, 2)
	}
}

func TestCountOutlastsTheDropOfItsIndex(t *testing.T) {
	tb := newTable(t, 4, "status", "status at")
	tb.fill(600, ticket)
	for after := range 8 {
		tb.adjust = func(v *read.View) {
			v.MaxRead = 500
			if len(tb.requests) > after && v.Slots.From > 0 { // the first shard has not heard of it
				v.Declared = v.Declared[1:]
			}
		}
		require.Equal(t, 200, tb.count(query.Query{Where: `status = "open" and exists(email)`}))
	}
}

func TestCursorKeepsProgressAndHidesIt(t *testing.T) {
	skip.IfShort(t)
	const n = 6000
	tb := newTable(t, 4, "email")
	tb.fill(n, ticket)
	tb.adjust = func(v *read.View) { v.MaxRead = 40_000 }
	for _, reverse := range []bool{false, true} {
		pauses := 0
		q := query.Query{Index: "email", Where: `at = 3001`, Patience: 1, Reverse: reverse}
		all := tb.pages(q, func(p result) {
			b, err := base64.RawURLEncoding.DecodeString(p.cursor)
			require.NoError(t, err)
			require.NotContains(t, strings.ReplaceAll(string(b), "secret3001", ""), "secret")
			pauses++
		})
		require.Equal(t, []string{"3001"}, all.keys)
		require.Greater(t, pauses, 1)
		q.Where = "at < 0" // a shard whose match has to wait for a later page goes back to that match
		require.Equal(t, n, tb.pages(q, nil).examined)

		q = query.Query{Index: "email", Where: `tags[*] = "t7"`, Limit: 1, Reverse: reverse}
		all = tb.pages(q, func(p result) { tb.splitAt(1 << 13) })
		require.Len(t, slices.Compact(all.keys), n/500)
		tb.undoSplits()
	}
}

func TestCursorStaysWithItsQueryAndTable(t *testing.T) {
	tb := newTable(t, 2, "at")
	tb.fill(5, ticket)
	q := query.Query{Where: "at > 0", Limit: 2}
	q.Cursor, q.Limit = tb.page(q).cursor, 1
	p := tb.page(q)
	require.Equal(t, []string{"3"}, p.keys)

	q.Cursor = p.cursor
	require.ErrorIs(t, tb.refusal(query.Query{Where: q.Where, Cursor: q.Cursor, OrderBy: []string{"at"}}), query.ErrToken)
	tb.description.Number++
	require.ErrorIs(t, tb.refusal(q), query.ErrTableChanged)
	tb.Refresh = func(context.Context) { tb.description.Number-- }
	require.Equal(t, []string{"4"}, tb.page(q).keys)
}

func TestQueryCountsOnceAndAsksEachServerOnce(t *testing.T) {
	tb := newTable(t, 8, "at")
	tb.fill(200, ticket)
	turns := func() map[kv.Turn]int {
		counts := map[kv.Turn]int{}
		for i := range tb.requests {
			counts[tb.requests[i].Turn]++
		}
		return counts
	}
	tb.page(query.Query{Where: "at = 7"})
	require.Equal(t, map[kv.Turn]int{kv.TurnFirst: 1, kv.TurnFurther: 7}, turns())
	tb.ServerOf = func(uint16) string { return "only" }
	q := query.Query{Where: "at > 7", Limit: 20}
	p := tb.page(q)
	require.Equal(t, map[kv.Turn]int{kv.TurnFirst: 1}, turns())
	require.Equal(t, 20, p.examined)
	q.Cursor = p.cursor
	tb.page(q)
	require.Equal(t, map[kv.Turn]int{kv.TurnResumed: 1}, turns())
}

func TestTopListsTakeTurnsAtTheThrottles(t *testing.T) {
	const shards = 4
	tb := newTable(t, shards)
	tb.fill(40, ticket)
	q := query.Query{Scan: true, OrderBy: []string{"at"}, Limit: 3}
	want := tb.page(q).keys
	first := map[uint32]bool{}
	for range shards {
		require.Equal(t, want, tb.page(q).keys)
		first[tb.requests[0].Slots.From] = true
	}
	require.Len(t, first, shards)
}

func TestPageOfLargeValuesGetsShorter(t *testing.T) {
	const size = 10_000
	tb := newTable(t, 16, "$sort_key")
	tb.fill(60, func(i int) (string, string, string) { return fmt.Sprint(i), fmt.Sprint(i), strings.Repeat("x", size) })
	tb.options.MaxBytes = 3 * size
	for _, limit := range []int{1, 1000} {
		all := tb.pages(query.Query{Index: "$sort_key", Limit: limit}, func(p result) {
			require.Len(t, p.keys, min(limit, 3))
			require.LessOrEqual(t, tb.bytes, 2*tb.options.MaxBytes+size)
		})
		require.Len(t, all.keys, 60)
	}
}

func TestWorkersShareAListingWithKeyFilters(t *testing.T) {
	tb := newTable(t, 4, "$sort_key")
	tb.fill(200, ticket)
	var keys []string
	for part := range 3 {
		tb.options = query.Options{
			NoIndex: true, Part: part, Parts: 3,
			HashKeys: kv.Filter{Match: kv.MatchPrefix, Pattern: []byte("h")},
			SortKeys: kv.Filter{Match: kv.MatchSuffix, Pattern: []byte("17")},
		}
		own := tb.pages(query.Query{Limit: 1}, nil).keys
		require.Len(t, own, tb.count(query.Query{}))
		keys = append(keys, own...)
	}
	require.ElementsMatch(t, []string{"17", "117"}, keys)
}

func TestAggregatesReportWhatTheySkip(t *testing.T) {
	values := []string{
		`{"k":1,"n":0.1}`, `{"k":1.0,"n":0.2}`, `{"k":1,"n":"n/a"}`, `{"k":1,"n":null}`,
		`{"k":"1","n":"a"}`, `{"k":[1, 1, 2],"n":true}`, `{"k":null}`, `no JSON`,
	}
	tb := newTable(t, 4)
	tb.fill(len(values), func(i int) (string, string, string) { return fmt.Sprint(i), "", values[i] })
	lines := tb.groupLines
	aggregates := []string{"COUNT(*)", "count(n)", "sum(n)", "avg(n)", "max(n)"}
	require.Equal(t, []string{
		`[null] [2 0 null null null] [0 0 0 0 0]`,
		`[1] [4 3 0.3 0.15 0.2] [0 0 1 1 1]`,
		`["1"] [1 1 null null "a"] [0 0 1 1 0]`,
		`[[1,1,2]] [1 1 null null null] [0 0 1 1 1]`,
	}, lines(query.Query{GroupBy: []string{"k"}, Aggregates: aggregates}))
	require.Equal(t, []string{`[null] [7] [0]`, `[1] [1] [0]`, `[2] [1] [0]`},
		lines(query.Query{GroupBy: []string{"k[*]"}, Aggregates: aggregates[:1]}))
	require.Equal(t, []string{`[1] [] []`},
		lines(query.Query{GroupBy: []string{"k"}, OrderBy: []string{"count(*) desc"}, Limit: 1}))
	require.Equal(t, []string{`[] [8] [0]`}, lines(query.Query{Aggregates: aggregates[:1], Limit: 1}))
	require.Equal(t, []string{`[] [0 null] [0 0]`}, lines(query.Query{Where: "k = 9", Aggregates: aggregates[1:3]}))
}

func TestLargeResultsAreWholeOrRefused(t *testing.T) {
	tb := newTable(t, 2)
	tb.fill(query.MaxGroups+1, ticket)
	at := []string{"at"}
	require.ErrorIs(t, tb.refusal(query.Query{Scan: true, GroupBy: at}), query.ErrTooLarge)
	require.Len(t, tb.groups(query.Query{Scan: true, GroupBy: at, Limit: query.MaxGroups}), query.MaxGroups)
	require.Len(t, tb.groups(query.Query{Scan: true, GroupBy: at, Where: "at > 0"}), query.MaxGroups)
	require.ErrorIs(t, tb.refusal(query.Query{Scan: true, OrderBy: at}), query.ErrTooLarge)
	require.Len(t, tb.page(query.Query{Scan: true, OrderBy: at, Limit: 20_000}).keys, query.MaxSorted+1)
	require.Equal(t, []string{"0", "1"}, tb.page(query.Query{Scan: true, OrderBy: at, Limit: 2}).keys)
	require.Less(t, tb.bytes, 5000, "the shards send only their best")
}

func TestNamedIndexThatCannotMatchIsEmpty(t *testing.T) {
	tb := newTable(t, 2, "email")
	tb.fill(10, ticket)
	q := query.Query{Index: "email", Where: "not exists(email)"}
	require.Empty(t, tb.page(q).keys)
	require.Zero(t, tb.count(q))
}

func TestReverseKeepsTheOrderOfTheOldestIndex(t *testing.T) {
	tb := newTable(t, 1, "at", "owner")
	tb.fill(200, func(i int) (string, string, string) {
		return fmt.Sprint(i), fmt.Sprint(i), fmt.Sprintf(`{"at":%d,"owner":%d}`, i, i%40)
	})
	newest := tb.page(query.Query{Where: "at > 0 and owner = 7", Reverse: true})
	require.Equal(t, []string{"167", "127", "87", "47", "7"}, newest.keys)
}

func TestRefusalsSayWhatToDo(t *testing.T) {
	tb := newTable(t, 2, "email")
	x, err := setting.ParseRecordIndex(setting.RecordIndex{Name: "by_at", Paths: []string{"at"}, SortKeyPrefix: "t/"})
	require.NoError(t, err)
	tb.declared = append(tb.declared, x)
	email := []string{"email"}
	for says, q := range map[string]query.Query{
		`sort key prefix, "t/"`:       {Where: "at = 1"},
		"omits records without email": {Index: "email", Where: "not exists(email) and at = 1", OrderBy: email},
		"add exists(email)":           {OrderBy: email},
		"no single value":             {OrderBy: []string{"tags[*]"}},
		"unknown function":            {Aggregates: []string{"median(at)"}},
		"only count takes distinct":   {Aggregates: []string{"sum(distinct at)"}},
		`use "where" for records`:     {Having: "count(*) > 1"},
		"at is neither grouped":       {GroupBy: email, OrderBy: []string{"at"}},
		"cannot use a cursor":         {GroupBy: email, Cursor: "x"},
	} {
		require.ErrorContains(t, tb.refusal(q), says)
	}
}
