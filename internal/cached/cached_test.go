package cached

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

const life = 250 * time.Millisecond

var errDown = errors.New("the server is down")

func errorOf[T any](_ T, err error) error { return err }

// counting is a cached number of fetches, each of which takes a second.
type counting struct {
	Value[int32]
	fetches atomic.Int32
	down    atomic.Bool
}

func withCached(t *testing.T, test func(*testing.T, *counting)) {
	synctest.Test(t, func(t *testing.T) {
		c := new(counting)
		c.Fetch = func() (int32, error) {
			n := c.fetches.Add(1)
			if time.Sleep(time.Second); c.down.Load() {
				return 0, errDown
			}
			return n, nil
		}
		test(t, c)
		time.Sleep(time.Minute) // fetches end
	})
}

func requireAnswer(t *testing.T, ask func(context.Context, time.Duration) (int32, error), maxAge time.Duration, want int32, after time.Duration) {
	t.Helper()
	began := time.Now()
	got, err := ask(t.Context(), maxAge)
	require.NoError(t, err)
	require.Equal(t, want, got)
	require.Equal(t, after, time.Since(began))
}

// Or a client would be told that the namespace which it has just made does not exist.
func TestFreshDistrustsAFetchThatBeganEarlier(t *testing.T) {
	withCached(t, func(t *testing.T, c *counting) {
		go func() { _, _ = c.Fresh(t.Context(), 0) }()
		time.Sleep(time.Second / 2)
		requireAnswer(t, c.Fresh, 0, 2, 1500*time.Millisecond)
		requireAnswer(t, c.Fresh, time.Second, 2, 0)
		requireAnswer(t, c.Fresh, time.Second-1, 3, time.Second)
	})
}

func TestRecentWaitsOnlyAfterAnIdleTime(t *testing.T) {
	withCached(t, func(t *testing.T, c *counting) {
		requireAnswer(t, c.Recent, life, 1, time.Second)
		time.Sleep(life)
		requireAnswer(t, c.Recent, life, 1, 0) // starts no fetch
		time.Sleep(idleAge - life)
		requireAnswer(t, c.Recent, life, 1, 0) // starts the second
		time.Sleep(time.Second + idleAge + 1)
		requireAnswer(t, c.Recent, life, 3, time.Second)
	})
}

func TestLastValueOutlastsAnOutage(t *testing.T) {
	withCached(t, func(t *testing.T, c *counting) {
		c.down.Store(true)
		require.ErrorIs(t, errorOf(c.Recent(t.Context(), 0)), errDown, "there is none yet")
		c.down.Store(false)
		requireAnswer(t, c.Fresh, 0, 2, time.Second)
		require.NoError(t, c.Failure())

		c.down.Store(true)
		requireAnswer(t, c.Fresh, 0, 2, time.Second)
		require.ErrorIs(t, c.Failure(), errDown)
		time.Sleep(time.Hour)
		requireAnswer(t, c.Recent, 0, 2, 0)
	})
}

func TestClientsCannotHurryTheFetches(t *testing.T) {
	withCached(t, func(t *testing.T, c *counting) {
		c.Fetch = func() (int32, error) { return c.fetches.Add(1), nil }
		requireAnswer(t, c.Fresh, 0, 1, 0)
		time.Sleep(time.Millisecond)
		requireAnswer(t, c.Fresh, 0, 2, fetchPause-time.Millisecond)
	})
}
