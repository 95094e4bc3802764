package duplicate

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
)

func TestWritesStampedFarAhead(t *testing.T) {
	const day = 24 * 60 * 60 * 1000
	for name, tc := range map[string]struct {
		there     uint64
		restamped int
		arrives   bool
	}{
		"are restamped and hold up nothing":         {0, 1, true},
		"stay if it is this cluster that is behind": {day, 0, true},
		"wait while the clusters disagree":          {day / 2, 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, setting.Duplication{ID: 1}, func(t *testing.T, w *world) {
				w.thereAheadMS = tc.there
				w.run(time.Second)
				w.aheadMS = day
				w.put(1, "ahead")
				w.aheadMS = 0
				w.put(2, "behind it")
				status := w.run(5 * time.Second)
				require.Equal(t, tc.restamped, w.restamped)
				require.Equal(t, tc.arrives, status.Error == "", status.Error)
				if tc.arrives {
					require.Equal(t, w.records, w.there)
				}
			})
		})
	}
}
