package raft

import (
	"testing"
	"time"
	"unsafe"

	"github.com/stretchr/testify/require"
)

func (m *member) leased() bool {
	_, ok := m.LeaseAge(time.Now())
	return ok
}

// slowClock loses a twentieth.
type slowClock struct{ since time.Time }

func (c slowClock) Running(now time.Time) time.Time  { return now.Add(-now.Sub(c.since) / 20) }
func (slowClock) Span(d time.Duration) time.Duration { return d * 20 / 19 }
func (slowClock) WallOffset() time.Duration          { return 0 }

func TestLeaseEndsBeforeAnotherReplicaLeads(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		a, b, d := c.trio(1)
		c.net.SetLatency(10 * time.Millisecond)
		require.NoError(t, a.barrier())
		age, leased := a.LeaseAge(time.Now())
		require.True(t, leased)
		require.Equal(t, 19*time.Millisecond, age, "it counts from the request, by the host's clock")
		require.False(t, b.leased())

		c.isolate(a.node)
		b = b.reboot() // it has forgotten its promise
		c.await("the lease ends", func() bool {
			require.False(t, b.leads() || d.leads())
			return !a.leased()
		})
		age, _ = a.LeaseAge(time.Now())
		require.InDelta(t, a.node.Lease(), age, float64(testTick/10))
		require.True(t, c.leaderAmong(b, d).leased())
	}, func(o *Options) {
		if o.NodeID == 1 {
			o.Env.Clock = slowClock{time.Now()}
		}
	})
}

func TestLeaseIsGivenUp(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		a, b, d := c.trio(1)
		c.isolate(d.node)
		require.True(t, a.leased())
		require.NoError(t, a.Transfer(3))
		require.False(t, a.leased())
		time.Sleep(2 * testElection)
		require.NoError(t, a.barrier())
		require.False(t, a.leased(), "the order to take over may still arrive in this term")

		began := time.Now()
		require.NoError(t, a.TransferAndWait(t.Context(), 2))
		require.True(t, c.leaderAmong(b).leased())
		require.Less(t, time.Since(began), testTick, "a transfer waits for no promise")
		b.GiveUpLease()
		require.NoError(t, b.barrier())
		require.False(t, b.leased())
	})
}

// suspendedFor returns what time.Now says after the machine has been suspended for d since now: only the
// wall clock has moved. Package time offers no way to make such a value.
func suspendedFor(t *testing.T, now time.Time, d time.Duration) time.Time {
	later := now.Add(d)
	(*struct{ wall, monotonic int64 })(unsafe.Pointer(&later)).monotonic -= int64(d)
	require.Zero(t, later.Sub(now))
	require.EqualValues(t, d, later.UnixNano()-now.UnixNano())
	return later
}

func TestLeaseEndsByEitherClock(t *testing.T) {
	g, from := &Group{host: &Host{o: testOptions(t, "", "")}}, time.Now()
	length := g.host.Lease()
	g.lease.Store(&lease{from, length})
	for name, tc := range map[string]struct {
		now  time.Time
		want bool
	}{
		"just in time":             {from.Add(length - 1), true},
		"run out":                  {from.Add(length), false},
		"wall clock slightly fast": {suspendedFor(t, from, length+wallSlack-1), true},
		"suspended":                {suspendedFor(t, from, length+wallSlack), false},
		"wall clock set back":      {suspendedFor(t, from.Add(length), -time.Hour), false},
	} {
		_, leased := g.LeaseAge(tc.now)
		require.Equal(t, tc.want, leased, name)
	}
	require.Zero(t, testing.AllocsPerRun(10, func() { g.LeaseAge(from) }))
}
