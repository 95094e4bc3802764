package duplicate

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
)

func TestOnlyAStandbySparesARestoredTable(t *testing.T) {
	for name, tc := range map[string]struct{ standby, restored, spared bool }{
		"the way back into a restored table": {true, true, true},
		"the way back into a new table":      {true, false, false},
		"the active side":                    {false, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, setting.Duplication{ID: 1}, func(t *testing.T, w *world) {
				w.fill("bad")
				w.target.Ends = tc.standby
				require.EqualValues(t, 2, w.run(time.Second).Into)

				w.number, w.restored, w.there = 3, tc.restored, map[string]string{}
				status := w.run(2 * probeEvery)
				if tc.spared {
					require.Contains(t, status.Error, "restored")
					require.False(t, status.Drained)
					require.Empty(t, w.there)
					w.target.Ends = false
					status = w.run(2 * pause)
				}
				require.EqualValues(t, 3, status.Into)
				require.Equal(t, w.records, w.there)
			})
		})
	}
}

func TestTheNextSenderKnowsReplacedMetaServers(t *testing.T) {
	inWorld(t, setting.Duplication{ID: 1, Metas: []string{"old:1"}}, func(t *testing.T, w *world) {
		var tried metaGroup
		found := metaGroup{cluster: 7, metas: []string{"new:1"}, left: 6}
		w.runner.connect = func(_ context.Context, _ *setting.Duplication, learnt metaGroup) (remote, metaGroup, error) {
			defer w.lock()()
			tried = learnt
			return w, found, nil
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
