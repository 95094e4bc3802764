package query_test

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/replica/read"
	"github.com/arionkv/arion/test/skip"
)

func TestProgressOpensOnlyWithItsKey(t *testing.T) {
	tb := newTable(t, 4, "email")
	tb.fill(3000, ticket)
	q := query.Query{Index: "email", Where: `at in (1000, 999)`, Limit: 1}
	page := func(cached, current string) result {
		tb.SealKey = func(_ context.Context, fresh bool) []byte {
			if fresh {
				return []byte(current)
			}
			return []byte(cached)
		}
		return tb.page(q)
	}
	q.Cursor = page("a", "a").cursor
	same, other := page("a", "a"), page("b", "b")
	require.Equal(t, []string{"999"}, same.keys)
	require.Equal(t, same.keys, other.keys)
	require.Greater(t, other.examined, 2*same.examined)
	require.Equal(t, same.examined, page("b", "a").examined)
}

func TestPagesEndAlthoughTheirKeysDiffer(t *testing.T) {
	skip.IfShort(t)
	tb := newTable(t, 2, "email")
	tb.fill(3000, ticket)
	tb.adjust = func(v *read.View) { v.MaxRead = 500 }
	// list seals each page with the next of some keys, and returns the number of pages.
	list := func(q query.Query, keys string) (pages int) {
		tb.SealKey = func(context.Context, bool) []byte { return []byte{keys[pages%len(keys)]} }
		all := tb.pages(q, func(result) {
			pages++
			require.Less(t, pages, 1000, "the keys %.9s make no progress", keys)
		})
		require.ElementsMatch(t, []string{"2000", "999"}, all.keys)
		return pages
	}
	for _, q := range []query.Query{{Index: "email"}, {Index: "email", Reverse: true}, {Scan: true}} {
		q.Where, q.Patience = "at in (2000, 999)", 1
		list(q, "ab")
		list(q, "aabb")
		election := "ab" + strings.Repeat("c", 1000)
		require.GreaterOrEqual(t, list(q, election), list(q, "a"), "pages stay short after one election")
	}
}

func TestCursorsNoticeASwap(t *testing.T) {
	tb := newTable(t, 2, "at")
	tb.fill(5, ticket)
	q := query.Query{Where: "at > 0", Limit: 2}
	q.Cursor = tb.page(q).cursor
	require.Equal(t, []string{"3", "4"}, tb.page(q).keys)
	tb.description.Number++
	require.ErrorIs(t, tb.refusal(q), query.ErrTableChanged)
}
