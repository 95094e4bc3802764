package route_test

import (
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/test/gatetest"
)

// callsPerRefusal is how often version.Check asks for the level of a write that it refuses.
const callsPerRefusal = 2

// newWrite needs the next release level until it has been refused once. No real write is above the minimum level, so
// this simulates a leader that hears of a new level later than the front.
type newWrite struct {
	kv.Write
	calls *atomic.Int32
}

func (w newWrite) ReleaseLevel() int32 {
	if w.calls.Add(1) <= callsPerRefusal {
		return release.Latest + 1
	}
	return release.Latest
}

func TestAWriteWaitsForALeaderThatHasNotHeardOfTheNewLevel(t *testing.T) {
	t.Parallel()
	n := gatetest.Start(t, gatetest.Options{Rules: gatetest.Users, Patience: gatetest.Patience})
	c, calls := gatetest.PutCall("root", "a", "v"), new(atomic.Int32)
	c.Write = newWrite{c.Write, calls}
	n.Must(t, c)
	require.Greater(t, calls.Load(), int32(callsPerRefusal), "the write was refused at first")
}
