package duplicate

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
)

func TestSenderWritesOnlyToItsTable(t *testing.T) {
	inWorld(t, toArion, func(t *testing.T, w *world) {
		w.fill("bad")
		require.EqualValues(t, 2, w.run(time.Second).Into)

		w.number, w.there = 3, map[string]string{"restored": "good"}
		status := w.run(2 * probeEvery)
		require.Equal(t, ops.DuplicationStopped, status.State)
		require.Contains(t, status.Error, "passed to another table")
		w.runner.Tick(nil)
		w.fill("worse")
		require.Equal(t, ops.DuplicationStopped, w.run(2*probeEvery).State, "for the next leader")
		require.Len(t, w.there, 1)

		clear(w.there)
		w.runner.SetEditor(func(_ string, _, after setting.Duplication) error {
			defer w.lock()()
			w.target.To = after
			return nil
		})
		w.run(2 * pause)
		require.EqualValues(t, 3, w.run(2*pause).Into)
		require.Equal(t, w.records, w.there)
	})
}

func TestCopyThatWouldMissDeletesIsRefused(t *testing.T) {
	filtered := setting.Duplication{ID: 1, Filter: []byte{0xc3}} // true
	away := func(d time.Duration) func(*world) {
		return func(w *world) {
			w.runner.Tick(nil)
			time.Sleep(d)
		}
	}
	for name, tc := range map[string]struct {
		to     setting.Duplication
		happen func(*world)
		stops  bool
	}{
		"unfiltered, after two days":  {toArion, away(48 * time.Hour), false},
		"filtered, after 20 hours":    {filtered, away(20 * time.Hour), false},
		"filtered, after two days":    {filtered, away(48 * time.Hour), true},
		"to Pegasus, after 20 hours":  {toPegasus, away(20 * time.Hour), false},
		"to Pegasus, after two days":  {toPegasus, away(48 * time.Hour), true},
		"filtered, receiver recovers": {filtered, func(w *world) { w.history++ }, true},
		"filtered, moved to a restored table": {filtered, func(w *world) {
			w.number, w.target.To.Into = 3, 3
			w.restored = true
		}, true},
		"filtered, moved to a new table": {filtered, func(w *world) {
			away(48 * time.Hour)(w)
			w.number, w.target.To.Into = 3, 3
		}, false},
		"the filter has left the setting": {filtered, func(w *world) {
			away(20 * time.Hour)(w)
			w.target.To.Filter = nil
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, tc.to, func(t *testing.T, w *world) {
				w.run(time.Minute)
				copies := w.copies
				tc.happen(w)
				for range 2 { // the next leader decides alike
					status := w.run(time.Minute)
					require.Equal(t, tc.stops, status.State == ops.DuplicationStopped, status)
					require.Equal(t, tc.stops, strings.Contains(status.Error, "copy the table afresh"))
					require.Equal(t, tc.stops, w.copies == copies)
					w.runner.Tick(nil)
				}
			})
		})
	}
}

func TestTheNextSenderKnowsReplacedMetaServers(t *testing.T) {
	inWorld(t, setting.Duplication{ID: 1, Metas: []string{"old:1"}}, func(t *testing.T, w *world) {
		var tried metaGroup
		found := metaGroup{cluster: 7, metas: []string{"new:1"}}
		w.runner.connect = func(_ context.Context, _ *setting.Duplication, learnt metaGroup) (remote, metaGroup, error) {
			defer w.lock()()
			tried = learnt
			return withoutLeftovers{w}, found, nil
		}
		require.Equal(t, "new:1", w.run(time.Second).Metas)

		w.runner.Tick(nil) // which forgets the connection
		w.run(time.Second)
		require.Equal(t, found, tried)
		require.Equal(t, []string{"old:1"}, tried.trusted(w.target.To.Metas))
		require.Equal(t, []string{"new:1", "old:1"}, metaGroup{metas: tried.metas}.trusted(w.target.To.Metas))

		w.runner.Tick(nil)
		w.target.To.Metas, found = []string{"named:1"}, metaGroup{}
		w.run(time.Second)
		require.Empty(t, tried, "what an operator has named since counts")
		require.Equal(t, 1, w.copies)
	})
}
