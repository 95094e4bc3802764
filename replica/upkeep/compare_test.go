package upkeep

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/tasks"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/replica/engine/faulty"
)

// After a restart all shards are due at the same moment. They take turns, since each comparison
// reads a whole shard on three nodes.
func TestShardsAreComparedOneAtATime(t *testing.T) {
	faults := new(faulty.Plan)
	all := leaders(t, 2, faults)
	w := &Work{tasks: tasks.NewSet(nil)}
	round := func(now time.Time) (marked int) {
		w.compare(all, now)
		for _, r := range all {
			assert.NoError(t, wait.Callback(t.Context(), r.PushClock)) // behind the marker, if any
			if r.Report().MarkerIndex > 0 {
				marked++
			}
		}
		return marked
	}
	reading, release := context.WithCancel(t.Context())
	defer release()
	faults.Add(faulty.Fault{Op: faulty.Next, Hook: func() { <-reading.Done() }})

	require.Zero(t, round(time.Now().Add(-time.Hour)))
	later := time.Now().Add(time.Hour)
	require.Equal(t, 1, round(later))
	require.Equal(t, 1, round(later), "the first digest is not finished")
	release()
	require.Eventually(t, func() bool { return round(later) == 2 }, time.Minute, time.Millisecond)
}
