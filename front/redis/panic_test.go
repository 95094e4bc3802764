package redis

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestPanicOfAWorkerReachesItsConnection(t *testing.T) {
	var in interpreters
	in.init()
	defer in.workers().Close()
	deadline := time.Now().Add(time.Hour)
	for range interpretersPerTable() + 1 {
		require.Panics(t, func() { in.run(1, deadline, func() { panic("bug") }) })
	}
	require.True(t, in.run(1, deadline, func() {}))
	require.Panics(t, func() {
		concurrently(2, func(i int) {
			if i == 0 {
				panic("bug")
			}
		})
	})
}

func TestPanicLeavesNobodyWaitingInItsQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var qs queues[int]
		names := []queueName{{key: "k"}}
		alone := func(*queue[int]) int { return 1 }
		second := make(chan error)
		require.Panics(t, func() {
			_ = qs.serve(1, names, func(*queue[int]) int {
				go func() { second <- qs.serve(2, names, alone) }()
				synctest.Wait()
				panic("bug")
			})
		})
		require.True(t, isUnknown(<-second))
		require.NoError(t, qs.serve(3, names, alone))
	})
}
