package duplicate

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

var lowerHalf, upperHalf = key.PartitionSlots(0, 2), key.PartitionSlots(1, 2)

// Whatever fails or changes in whatever order, the other side has everything in the end.
func TestRandomFaultsLoseNothing(t *testing.T) {
	for seed := range uint64(30) {
		inWorld(t, toArion, func(t *testing.T, w *world) {
			rng := rand.New(rand.NewPCG(seed, 0))
			events := []func(){
				func() { w.fail = cut },
				func() { w.fail = nil },
				func() { w.refusesNotes = !w.refusesNotes },
				func() { w.target.To.Paused = !w.target.To.Paused },
				func() { w.runner.Tick(nil) },
				func() { w.shards = min(2*w.shards, 8) },
				func() { w.forgotten = uint64(len(w.batches)) },
				func() { w.history++; clear(w.there) },
			}
			for n := range 25 {
				w.put(n, fmt.Sprint(n)) // once, so that no later write mends a loss
				events[rng.IntN(len(events))]()
				w.run(time.Duration(rng.IntN(7000)) * time.Millisecond)
			}
			w.fail, w.refusesNotes, w.target.To.Paused = nil, false, false
			require.Empty(t, w.run(2*probeEvery).Error, seed)
			require.Equal(t, w.records, w.there, seed)
		})
	}
}

// Where a split is tried again, the child inherits a cursor that the parent has moved on for its own half.
func TestChildOfASplitSendsItsHalf(t *testing.T) {
	for attempt := 1; attempt <= 2; attempt++ {
		inWorld(t, toArion, func(t *testing.T, w *world) {
			w.run(time.Minute)
			w.fill("written before the split")
			inherited := w.cursor
			w.slots = lowerHalf
			w.run(time.Minute)
			require.Less(t, len(w.there), len(w.records))
			w.runner.Tick(nil)
			if w.slots = upperHalf; attempt == 1 {
				w.cursor = inherited
			}
			w.run(time.Minute)
			require.Equal(t, w.records, w.there)
			require.Equal(t, attempt, w.copies)
		})
	}
}

func TestNewAddressesAreUsed(t *testing.T) {
	inWorld(t, toArion, func(t *testing.T, w *world) {
		w.run(time.Minute)
		w.target.To.Metas = []string{"moved:1"}
		require.Equal(t, "moved:1", w.run(time.Minute).To)
		require.Equal(t, 1, w.copies)
	})
}

// What a part of a copy covers and lacks is deleted there, so parts must neither overlap nor leave a gap.
func TestPartsOfACopyCoverAllKeysOnce(t *testing.T) {
	inWorld(t, toArion, func(t *testing.T, w *world) {
		w.shards = 4
		w.fill("value")
		w.run(time.Second)
		next := map[string][]byte{}
		for _, d := range w.received {
			next[string(d.Copied.From)] = d.Copied.To
			require.NoError(t, d.Each(func(_ uint64, c *feed.Change) error {
				require.True(t, string(d.Copied.From) <= string(c.Key) && string(c.Key) < string(d.Copied.To))
				return nil
			}))
		}
		at, end := key.AllSlots.Bounds()
		for range w.received {
			at = next[string(at)]
		}
		require.Equal(t, end, at)
	})
}

func TestWipeReachesOnlyTheSlotsOfItsShard(t *testing.T) {
	inWorld(t, toArion, func(t *testing.T, w *world) {
		w.shards = 4
		w.run(time.Second)
		rule := kv.WipeRule{What: kv.WipeAll}
		w.note(func(f *feed.Writer) { f.Wipe(rule.AppendTo(nil), key.AllSlots) })
		w.slots, w.changes = key.Slots{To: 20_000}, nil
		w.run(time.Second)
		require.Len(t, w.changes, 2)
		require.ElementsMatch(t, []key.Slots{{To: 16384}, {From: 16384, To: 20_000}}, []key.Slots{w.changes[0].Slots, w.changes[1].Slots})
	})
}

// Writes of one entry have one time and version: the other side would keep the first.
func TestOnlyTheLastWriteOfAnEntryIsSent(t *testing.T) {
	for _, to := range []setting.Duplication{toArion, toPegasus} {
		inWorld(t, to, func(t *testing.T, w *world) {
			w.run(time.Second)
			w.note(func(f *feed.Writer) {
				f.Put(stored(0), []byte("first"), 0, false)
				f.Remove(stored(0))
			})
			w.run(time.Second)
			require.Len(t, w.changes, 1)
			require.Equal(t, feed.Remove, w.changes[0].Kind)
		})
	}
}

func TestLargeEntryIsSentInPieces(t *testing.T) {
	inWorld(t, toArion, func(t *testing.T, w *world) {
		w.shards = 1
		w.run(time.Second)
		w.requests = 0
		w.note(func(f *feed.Writer) {
			for n := range 3 {
				f.Put(stored(n), make([]byte, requestBytes/2), 0, false)
			}
		})
		w.run(time.Second)
		require.Equal(t, []int{2, 3}, []int{w.requests, len(w.changes)})
	})
}

func TestTombstoneOfBinsIsCopiedAsARemove(t *testing.T) {
	inWorld(t, toArion, func(t *testing.T, w *world) {
		w.target.Model = setting.ModelBins
		w.records[strings.Repeat("d", key.SlotLen+kv.DigestLen)] = ""
		w.run(time.Second)
		require.Equal(t, feed.Remove, w.changes[0].Kind)
	})
}

// The other side deletes by what Known tells it.
func TestNothingIsKnownOfAnUnfinishedCopy(t *testing.T) {
	inWorld(t, toArion, func(t *testing.T, w *world) {
		w.fill("value")
		w.fail = func(uint16) error {
			if len(w.there) >= 5 {
				return errCut
			}
			return nil
		}
		w.run(time.Minute)
		require.Zero(t, w.runner.Known(w, w.number))
		w.fail = nil
		w.run(time.Minute)
		require.NotZero(t, w.runner.Known(w, w.number))
		require.Zero(t, w.runner.Known(w, w.number+1), "another table")
	})
}

func TestFormerLeaderIsNeverDrained(t *testing.T) {
	inWorld(t, toArion, func(t *testing.T, w *world) {
		w.run(time.Second)
		w.deposed, w.target.Ends = true, true
		status := w.run(time.Minute)
		require.False(t, status.Drained)
		require.InDelta(t, 60_000, status.BehindMS, 1000)
	})
}

func TestUnreadableCursorBeginsAnew(t *testing.T) {
	inWorld(t, toArion, func(t *testing.T, w *world) {
		w.fill("value")
		w.cursor = []byte(`{"Table":2,"At":"?"}`)
		w.run(time.Second)
		require.Equal(t, w.records, w.there)
	})
}

func TestPegasusIsSentOwnRecordsAndExpiriesAsRemoves(t *testing.T) {
	inWorld(t, toPegasus, func(t *testing.T, w *world) {
		time.Sleep(20 * 365 * 24 * time.Hour) // synctest begins before the epoch of expiries
		w.slots = lowerHalf
		w.run(time.Second)
		w.fill("value")
		w.run(time.Second)
		maps.DeleteFunc(w.records, func(k, _ string) bool { return upperHalf.Owns([]byte(k)) })
		require.Equal(t, w.records, w.there)
		w.note(func(f *feed.Writer) { f.Put(w.changes[0].Key, []byte("expired"), 1, true) })
		w.run(time.Second)
		require.Equal(t, feed.Remove, w.changes[len(w.records)].Kind)
	})
}
