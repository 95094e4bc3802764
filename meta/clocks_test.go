package meta

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/clock"
	"github.com/arionkv/arion/internal/obs"
)

// A server learns the board's time scale from the first answer, and votes with its next request.
func TestClockIsComparedWithWhoeverLeads(t *testing.T) {
	for leader, want := range [][]int{{0, 0}, {1, 0}, {0, 1}, {0, 0}} {
		withMetas(t, 3, func(t *testing.T, c *scene) {
			c.s.clock, c.s.clocks, c.peer(2).clocks = clock.New(clock.Options{Log: obs.Discard()}), clock.NewBoard(), clock.NewBoard()
			c.leader, c.peer(3).hangs = uint64(leader), true
			began := time.Now()
			c.s.compareClock(t.Context())
			c.s.compareClock(t.Context())
			require.Equal(t, want, []int{len(c.s.clocks.Ahead()), len(c.peer(2).clocks.Ahead())}, "leader %d", leader)
			require.LessOrEqual(t, time.Since(began), 2*clock.Interval, "a leader that hangs must not keep it from the next one")
		})
	}
}
