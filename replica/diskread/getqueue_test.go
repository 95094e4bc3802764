package diskread

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/overload"
)

// waiter is an Owner that is only asked for its terms.
type waiter struct {
	Owner
	table int32
	begin time.Time
}

func (w waiter) Terms() (int32, overload.Ticket, time.Time) {
	return w.table, overload.Ticket{Deadline: w.begin.Add(250 * time.Millisecond)}, w.begin
}

func queuedGet(tableID int32, begin time.Time) *Read {
	return &Read{owner: waiter{table: tableID, begin: begin}}
}

func TestLightTableIsNotHeldUpByAnotherTablesColdGets(t *testing.T) {
	var q getQueue
	begin := time.Now()
	heavy, light := queuedGet(1, begin), queuedGet(2, begin.Add(time.Second))
	for q.pushLocked(heavy) {
	}
	require.Equal(t, maxQueuedForDisk/2, q.lenLocked())
	require.False(t, q.admits(queuedGet(1, begin.Add(time.Second))))
	require.True(t, q.admits(light))
	require.True(t, q.pushLocked(light))

	var batch [fetchBatch]*Read
	require.Equal(t, fetchBatch, q.take(batch[:]))
	require.Same(t, light, batch[1])
}
