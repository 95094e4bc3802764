package admin

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
)

// A poll that hangs costs one timeout, and the wait as a whole ends after conditionWait.
func TestBoundsOfAWaitForACondition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var said []string
		a := New(nil).With(Options{Timeout: 7 * time.Minute, Progress: func(text string) { said = append(said, text) }})
		begin, polls := time.Now(), 0
		err := a.until(t.Context(), "waiting", func(ctx context.Context) (bool, error) {
			polls++
			<-ctx.Done()
			return false, ctx.Err()
		})
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Equal(t, conditionWait, time.Since(begin))
		require.Equal(t, 5, polls)
		require.Equal(t, []string{"waiting"}, said)
	})
}

func TestOnlyALastingRefusalEndsAWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		err := New(nil).until(t.Context(), "waiting", func(context.Context) (bool, error) {
			if since := time.Since(begin); since > time.Second && since < time.Minute {
				return true, ErrBusy
			}
			return true, client.ErrDenied
		})
		require.ErrorIs(t, err, client.ErrDenied)
		require.WithinDuration(t, begin.Add(time.Minute+lastingRefusal), time.Now(), 2*pollInterval)
	})
}
