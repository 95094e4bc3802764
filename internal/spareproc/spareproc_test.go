package spareproc

import (
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// simulate runs a test in virtual time, in which only a timeout ends the sleeper's sleep.
func simulate(t *testing.T, test func(t *testing.T, s *spare)) {
	synctest.Test(t, func(t *testing.T) {
		born := time.Now()
		test(t, &spare{
			now:   func() time.Duration { return time.Since(born) },
			sleep: func(_ *atomic.Int32, d time.Duration) bool { time.Sleep(d); return true },
		})
		time.Sleep(3 * nap)
	})
}

// serve handles requests at an interval, and returns the share of them during which the sleeper was present.
func serve(s *spare, interval, length time.Duration) float64 {
	requests, occupied := int(length/interval), 0
	for range requests {
		time.Sleep(interval)
		s.served()
		if s.occupied.Load() {
			occupied++
		}
	}
	return float64(occupied) / float64(requests)
}

func TestSleeperStaysOnlyWhileRequestsAreFrequent(t *testing.T) {
	simulate(t, func(t *testing.T, s *spare) {
		require.Zero(t, serve(s, 2*perRequest, time.Second))
		require.Greater(t, serve(s, perRequest/2, time.Second), 0.99)
		time.Sleep(2 * nap)
		synctest.Wait()
		require.False(t, s.occupied.Load())
	})
}

func TestSleeperIsAbsentDuringASync(t *testing.T) {
	simulate(t, func(t *testing.T, s *spare) {
		serve(s, perRequest/2, time.Second)
		require.Equal(t, io.EOF, s.sync(func() error {
			serve(s, perRequest/2, 2*nap)
			require.Zero(t, serve(s, perRequest/2, time.Second))
			return io.EOF
		}))
		require.True(t, s.occupied.Load())
	})
}

func TestSleeperPausesWhileLongTasksStallRequests(t *testing.T) {
	simulate(t, func(t *testing.T, s *spare) {
		var occupied float64
		for range 1000 {
			occupied += serve(s, perRequest/2, 2*nap) / 1000
			time.Sleep(5 * nap)
		}
		require.Less(t, occupied, 0.05)
		serve(s, perRequest/2, maxPause)
		require.Greater(t, serve(s, perRequest/2, time.Second), 0.99)
	})
}
