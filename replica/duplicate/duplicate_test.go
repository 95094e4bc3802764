package duplicate

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

var (
	toArion   = setting.Duplication{ID: 1}
	toPegasus = setting.Duplication{ID: 1, PegasusID: 2, NoCopy: true}
	errCut    = errors.New("the network is cut")
)

func cut(uint16) error { return errCut }

func TestNextLeaderGoesOn(t *testing.T) {
	inWorld(t, toArion, func(t *testing.T, w *world) {
		w.fill("copied")
		w.run(time.Minute)
		require.Equal(t, w.records, w.there)
		w.runner.Tick(nil)
		w.fill("followed")
		w.run(time.Minute)
		require.Equal(t, w.records, w.there)
		require.Equal(t, 1, w.copies)
		require.EqualValues(t, len(w.batches), w.runner.Known(w, w.number))
	})
}

// A sender that had found only some of the shards there went on without the others, and lost their changes.
func TestPartOfTheOtherSideIsAway(t *testing.T) {
	inWorld(t, toArion, func(t *testing.T, w *world) {
		w.run(time.Second)
		w.shards = 4
		w.fail = func(slot uint16) error {
			if slot >= key.SlotCount/2 {
				return errCut
			}
			return nil
		}
		w.fill("value")
		w.run(time.Minute)
		w.fail = nil
		require.Empty(t, w.run(time.Minute).Error)
		require.Equal(t, w.records, w.there)
	})
}

func TestCopiesAnew(t *testing.T) {
	for name, happen := range map[string]func(*world){
		"changes are gone":        func(w *world) { w.fill("new"); w.forgotten = uint64(len(w.batches)) },
		"idle table is recovered": func(w *world) { w.history++; clear(w.there) },
		"paused for too long":     func(w *world) { w.runner.Tick(nil); time.Sleep(maxBehind + time.Hour) },
	} {
		inWorld(t, toArion, func(t *testing.T, w *world) {
			w.fill("old")
			w.run(time.Minute)
			happen(w)
			w.run(time.Minute)
			require.Equal(t, w.records, w.there, name)
			require.Equal(t, 2, w.copies, name)
		})
	}
}

func TestLag(t *testing.T) {
	inWorld(t, toArion, func(t *testing.T, w *world) {
		w.fail = cut
		require.EqualValues(t, 60_000, w.run(time.Minute).BehindMS, "before it has begun")
		w.fail = nil
		require.LessOrEqual(t, w.run(time.Minute).BehindMS, look.Milliseconds())
		w.fail = cut
		w.fill("waits")
		status := w.run(time.Minute)
		require.InDelta(t, 60_000, status.BehindMS, 1000)
		require.Contains(t, status.Error, errCut.Error())
		require.Greater(t, w.runner.Needs(w, 1), time.Minute+noteMargin)
	})
}

func TestLagAfterAClockWasAhead(t *testing.T) {
	inWorld(t, toArion, func(t *testing.T, w *world) {
		ahead := cursor{Table: w.number, Slots: key.AllSlots, Copying: true, UntilMS: nowMS() + 3_600_000}
		ahead.At.History = 1
		w.cursor, w.fail = ahead.encode(), cut
		require.EqualValues(t, 60_000, w.run(time.Minute).BehindMS)
	})
}

func TestDrainedOnlyWhenAllIsSent(t *testing.T) {
	inWorld(t, toArion, func(t *testing.T, w *world) {
		require.False(t, w.run(time.Minute).Drained)
		w.target.Ends = true
		require.False(t, w.run(letIn/2).Drained)
		w.fail = cut
		w.fill("let in before")
		require.False(t, w.run(time.Minute).Drained)
		w.fail, w.locked = nil, true
		require.False(t, w.run(time.Minute).Drained, "a transaction may still be rolled forward")
		w.locked = false
		require.True(t, w.run(time.Minute).Drained)
		require.Equal(t, w.records, w.there)
		w.target.Ends = false
		require.False(t, w.run(0).Drained)
	})
}

func TestChangesAreNotSentBack(t *testing.T) {
	for _, to := range []setting.Duplication{toArion, toPegasus} {
		inWorld(t, to, func(t *testing.T, w *world) {
			w.run(time.Second)
			w.note(func(f *feed.Writer) {
				f.From(feed.Origin{Table: w.number}, nowMS())
				f.Put(stored(0), []byte("of Arion"), 0, false)
				f.FromPegasus = true
				f.Put(stored(1), []byte("of Pegasus"), 0, false)
			})
			w.run(time.Second)
			want := map[string]string{string(stored(1)): "of Pegasus"}
			if to.ToPegasus() {
				want = map[string]string{string(stored(0)): "of Arion"}
			}
			require.Equal(t, want, w.there)
		})
	}
}

func TestTableIsNotSentToItself(t *testing.T) {
	inWorld(t, toArion, func(t *testing.T, w *world) {
		w.number = w.target.Number
		require.Equal(t, errItself.Error(), w.run(time.Second).Error)
	})
}

func TestPegasus(t *testing.T) {
	inWorld(t, toPegasus, func(t *testing.T, w *world) {
		w.fill("old")
		w.run(time.Second)
		require.Empty(t, w.there, "no first copy")

		w.fill(strings.Repeat("x", pegasusBytes/5))
		w.run(time.Second)
		require.Equal(t, 2*3, w.requests, "two pages of ten records, four in a request")

		w.fill("missed")
		w.forgotten = uint64(len(w.batches))
		w.run(time.Second)
		require.Equal(t, w.records, w.there, "a later copy is made")

		w.note(func(f *feed.Writer) { f.Wipe(nil, key.AllSlots) })
		require.Equal(t, errWipe.Error(), w.run(time.Second).Error)
	})
}

func TestLagWhilePaused(t *testing.T) {
	inWorld(t, toArion, func(t *testing.T, w *world) {
		w.run(time.Minute)
		w.target.To.Paused = true
		require.LessOrEqual(t, w.run(time.Hour).BehindMS, pause.Milliseconds(), "nothing waits")
		w.fill("waits")
		require.EqualValues(t, 60_000, w.run(time.Minute).BehindMS)
		w.runner.Tick(nil)
		require.EqualValues(t, 120_000, w.run(time.Minute).BehindMS, "for the next leader")
		require.Empty(t, w.there)
		require.Equal(t, 2*time.Minute+noteMargin, w.runner.Needs(w, 1))
		w.target.To.Paused = false
		w.run(time.Second)
		require.Equal(t, w.records, w.there)
		require.Equal(t, 1, w.copies)
	})
}
