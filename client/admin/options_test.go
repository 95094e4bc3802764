package admin

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// A poll that hangs costs one timeout, and the wait as a whole ends after conditionWait.
func TestBoundsOfAWaitForACondition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var said []string
		a := New(nil).With(Options{Timeout: 7 * time.Minute, Progress: func(text string) { said = append(said, text) }})
		begin, polls := time.Now(), 0
		err := a.until(t.Context(), "waiting", func(ctx context.Context) bool {
			polls++
			<-ctx.Done()
			return false
		})
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Equal(t, conditionWait, time.Since(begin))
		require.Equal(t, 5, polls)
		require.Equal(t, []string{"waiting"}, said)
	})
}
