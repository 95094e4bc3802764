package wait

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestSleepEndsWithContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		start := time.Now()
		Sleep(ctx, time.Second)
		require.Equal(t, time.Second, time.Since(start))
		Sleep(ctx, time.Hour)
		require.Equal(t, time.Minute, time.Since(start))
	})
}

func TestCallback(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	require.Equal(t, io.EOF, Callback(ctx, func(done func(error)) { done(io.EOF) }))
	cancel()
	var late func(error)
	require.Equal(t, context.Canceled, Callback(ctx, func(done func(error)) { late = done }))
	late(nil) // must not block
}

func TestPollDelayGrowsWithTheWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for waited, want := range map[time.Duration]time.Duration{
			0: minPoll, 800 * time.Millisecond: 100 * time.Millisecond, time.Hour: time.Second,
		} {
			require.Equal(t, want, PollDelay(time.Now().Add(-waited), time.Second))
		}
	})
}
