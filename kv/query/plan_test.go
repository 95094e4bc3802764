package query_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/query"
)

// emptyShard has built all indexes.
type emptyShard struct{}

func (emptyShard) Ready(uint64) bool { return true }

func (emptyShard) Probe(uint64, []expr.Span, int) int { return 0 }

func (emptyShard) Has([]byte) bool { return false }

func (emptyShard) TimeForms(*fieldindex.Index) *expr.TimeForms { return nil }

// longestList returns the texts "0", "1" and so on, as many as a filter can have.
func longestList() (values []string) {
	for i := range expr.MaxValues {
		values = append(values, fmt.Sprint(i))
	}
	return values
}

func TestLongKeysAreNotCopiedForEachValueOfAList(t *testing.T) {
	long := strings.Repeat("k", key.MaxHashKeyLen)
	records := [][2]string{{long, "a"}, {"1", "b"}, {"1", "z"}}
	tb := newTable(t, 1, "x")
	tb.fill(len(records), func(i int) (hashKey, sortKey, value string) {
		return records[i][0], records[i][1], `{"x":"7"}`
	})
	for want, q := range map[string]query.Query{
		"a": {Where: "x in ?", HashKey: []byte(long), Index: "x"},
		"b": {Where: "$hash_key in ?", SortKeyBelow: []byte(long)},
		"z": {Where: "$hash_key in ?", SortKeyFrom: []byte(long)},
	} {
		t.Run(want, func(t *testing.T) {
			q.Args = []any{longestList()}
			require.Equal(t, 1, tb.count(q))
			require.Equal(t, []string{want}, tb.page(q).keys)
			size := 0
			for _, stream := range query.PlanFor(&tb.requests[0], key.AllSlots, tb.declared, emptyShard{}).Streams {
				for _, s := range stream.Spans {
					size += len(s.From) + len(s.To)
				}
			}
			require.Less(t, size, 1<<20)
		})
	}
}

func TestLongCursorIsNotCopiedForEachRangeOrShard(t *testing.T) {
	const records = 6
	tb := newTable(t, 2, "x n")
	tb.ServerOf = func(uint16) string { return "the only one" }
	tb.fill(records, func(i int) (hashKey, sortKey, value string) {
		return fmt.Sprint("h", i), strings.Repeat("k", 100<<10), fmt.Sprintf(`{"x":"%d","n":%d}`, i%2, i)
	})
	q := query.Query{Where: "x in ?", Args: []any{[]string{"0", "1"}}, OrderBy: []string{"n"}, Limit: 1}
	require.Len(t, tb.pages(q, nil).keys, records)

	t.Run("shards", func(t *testing.T) {
		request := tb.requests[0]
		request.Slots, request.Also = key.PartitionSlots(0, 2), []key.Slots{key.PartitionSlots(1, 2)}
		answer, err := tb.ask(t.Context(), &request)
		require.NoError(t, err)
		require.Empty(t, answer.Also)
	})
	t.Run("ranges", func(t *testing.T) {
		q.Args = []any{longestList()}
		q.Cursor = tb.page(q).cursor
		require.ErrorContains(t, tb.refusal(q), "list fewer values")
	})
}
