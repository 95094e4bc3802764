package query_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/replica/read"
)

const searchedRecords = 6000

// newSearchedTable returns a table in which 12 records have n = 0.
func newSearchedTable(t *testing.T, shards int, hashKeyOf func(i int) int) *table {
	tb := newTable(t, shards)
	tb.fill(searchedRecords, func(i int) (hashKey, sortKey, value string) {
		return fmt.Sprint(hashKeyOf(i)), fmt.Sprint(i), fmt.Sprintf(`{"n":%d}`, i%500)
	})
	return tb
}

func shortenPages(v *read.View) { v.MaxRead = 4 << 10 }

// isAhead knows a request for a later piece of a scan by its strict limit.
func isAhead(q kv.Select) bool { return q.Strict && q.Settled }

func TestReadingAheadChangesNoPage(t *testing.T) {
	for name, hashKeyOf := range map[string]func(int) int{
		"small hash keys":      func(i int) int { return i },
		"some large hash keys": func(i int) int { return max(i-1500, i/300) },
	} {
		for _, shards := range []int{1, 4} {
			tb := newSearchedTable(t, shards, hashKeyOf)
			for _, q := range []query.Query{{}, {Limit: 1}, {Limit: 6}, {Reverse: true}, {Reverse: true, Limit: 4}} {
				q.Where, q.Scan = "n = 0", true
				var want, got []result
				tb.adjust = nil
				tb.pages(q, func(p result) { want = append(want, p) })
				readAhead := false
				tb.adjust = shortenPages
				tb.pages(q, func(p result) {
					got = append(got, p)
					readAhead = readAhead || slices.ContainsFunc(tb.requests, isAhead)
				})
				require.Equal(t, want, got, "%s, %d shards, %+v", name, shards, q)
				require.True(t, readAhead, "%s, %d shards, %+v", name, shards, q)
			}
		}
	}
}

func TestReadingAheadOutlastsSplits(t *testing.T) {
	tb := newSearchedTable(t, 1, func(i int) int { return i })
	for _, reverse := range []bool{false, true} {
		q := query.Query{Where: "n = 0", Scan: true, Reverse: reverse}
		tb.adjust = nil
		want := tb.page(q)
		for splitAfter := 4; splitAfter < 40; splitAfter += 3 {
			tb.undoSplits()
			tb.adjust = func(v *read.View) {
				shortenPages(v)
				if len(tb.requests) == splitAfter {
					tb.splitAt(15_000)
					tb.splitAt(50_000)
				}
			}
			require.Equal(t, want, tb.page(q), "reverse %v, split after %d requests", reverse, splitAfter)
		}
	}
}

func TestFailuresAheadFailNoQueryAndStayFew(t *testing.T) {
	tb := newSearchedTable(t, 1, func(i int) int { return i })
	q := query.Query{Where: "n = 0", Scan: true}
	want := tb.page(q)
	tb.adjust = shortenPages
	tb.Ask = func(ctx context.Context, q *kv.Select) (query.Answer, error) {
		a, err := tb.ask(ctx, q)
		if isAhead(*q) {
			return query.Answer{}, errors.New("busy")
		}
		return a, err
	}
	require.Equal(t, want, tb.page(q))
	all := len(tb.requests)
	failed := all - len(slices.DeleteFunc(tb.requests, isAhead))
	require.Positive(t, failed)
	require.Less(t, failed, all/5)
}
