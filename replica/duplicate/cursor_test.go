package duplicate

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
)

// Without its cursor a sender cannot know which changes the other side lacks. Going on from the
// present, as a new duplication without a copy does, would lose them in silence.
func TestUnreadableCursorForcesACopy(t *testing.T) {
	inWorld(t, setting.Duplication{NoCopy: true}, func(t *testing.T, w *world) {
		w.fill("not sent yet")
		w.cursor = []byte("{")
		w.run(time.Second)
		require.Equal(t, w.records, w.there)
	})
}

// The barrier makes the former leader's cursor visible. The first note makes the shard keep its
// deletes, so it precedes the choice of a position. Nothing is copied until that is stored too.
func TestOrderOfTheBeginning(t *testing.T) {
	inWorld(t, toArion, func(t *testing.T, w *world) {
		var calls []string
		w.tap().call = func(name string) error {
			if slices.Contains([]string{"barrier", "load", "noted", "changes", "part"}, name) {
				calls = append(calls, name)
			}
			return nil
		}
		w.run(0)
		require.Equal(t, []string{"barrier", "load", "noted", "changes", "noted", "part", "noted"}, calls[:7])
	})
}

// Each note is a log entry, which wakes an idle shard. Too few would have a new leader send much
// again, and the shard keep changes that nobody needs.
func TestCursorIsStoredOftenOnlyWhileItMoves(t *testing.T) {
	inWorld(t, toArion, func(t *testing.T, w *world) {
		p := w.tap()
		w.run(0)
		calls := p.count()
		for calls["note"] == 0 { // which records that tracking has begun
			w.run(look)
		}

		clear(calls)
		w.run(idleNote)
		require.Zero(t, calls["note"])
		w.run(look)
		require.Equal(t, 1, calls["note"])

		clear(calls)
		for n := range 60 {
			w.put(n, "value")
			w.run(time.Second)
		}
		require.InDelta(t, 11, calls["note"], 1, "a little over five seconds apart")

		w.run(2 * noteEvery)
		require.EqualValues(t, 60, decodeCursor(w.cursor).At.Version, "the last changes are noted too")
	})
}

// cutAfter takes the other cluster away once it has so many records.
func (w *world) cutAfter(records int) {
	w.fail = func(uint16) error {
		if len(w.there) >= records {
			return errCut
		}
		return nil
	}
}

// A copy may take longer than any one leader lasts.
func TestNextLeaderContinuesACopy(t *testing.T) {
	inWorld(t, toArion, func(t *testing.T, w *world) {
		w.shards = 1
		w.fill("value")
		w.cutAfter(9)
		w.run(2 * noteEvery)
		w.cutAfter(12) // a note is due after the tenth
		require.Equal(t, ops.DuplicationCopies, w.run(pause).State)

		w.runner.Tick(nil)
		w.fail, w.changes = nil, nil
		require.Equal(t, ops.DuplicationFollows, w.run(0).State)
		require.Equal(t, w.records, w.there)
		require.Len(t, w.changes, 10)
	})
}

// The feed is read from where it was before the copy, so it has the writes to records that the copy
// had passed already.
func TestWritesDuringACopyFollowIt(t *testing.T) {
	inWorld(t, toArion, func(t *testing.T, w *world) {
		w.fill("old")
		w.cutAfter(10)
		w.run(time.Second)

		w.fill("new")
		w.fail = nil
		w.run(pause)
		require.Equal(t, w.records, w.there)
		require.Equal(t, 1, w.copies)
	})
}

// Starting over replaces the stored cursor. If the new one looked like that of a new duplication,
// the next leader would obey NoCopy and leave the gap open.
func TestDueCopySurvivesAChangeOfLeader(t *testing.T) {
	inWorld(t, setting.Duplication{NoCopy: true}, func(t *testing.T, w *world) {
		w.run(time.Second)
		w.fill("missed")
		w.forgotten, w.fail = uint64(len(w.batches)), cut
		w.run(time.Second)
		require.Zero(t, decodeCursor(w.cursor).Table)

		w.runner.Tick(nil)
		w.fail = nil
		w.run(time.Second)
		require.Equal(t, w.records, w.there)
	})
}

// A destination that does not fit is sent a whole copy, and one that fits wrongly stays incomplete.
func TestWhichDestinationsFitACursor(t *testing.T) {
	c := cursor{Table: 2, Places: []remoteShard{{Slots: lowerHalf, History: 10}, {Slots: upperHalf, History: 11}}}
	child := key.Slots{From: lowerHalf.To - 1, To: lowerHalf.To}
	for _, tc := range []struct {
		name string
		d    toolapi.Duplicated
		fits bool
	}{
		{"first shard", toolapi.Duplicated{Table: 2, Slots: lowerHalf, History: 10}, true},
		{"second shard", toolapi.Duplicated{Table: 2, Slots: upperHalf, History: 11}, true},
		{"child of a split", toolapi.Duplicated{Table: 2, Slots: child, History: 10}, true},
		{"child formed anew", toolapi.Duplicated{Table: 2, Slots: child, History: 12}, false},
		{"history of its neighbour", toolapi.Duplicated{Table: 2, Slots: upperHalf, History: 10}, false},
		{"another table", toolapi.Duplicated{Table: 3, Slots: lowerHalf, History: 10}, false},
	} {
		require.Equal(t, tc.fits, c.fits(&tc.d), tc.name)
	}
}

// The next leader resumes from the stored cursor, so the feed must be kept from there on, however
// far this leader has got.
func TestChangesAreKeptFromTheStoredCursor(t *testing.T) {
	inWorld(t, toArion, func(t *testing.T, w *world) {
		require.Equal(t, maxBehind, w.runner.Needs(w, 1), "the sender has not started")
		w.run(0)
		require.Equal(t, noteMargin, w.runner.Needs(w, 1))
		require.Equal(t, maxBehind, w.runner.Needs(w, 2), "a second destination was just added")
		require.Equal(t, maxBehind, w.runner.Needs(new(world), 1), "another shard")

		w.refusesNotes = true
		w.fill("sent, but not noted")
		w.run(time.Minute)
		require.Equal(t, w.records, w.there)
		require.Equal(t, time.Minute+noteMargin, w.runner.Needs(w, 1))
	})
}
