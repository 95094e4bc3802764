package diskread

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/engine"
)

// timedFetch arrives after so many looks, each of which takes a tenth of pollFor.
type timedFetch struct {
	engine.Fetch
	after, looks int
}

func (f *timedFetch) Arrived() bool {
	time.Sleep(pollFor / 10)
	f.looks++
	return f.looks >= f.after
}

func TestOnlyAFastDiskOfAnIdleServerIsPolled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q fetchQueue
		// polls returns how many of 100 gets have polled, and how many of these with success.
		polls := func(after int) [2]int {
			var n [2]int
			for range 100 {
				f, begin := &timedFetch{after: after}, time.Now()
				if q.poll(f, begin) {
					n[1]++
				}
				n[0] += min(f.looks, 1)
				require.LessOrEqual(t, time.Since(begin), pollFor)
			}
			return n
		}
		require.Equal(t, [2]int{100, 100}, polls(3))
		require.Equal(t, [2]int{6, 0}, polls(20), "gets 1, 3, 7, 15, 31 and 63")
		require.Equal(t, [2]int{74, 74}, polls(3), "from get 127 on")
		q.workers = 1
		require.Equal(t, [2]int{}, polls(3))
	})
}
