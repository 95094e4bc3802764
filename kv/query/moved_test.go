package query_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/replica/read"
	"github.com/arionkv/arion/test/skip"
)

const busyRecords = 120

// busyTable has a writer that moves a record from the end of the index to its start before each request.
type busyTable struct {
	*table
	writes [busyRecords]int
	moved  int
}

func newBusyTable(t *testing.T, index string, maxRead int) *busyTable {
	b := &busyTable{table: newTable(t, 2, index)}
	for i := range busyRecords {
		b.put(i, "open", i)
	}
	b.adjust = func(v *read.View) {
		v.MaxRead = maxRead
		b.moved++
		i := busyRecords - b.moved
		if i >= 0 && b.writes[i] == 0 {
			b.put(i, "open", -b.moved)
		}
	}
	return b
}

// put leaves the former entry in the index, where reads pass over it.
func (b *busyTable) put(i int, status string, score int) {
	b.fill(1, func(int) (string, string, string) {
		return strconv.Itoa(i), strconv.Itoa(i), fmt.Sprintf(`{"status":%q,"score":%d}`, status, score)
	})
}

func (b *busyTable) write(_ context.Context, txn *kv.Txn, _ *kv.WriteID) (query.Outcome, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	i, err := strconv.Atoi(string(txn.HashKey))
	b.writes[i]++
	if txn.Then[0].Kind == kv.KindRemove {
		b.put(i, "gone", 0)
	}
	return query.Changed, err
}

// change runs a change through all its pauses.
func (b *busyTable) change(c query.Change, q query.Query) (total query.Tally) {
	c.Write, q.Where = b.write, `status = "open"`
	for more := true; more; more = q.Cursor != "" {
		tally, err := c.Run(b.t.Context(), b.Table, q)
		require.NoError(b.t, err)
		total.Changed += tally.Changed
		total.MayHaveMissed = total.MayHaveMissed || tally.MayHaveMissed
		q.Cursor = tally.Cursor
	}
	require.Equal(b.t, 1, slices.Max(b.writes[:]))
	return total
}

func TestChangesReachRecordsThatWritersMove(t *testing.T) {
	skip.IfShort(t)
	const shortPages = 300
	update, err := expr.ParseUpdate("n += 1")
	require.NoError(t, err)
	for name, change := range map[string]query.Change{
		"delete": {}, "paused delete": {Timeout: time.Nanosecond},
		"update": {Update: update}, "paused update": {Update: update, Timeout: time.Nanosecond},
	} {
		t.Run(name, func(t *testing.T) {
			all := query.Tally{Changed: busyRecords}
			require.Equal(t, all, newBusyTable(t, "status score", 0).change(change, query.Query{}), "at one moment")
			require.Equal(t, all, newBusyTable(t, "status", shortPages).change(change, query.Query{}), "fixed positions")
			for _, limit := range []int{0, 2 * busyRecords} {
				scan := query.Query{Scan: true, Limit: limit}
				require.Equal(t, all, newBusyTable(t, "status score", shortPages).change(change, scan), "by a scan")
			}
			require.True(t, newBusyTable(t, "status score", shortPages).change(change, query.Query{}).MayHaveMissed)
		})
	}
}

func TestDeleteSparesTheRecordsBeforeItsCursor(t *testing.T) {
	b := newBusyTable(t, "status score", 0)
	b.adjust = nil
	cursor := b.page(query.Query{Where: `status = "open"`, Limit: 20}).cursor
	total := b.change(query.Change{Timeout: time.Nanosecond}, query.Query{Scan: true, Cursor: cursor})
	require.Equal(t, query.Tally{Changed: busyRecords - 20, MayHaveMissed: true}, total)
}

func TestStoppedUpdateGoesOnAtItsCheckpoint(t *testing.T) {
	update, err := expr.ParseUpdate("n += 1")
	require.NoError(t, err)
	for _, index := range []string{"status score", "other"} {
		for _, reverse := range []bool{false, true} {
			b := newBusyTable(t, index, 0)
			q := query.Query{Where: `status = "open"`, Scan: true, Reverse: reverse}
			stopped := query.Change{
				Update: update, Write: b.write, Batch: 7,
				Checkpoint: func(cursor string) { q.Cursor = cursor },
				Progress:   func(query.Tally) error { return context.Canceled },
			}
			_, err := stopped.Run(t.Context(), b.Table, q)
			require.ErrorIs(t, err, context.Canceled)
			require.Equal(t, query.Tally{Changed: busyRecords - 7}, b.change(query.Change{Update: update}, q))
		}
	}
}
