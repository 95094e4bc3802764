package gate

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/table"
)

func queuedGet(tableID int32, begin time.Time) *Pass {
	p := &Pass{table: new(table.Table), begin: begin}
	p.table.ID, p.Deadline = tableID, begin.Add(250*time.Millisecond)
	return p
}

func TestLightTableIsNotHeldUpByAnotherTablesColdGets(t *testing.T) {
	var q getQueue
	begin := time.Now()
	heavy, light := queuedGet(1, begin), queuedGet(2, begin.Add(time.Second))
	for q.pushLocked(heavy) {
	}
	require.Equal(t, maxQueuedForDisk/2, q.lenLocked())
	require.False(t, q.admits(queuedGet(1, light.begin)))
	require.True(t, q.admits(light))
	require.True(t, q.pushLocked(light))

	var batch [fetchBatch]*Pass
	require.Equal(t, fetchBatch, q.take(batch[:]))
	require.Same(t, light, batch[1])
}
