package read

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/kv/release"
)

// runOnOneServer is run at the latest release level, where a request can read several shards.
func (o *orderTable) runOnOneServer(q query.Query) *query.Run {
	table := query.Table{
		Name: "orders", Layout: &o.layout, Ask: o.ask, ServerOf: func(uint16) string { return "server" },
		Describe: func(context.Context) (query.Description, error) {
			return query.Description{Number: 7, Level: release.Latest}, nil
		},
	}
	r, err := query.NewWith(table, q, query.Options{})
	require.NoError(o.t, err)
	return r
}

func TestGroupsAndTopListsHaveOnlyTheCallersRecords(t *testing.T) {
	const n = 23 * 30
	o := newOrderTable(t, n)
	o.view.Shows = func(stored []byte, _ *kv.Record) bool { return bytes.Contains(stored, []byte("c1")) }
	o.told = func(a *kv.Selected) {
		require.True(t, len(a.Next) <= key.SlotLen || o.view.Shows(a.Next, nil), "%q", a.Next)
	}
	var own []int
	var counts, sums [3]int
	for i := range n {
		if strings.HasPrefix(fmt.Sprint(i%23), "1") {
			own = append(own, i)
			counts[i%3]++
			sums[i%3] += i
		}
	}
	slices.Reverse(own)
	for _, o.view.MaxRead = range []int{0, 1} { // the second ends pages among hidden records
		for _, way := range []query.Query{
			{Scan: true}, {Index: "status"}, {Index: "total"}, {Index: "both", Where: "status in (0, 1, 2)"},
		} {
			q := way
			q.GroupBy, q.Aggregates = []string{"status"}, []string{"count(*)", "sum(total)"}
			groups, err := o.runOnOneServer(q).Groups(t.Context())
			require.NoError(t, err)
			require.Len(t, groups, 3)
			for status, g := range groups {
				want := fmt.Sprintf("[%d] [%d %d]", status, counts[status], sums[status])
				require.Equal(t, want, fmt.Sprintf("%s %s", g.Keys, g.Values), "%+v", way)
			}

			q = way
			q.OrderBy, q.Limit = []string{"total desc"}, 50
			got, _ := o.pagesAndCursors(q)
			require.Equal(t, own, got, "%+v", way)
		}
	}
}

func (o *orderTable) pagesAndCursors(q query.Query) (found []int, cursors []string) {
	for {
		records, cursor, err := o.runOnOneServer(q).Page(o.t.Context())
		require.NoError(o.t, err)
		for _, r := range records {
			found = append(found, o.numberOf(r))
		}
		if cursor == "" {
			return found, cursors
		}
		q.Cursor = cursor
		cursors = append(cursors, cursor)
	}
}

func TestCursorOfALatePageShowsNoRecordThatTheFilterExcludes(t *testing.T) {
	o := newOrderTable(t, 600)
	o.view.MaxRead = 1
	for _, q := range []query.Query{{Index: "status"}, {Index: "status", Reverse: true}, {Scan: true}} {
		q.Where, q.Patience = "total = 301", 1
		got, cursors := o.pagesAndCursors(q)
		require.Equal(t, []int{301}, got)
		require.Greater(t, len(cursors), 1)
		for _, cursor := range cursors {
			plain, err := base64.RawURLEncoding.DecodeString(cursor)
			require.NoError(t, err)
			require.NotContains(t, strings.ReplaceAll(string(plain), "order/00301", ""), "order/")
		}
	}
}
