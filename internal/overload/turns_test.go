package overload

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestTablesGetEqualBytesAndKeepTheirOrder(t *testing.T) {
	type item struct{ table, number, bytes int }
	sizes := []int{100, 32 << 10, 1 << 20}
	var queue Turns[item]
	for table, size := range sizes {
		for number := range (16 << 20) / size {
			queue.Add(uint64(table), item{table, number, size}, size, time.Time{})
		}
	}
	var counts, bytes [3]int
	for random := rand.New(rand.NewPCG(1, 1)); !queue.Empty(); {
		queue.Take(1+random.IntN(1<<20), 2<<20, time.Time{}, func(i item) {
			if i.number != counts[i.table] {
				t.Fatalf("item %d of table %d comes in place %d", i.number, i.table, counts[i.table])
			}
			counts[i.table]++
			bytes[i.table] += i.bytes
		})
		require.InDelta(t, bytes[0], bytes[1], 2*Turn)
		require.InDelta(t, bytes[0], bytes[2], 1<<20+Turn)
	}
	require.Zero(t, queue.Cost())
	require.Empty(t, queue.tables.byID)
}

func TestTurnsRejectOnlyTheTableThatWaits(t *testing.T) {
	var queue Turns[int]
	now := time.Now()
	queue.Add(1, 0, Turn, now)
	now = now.Add(200 * time.Millisecond)
	queue.Add(2, 0, Turn, now)
	urgent := Ticket{Deadline: now.Add(250 * time.Millisecond)}
	require.False(t, queue.Admits(1, urgent, now))
	require.True(t, queue.Admits(1, Ticket{}, now))
	require.True(t, queue.Admits(2, urgent, now))
	require.True(t, queue.Admits(3, urgent, now))
}
