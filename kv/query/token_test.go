package query_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/query"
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

func TestOwnCursorsNoticeASwapAtAnyLevel(t *testing.T) {
	tb := newTable(t, 2, "at")
	tb.fill(5, ticket)
	tb.description.Level, tb.OwnCursors = 9, true
	q := query.Query{Where: "at > 0", Limit: 2}
	q.Cursor = tb.page(q).cursor
	require.Equal(t, []string{"3", "4"}, tb.page(q).keys)
	tb.description.Number++
	require.ErrorIs(t, tb.refusal(q), query.ErrTableChanged)
}
