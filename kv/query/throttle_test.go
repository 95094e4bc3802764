package query_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/query"
)

func TestScansTakeTurnsOnlyWhileThrottled(t *testing.T) {
	const shards, rounds = 4, 10
	tb := newTable(t, shards, "at")
	tb.fill(40, ticket)
	var throttled bool
	var counted [shards]int
	tb.Ask = func(ctx context.Context, q *kv.Select) (query.Answer, error) {
		a, err := tb.ask(ctx, q)
		if throttled && q.Turn == kv.TurnFirst {
			counted[q.Slots.From*shards/key.SlotCount]++
			query.MarkThrottled(&a.Selected)
		}
		return a, err
	}
	for _, q := range []query.Query{{}, {Reverse: true}, {Where: "at > 7"}, {Where: "at > 7", Reverse: true}} {
		q.Scan, q.Limit = true, 20
		tb.page(q) // learns the layout
		want := tb.page(q)
		requests := len(tb.requests)

		throttled, counted = true, [shards]int{}
		for range shards * rounds {
			require.Equal(t, want, tb.page(q))
		}
		for _, n := range counted {
			require.InDelta(t, rounds, n, 2, "%+v", q)
		}

		throttled = false
		tb.page(q) // learns that the throttle is gone
		for range shards {
			tb.page(q)
			require.Len(t, tb.requests, requests)
		}
	}
}

func TestThrottledScansDoNotTakeTheTurnsOfOtherQueries(t *testing.T) {
	const shards = 4
	tb := newTable(t, shards, "at")
	tb.fill(40, ticket)
	scan := query.Query{Scan: true, Limit: 40}
	tb.page(scan) // learns the layout
	counted := map[uint32]bool{}
	tb.Ask = func(ctx context.Context, q *kv.Select) (query.Answer, error) {
		a, err := tb.ask(ctx, q)
		if q.Turn == kv.TurnFirst {
			query.MarkThrottled(&a.Selected)
			if !q.MayScan {
				counted[q.Slots.From*shards/key.SlotCount] = true
			}
		}
		return a, err
	}
	for range shards {
		tb.page(query.Query{Where: "at > 7", Limit: 20})
		tb.page(scan)
	}
	require.Len(t, counted, shards)
}
