package query_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/replica/read"
)

func TestLongScanIsDividedAndKeepsTheOrderOfEachHashKey(t *testing.T) {
	const hashKeys, sortKeys = 40, 150
	tb := newTable(t, 1)
	tb.adjust = func(v *read.View) { v.MaxRead = 4 << 10 }
	tb.fill(hashKeys*sortKeys, func(i int) (hashKey, sortKey, value string) {
		return fmt.Sprint(i / sortKeys), fmt.Sprintf("%03d", i%sortKeys), fmt.Sprintf(`{"odd":%d}`, i%2)
	})
	var want []string
	for i := 1; i < sortKeys; i += 2 {
		want = append(want, fmt.Sprintf("%03d", i))
	}
	for _, reverse := range []bool{false, true} {
		found := map[string][]string{}
		run := tb.run(query.Query{Where: "odd = 1", Scan: true, Reverse: reverse})
		require.NoError(t, run.Each(t.Context(), func(r query.Record) bool {
			found[string(r.HashKey)] = append(found[string(r.HashKey)], string(r.SortKey))
			return true
		}))
		require.True(t, slices.ContainsFunc(tb.requests, func(q kv.Select) bool { return q.Slots.From > 0 }))
		require.Len(t, found, hashKeys)
		for hashKey, got := range found {
			require.Equal(t, want, got, "hash key %s", hashKey)
		}
		slices.Reverse(want)
	}
}
