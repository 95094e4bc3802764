package client

import (
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

type runFunc func()

func (f runFunc) run() { f() }

func TestBlockedCallbackHoldsUpOneWorkerOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newExecutor(4)
		defer e.close()
		e.offer(runFunc(func() {}))
		synctest.Wait() // one worker is idle
		var running atomic.Int32
		for range 6 {
			e.offer(runFunc(func() {
				running.Add(1)
				<-t.Context().Done()
			}))
		}
		synctest.Wait()
		require.EqualValues(t, 4, running.Load())
		require.EqualValues(t, 2, e.waiting())
	})
}

func TestExecutorLosesNothingAtClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, hold := newExecutor(1), make(chan struct{})
		e.offer(runFunc(func() { <-hold }))
		var ran []int
		for i := range 3000 { // enough for the queue to be compacted
			e.offer(runFunc(func() { ran = append(ran, i) }))
		}
		e.close()
		close(hold)
		synctest.Wait()
		late := &Deferred[int]{chain: chain{exec: e}}
		late.AddCallback(func(v int) (int, error) {
			ran = append(ran, v)
			return v, nil
		}).fire(3000, nil)
		require.Len(t, ran, 3001)
		require.IsIncreasing(t, ran)
	})
}
