package duplicate

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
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
		w.afterFirstCopy()
		w.run(time.Second)
		next := map[string][]byte{}
		for _, d := range w.copiedParts() {
			next[string(d.Copied.From)] = d.Copied.To
			require.NoError(t, d.Each(func(_ uint64, c *feed.Change) error {
				require.True(t, string(d.Copied.From) <= string(c.Key) && string(c.Key) < string(d.Copied.To))
				return nil
			}))
		}
		at, end := key.AllSlots.Bounds()
		for range w.copiedParts() {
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

// The receiver deletes a record that a part lacks only if the sender had heard of it when the copy
// began. A later version would make it delete its own recent writes.
func TestCopyTellsWhatWasKnownWhenItBegan(t *testing.T) {
	inWorld(t, toArion, func(t *testing.T, w *world) {
		known, began := uint64(100), nowMS()
		w.tap().answer = func(_ *kv.Duplicate, d *toolapi.Duplicated) { d.Known = known + uint64(d.Slots.From) }
		w.fill("value")
		w.run(0)
		for _, d := range w.copiedParts() {
			require.Zero(t, d.Copied.Known, "the first copy deletes none of the receiver's own records")
		}
		w.runner.Tick(nil)
		w.cursor, w.received = (&cursor{Anew: true, Former: w.number}).encode(), nil
		clear(w.there)
		w.cutAfter(3)
		w.run(time.Second)

		w.runner.Tick(nil)
		known, w.fail = 200, nil
		w.run(time.Second)

		require.Equal(t, w.records, w.there)
		for _, d := range w.copiedParts() {
			require.Equal(t, 100+uint64(d.Slots.From), d.Copied.Known)
			require.Equal(t, began, d.Copied.BeganMS)
			require.Equal(t, w.target.Number, d.Table)
		}
	})
}

// The receiver may hold far more in the range of a part than one entry can delete.
func TestPartIsRepeatedUntilTheReceiverIsThrough(t *testing.T) {
	inWorld(t, toArion, func(t *testing.T, w *world) {
		first, _ := key.AllSlots.Bounds()
		next := map[string][]byte{string(first): []byte("aaaa"), "aaaa": []byte("bbbb")}
		w.shards = 1
		w.afterFirstCopy()
		w.tap().answer = func(part *kv.Duplicate, d *toolapi.Duplicated) {
			if part != nil {
				d.Next = next[string(part.Copied.From)]
			}
		}
		w.run(0)

		var from []string
		for _, d := range w.copiedParts() {
			from = append(from, string(d.Copied.From))
		}
		require.Equal(t, []string{string(first), "aaaa", "bbbb"}, from)
	})
}

// Changes that came from the destination are not sent back. A copy must have them all the same,
// because what it lacks is deleted there.
func TestCopyIncludesWhatCameFromTheDestination(t *testing.T) {
	for _, copied := range []bool{false, true} {
		s := &sending{cursor: cursor{Table: 2}, places: []toolapi.Duplicated{{Slots: key.AllSlots}}}
		s.cursor.Returns, s.stored.Returns = true, true
		requests := s.requests(nil)
		change := &feed.Change{Kind: feed.Put, Key: stored(0), Origin: feed.Origin{Table: 2}}

		require.NoError(t, s.route(t.Context(), requests, key.AllSlots, 1, change, copied))
		require.Equal(t, copied, len(requests[0].Page) > 0)
	}
}

// A sender that never catches up never probes, so each answer has to be checked.
func TestBusySenderNoticesARecoveredDestination(t *testing.T) {
	inWorld(t, toArion, func(t *testing.T, w *world) {
		w.fill("old")
		w.run(0)

		w.history++
		clear(w.there)
		w.put(0, "new")
		w.run(look)
		require.Equal(t, w.records, w.there)
	})
}

// After a recovery the destination may hold the only copy of some acknowledged writes. Their absence
// here must not count as a delete, also in a later copy.
func TestCopyOfARecoveredShardImpliesNoDeletes(t *testing.T) {
	inWorld(t, toArion, func(t *testing.T, w *world) {
		impliesDeletes := func() bool {
			defer func() { w.received = nil }()
			return slices.ContainsFunc(w.received, func(d kv.Duplicate) bool { return len(d.Copied.To) > 0 })
		}
		w.fill("old")
		w.run(0)
		require.False(t, impliesDeletes(), "the first copy")

		w.recovered++
		w.fill("new")
		w.run(look)
		require.Equal(t, w.records, w.there)
		require.False(t, impliesDeletes())

		w.put(0, "missed")
		w.forgotten = uint64(len(w.batches))
		w.run(look)
		require.Equal(t, w.records, w.there)
		require.False(t, impliesDeletes())

		w.history++ // the destination may have lost deletes, which only such a copy could repeat
		require.Contains(t, w.run(time.Minute).Error, errBrokenHistory)
		require.False(t, impliesDeletes())
	})
}

// Polling alone would add up to half a second to the lag of every write.
func TestAppliedEntryWakesTheSender(t *testing.T) {
	inWorld(t, toArion, func(t *testing.T, w *world) {
		p := w.tap()
		w.run(0)
		calls := p.count()

		w.put(0, "value")
		p.applied <- struct{}{}
		w.run(0)
		require.Equal(t, w.records, w.there)
		require.Equal(t, 1, calls["send"], "the shards there are known, and only one is concerned")
	})
}

func TestIdleSenderOnlyProbesAndReports(t *testing.T) {
	inWorld(t, toArion, func(t *testing.T, w *world) {
		p := w.tap()
		w.run(0)
		calls := p.count()

		w.run(3 * probeEvery)
		require.Equal(t, (3+int(3*probeEvery/settleEvery))*int(w.shards), calls["send"])
		require.Zero(t, calls["push"])
	})
}

// Operators move their clients to the other cluster once a duplication is drained. Each case spoils
// one step of the proof, sooner than an ordinary probe would be due.
func TestDrainingNeedsEachOfItsSteps(t *testing.T) {
	for _, call := range []string{"push", "barrier", "changes", "send"} {
		inWorld(t, toArion, func(t *testing.T, w *world) {
			p := w.tap()
			w.run(0)

			w.target.Ends = true
			p.failing(call)
			for range 10 {
				require.False(t, w.run(look).Drained, call)
			}

			p.call = nil
			require.True(t, w.run(3*pause).Drained, call)
		})
	}
}

// A write that was let in before the denial may be in the log just ahead of the sender's barrier.
func TestDrainingSendsWhatItsBarrierBringsToLight(t *testing.T) {
	inWorld(t, toArion, func(t *testing.T, w *world) {
		w.tap().call = func(name string) error {
			if name == "push" {
				w.put(len(w.records), "late")
			}
			return nil
		}
		w.target.Ends = true
		for i := 0; !w.run(look / 5).Drained; i++ {
			require.Less(t, i, 100)
		}
		require.NotEmpty(t, w.there)
		require.Equal(t, w.records, w.there)
	})
}

// A switchover that was called off proves nothing about the next one.
func TestDrainingBeginsAgainAfterWritesWereAllowed(t *testing.T) {
	inWorld(t, toArion, func(t *testing.T, w *world) {
		for range 2 {
			w.target.Ends = true
			require.False(t, w.run(letIn).Drained)
			require.True(t, w.run(4*look).Drained)
			w.target.Ends = false
			w.run(0)
		}
	})
}

// A duplication is paused to spare a cluster that is in trouble, and stays where it is.
func TestPausedSenderOnlyStoresItsCursor(t *testing.T) {
	inWorld(t, toArion, func(t *testing.T, w *world) {
		p := w.tap()
		w.run(0)
		calls := p.count()

		w.target.To.Paused, w.target.Ends = true, true
		status := w.run(time.Minute)
		require.Equal(t, ops.DuplicationPaused, status.State)
		require.False(t, status.Drained)
		require.Equal(t, []string{"barrier", "changes", "load", "note", "noted"}, slices.Sorted(maps.Keys(calls)))
	})
}

// copiedParts returns the received requests that belong to a full copy.
func (w *world) copiedParts() []kv.Duplicate {
	return slices.DeleteFunc(slices.Clone(w.received), func(d kv.Duplicate) bool { return len(d.Copied.To) == 0 })
}
