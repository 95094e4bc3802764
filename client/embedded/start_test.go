//go:build unix

package embedded

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/fakekv"
)

// To a machine whose clock is slow, even old changes seem to be newer than the call of Open. Open
// must still wait for everything that was written before it.
func TestOpenCatchesUpThoughTheLocalClockIsSlow(t *testing.T) {
	for name, shared := range map[string]bool{"as the writer": false, "behind another writer": true} {
		t.Run(name, func(t *testing.T) {
			withSource(t, func(t *testing.T, s *source) {
				s.SetClockAhead(time.Hour)
				first := s.open(Options{})
				if !shared {
					require.NoError(t, first.Close())
				}
				for i := range 20 { // a backlog of as many pages
					s.Put("h", "a", fmt.Sprint(i))
				}

				r := s.open(Options{Shared: shared, NeverStale: true})
				require.Equal(t, "a=19", contents(r))
			})
		})
	}
}

// Each mark takes room in the log. There is one a second, and not one for each page, whatever the
// servers' clock says.
func TestSlowLocalClockDoesNotFillTheLogWithMarks(t *testing.T) {
	withSource(t, func(t *testing.T, s *source) {
		s.SetClockAhead(time.Hour)
		r := s.open(Options{})
		marked := r.UpTo()

		time.Sleep(markEvery / 2)
		require.Equal(t, marked, r.UpTo())
		time.Sleep(markEvery)
		require.True(t, r.UpTo().After(marked))
	})
}

// Some errors end following so that Open can fail at once. When Open has already returned an old
// copy, nobody would learn of that, and the copy would stay old for ever.
func TestStaleCopyKeepsFollowingAfterAnyError(t *testing.T) {
	withSource(t, func(t *testing.T, s *source) {
		require.NoError(t, s.open(Options{}).Close())
		s.Put("h", "a", "2")
		feed := fakekv.Match{RPC: frame.RPCArionChanges}
		busy := s.cluster.Script(feed, 0, fakekv.Action{Error: "ERR_BUSY"})
		var reported atomic.Int32
		r := s.open(Options{StartTimeout: 5 * time.Second, OnError: func(error) { reported.Add(1) }})
		require.Equal(t, "a=1", contents(r))

		s.cluster.Script(feed, 1, fakekv.Action{Error: "ERR_INVALID_PARAMETERS"})
		busy.Remove()
		time.Sleep(2 * retryPause)

		require.Equal(t, "a=2", contents(r))
		require.EqualValues(t, 1, reported.Load())
	})
}

// A large table takes minutes to copy, and whoever starts the program must see that it is not stuck.
func TestProgressIsReportedWhileOpenWaits(t *testing.T) {
	withSource(t, func(t *testing.T, s *source) {
		s.enlarge()
		stall := func() {
			rule := s.cluster.Script(fakekv.Match{RPC: frame.RPCArionChanges}, 0, fakekv.Action{Error: "ERR_BUSY"})
			time.Sleep(2 * progressEvery)
			rule.Remove()
		}
		time.AfterFunc(105*time.Millisecond, stall)

		var reports []uint64
		s.open(Options{OnProgress: func(received uint64) { reports = append(reports, received) }})
		require.Len(t, reports, 2)
		require.InDelta(t, 10, reports[0], 1, "one record each 10 ms until the stall")

		s.cluster.Node(0).Stop() // an idle feed would only cost time
		time.Sleep(progressEvery)
		require.Len(t, reports, 2, "none after Open has returned")
	})
}

// The other direction of skew cannot make a copy look newer than it is, and only delays the start.
func TestFastLocalClockDelaysOpenByTheSkew(t *testing.T) {
	withSource(t, func(t *testing.T, s *source) {
		s.SetClockAhead(-time.Second)
		start := time.Now()
		r := s.open(Options{NeverStale: true})
		require.InDelta(t, 1, time.Since(start).Seconds(), 0.05)
		require.Equal(t, "a=1", contents(r))
	})
}

// Asking for the shards' clocks needs all of them. Following does not, so the copy that is served
// after the timeout is stale only in the shard that is down.
func TestShardThatIsDownDoesNotHoldBackTheOthersAtTheStart(t *testing.T) {
	withSource(t, func(t *testing.T, s *source) {
		s.Split(0x8000)
		require.NoError(t, s.open(Options{}).Close())
		s.Put("h", "a", "2")
		other := 1 - key.PartitionIndex(key.Hash([]byte("h"), nil), 2)
		s.cluster.SetLeader("temp", int(other), -1)

		r := s.open(Options{StartTimeout: time.Second})
		require.Equal(t, "a=2", contents(r))
		require.GreaterOrEqual(t, r.Behind(), time.Second, "the age is that of the oldest shard")
	})
}
