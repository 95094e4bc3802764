package gate

import (
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWorkersRefuseWhenFullAndFinishWhatTheyTook(t *testing.T) {
	w, release := newWorkers(workersPerProc, maxQueued), make(chan struct{})
	var open atomic.Int64
	for w.run(func() { <-release; open.Add(-1) }) {
		require.Less(t, open.Add(1), int64(2*maxQueued))
	}
	require.GreaterOrEqual(t, open.Load(), int64(maxQueued))
	close(release)
	w.close()
	require.Zero(t, open.Load())
	require.False(t, w.run(func() {}))
}
