package query_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/query"
)

func TestGroupsGetOnlyTheirOwnElements(t *testing.T) {
	values := []string{
		`{"fee":5,"items":[{"sku":"pen","n":1,"tags":["a","a","b"]},{"sku":"ink","n":10},{"sku":"pen","n":2}]}`,
		`{"fee":7,"items":[{"sku":"ink","n":100,"tags":["a"]},{"n":1000}]}`,
		`{"fee":9,"items":[]}`,
	}
	tb := newTable(t, 2)
	tb.fill(len(values), func(i int) (string, string, string) { return fmt.Sprint(i), "", values[i] })
	q := query.Query{Scan: true}
	q.Aggregates = strings.Fields("sum(items[*].n) count(*) count(items[*]) min(items[*].n) sum(fee)")
	for by, want := range map[string]string{
		"items[*].sku":     `[null][1000 2 1 1000 16] ["ink"][110 2 2 10 12] ["pen"][3 1 2 1 5] `,
		"items[*].tags[*]": `[null][1012 3 3 2 21] ["a"][101 2 2 1 12] ["b"][1 1 1 1 5] `,
	} {
		q.GroupBy = []string{by}
		var got []byte
		for _, g := range tb.groups(q) {
			got = fmt.Appendf(got, "%s%s ", g.Keys, g.Values)
		}
		require.Equal(t, want, string(got), by)
	}
}

func TestFewRecordsAreFoundWithoutWalkingTheIndex(t *testing.T) {
	tb := newTable(t, 1, "status at", "tags[*] at")
	tb.splitAt(1 << 15)
	tb.ServerOf = func(uint16) string { return "only" }
	tb.fill(1500, ticket)
	for _, c := range []struct {
		query.Query
		keys string
	}{
		{query.Query{Where: `$hash_key = "h3" and status = "open"`}, "3 294 876 1167 1458"},
		{query.Query{Where: `$hash_key = "h3" and status = "open"`, Reverse: true}, "1458 1167 876 294 3"},
		{query.Query{Where: `tags[*] = "all" and tags[*] = "t7"`}, "7 507 1007"},
		{query.Query{Where: `tags[*] = "all" and tags[*] > "t98"`, OrderBy: []string{"at desc"}}, "1099 599 99"},
	} {
		want := strings.Fields(c.keys)
		whole := tb.page(c.Query)
		require.Equal(t, want, whole.keys, c.Where)
		require.Len(t, want, whole.examined, c.Where)
		require.Len(t, want, tb.count(c.Query), c.Where)
		c.Limit = 2
		require.Equal(t, want, tb.pages(c.Query, nil).keys, c.Where)
	}
	tb.undoSplits()
	large := tb.page(query.Query{Where: `$hash_key = "big" and status = "open"`})
	require.Greater(t, large.examined, len(large.keys), "the entries of other hash keys count")
}
