package compact

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/engine"
)

func TestCompactionWithoutSpaceSaysSoAndIsRepeated(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		reps := replicas{let: make(chan error)}
		r, target := newRunner(time.Now), reps.target(dir, 0, asked)
		defer r.Close()
		attempt := func(result error) Status {
			r.Tick([]Target{target})
			reps.let <- result
			synctest.Wait()
			return r.Status(target.ID)
		}
		waiting := Status{State: Queued, Waits: engine.ErrNoSpace}
		require.Equal(t, waiting, attempt(engine.ErrNoSpace))
		r.Tick([]Target{target})
		require.Equal(t, waiting, r.Status(target.ID))

		target.Schedule.Once.AtUnixSec++ // a new request does not wait
		require.Equal(t, waiting, attempt(engine.ErrNoSpace))
		time.Sleep(spaceDelay)
		done := attempt(nil)
		require.Equal(t, Finished, done.State)
		require.NoError(t, done.Waits)
	})
}
