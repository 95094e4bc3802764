package route

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/mux"
	"github.com/arionkv/arion/internal/mux/wheel"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/memnet"
)

// simulate runs a test against three meta servers and table "temp", on a simulated clock.
func simulate(t *testing.T, test func(*testing.T, *fakekv.Cluster, *Metas)) {
	memnet.Run(t, func(t *testing.T, n *memnet.Network) {
		c := fakekv.Start(t, fakekv.Options{Metas: 3, Listen: n.Listen})
		c.CreateTable("temp", 4)
		w := wheel.New()
		defer w.Close()
		pool := mux.NewPool(mux.Options{Dial: n.Dial, Lanes: 1, DialTimeout: time.Second, PingAfter: time.Hour, PingTimeout: time.Hour,
			IdlePing: time.Hour, IdleTimeout: time.Hour, BreakerFailures: 3, BreakerPause: time.Second, BreakerPauseMax: time.Second}, w)
		defer pool.Close()
		test(t, c, NewMetas(pool, c.Metas()))
	})
}

func TestSlowServersCostAQueryOneDelayEach(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakekv.Cluster, m *Metas) {
		for i := range 2 {
			c.Script(fakekv.Match{Node: c.Meta(i)}, 0, fakekv.Action{Silence: true})
		}
		for _, want := range []time.Duration{2 * hedgeAfter, 0} { // the one that answered is asked first from then on
			start := time.Now()
			_, err := m.Query(bounded(t), "temp")
			require.NoError(t, err)
			require.Equal(t, want, time.Since(start))
		}
	})
}

// A second copy could overtake what the caller does next.
func TestChangeIsNeverWithTwoServersAtOnce(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakekv.Cluster, m *Metas) {
		slow := c.Script(fakekv.Match{}, 0, fakekv.Action{Delay: 3 * hedgeAfter, Reply: base.NewBlob()})
		require.NoError(t, m.Call(bounded(t), frame.RPCDropApp, base.NewBlob(), base.NewBlob(), true, func() error { return nil }))
		require.Equal(t, 1, slow.Hits())
	})
}

func TestRoundsDuringAnElectionSlowDown(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakekv.Cluster, m *Metas) {
		refused := c.Script(fakekv.Match{}, 0, fakekv.Action{Error: code.ServiceNotActive.String()})
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		_, err := m.Query(ctx, "temp")
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Equal(t, code.ServiceNotActive, code.Of(err), "the error keeps what the servers said")
		require.GreaterOrEqual(t, refused.Hits(), 3*len([]int{0, 20, 60, 140, 300, 620, 1120, 1620}), "rounds begin by these milliseconds")
		require.LessOrEqual(t, refused.Hits(), 3*len([]int{0, 15, 45, 105, 225, 465, 840, 1215, 1590, 1965}), "and with jitter no sooner than these")
	})
}

func TestReferralsCannotGrowTheListForEver(t *testing.T) {
	m := NewMetas(nil, []string{"given:1"})
	for i := range 2 * maxMetas {
		m.prefer(fmt.Sprint("learned:", i))
	}
	require.Len(t, m.order(), maxMetas)
	require.Contains(t, m.order(), "given:1")
}

func TestPartitionsArePlacedByTheirIndex(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakekv.Cluster, m *Metas) {
		c.SetLeader("temp", 3, -1)
		q, err := m.Query(t.Context(), "temp")
		require.NoError(t, err)
		q.Partitions[1].Secondaries[0] = &base.RPCAddress{}
		q.Partitions = q.Partitions[1:]
		slices.Reverse(q.Partitions)
		s, err := NewTable("temp", Options{Pool: m.pool}).snapshot(q)
		require.NoError(t, err)
		require.Nil(t, s.Partitions[0].Leader, "left out")
		require.Nil(t, s.Partitions[3].Leader, "in an election")
		require.Equal(t, c.Node(1).Addr(), s.Partitions[1].Leader.Addr())
		require.Len(t, s.Partitions[1].Followers, 1)
	})
}

// One meta server that sends nonsense must not cut a client off from the routing.
func TestQueryPassesOverAnUnreadableAnswer(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakekv.Cluster, m *Metas) {
		c.Script(fakekv.Match{Node: c.Meta(0)}, 0, fakekv.Action{Error: "ERR_OK"}) // success without a result

		q, err := m.Query(bounded(t), "temp")
		require.NoError(t, err)
		require.EqualValues(t, 4, q.PartitionCount)
		require.Equal(t, c.Meta(1).Addr(), m.order()[0])
	})
}

// Calls that keep failing ask for new routing as fast as they get it. Gap bounds that load on the
// meta servers without delaying the first reaction, and does not delay the closing of the client.
func TestGapBetweenRefreshes(t *testing.T) {
	simulate(t, func(t *testing.T, _ *fakekv.Cluster, m *Metas) {
		ctx, closeClient := context.WithCancel(t.Context())
		var running sync.WaitGroup
		table := NewTable("temp", Options{Metas: m, Pool: m.pool, Timeout: time.Minute, Gap: time.Second, Context: ctx, WaitGroup: &running})
		refreshTakes := func() time.Duration {
			start := time.Now()
			require.True(t, table.Refresh(table.Current(), nil))
			running.Wait()
			return time.Since(start)
		}

		require.Zero(t, refreshTakes())
		require.Equal(t, time.Second, refreshTakes())
		time.Sleep(300 * time.Millisecond)
		require.Equal(t, 700*time.Millisecond, refreshTakes())
		closeClient()
		require.Zero(t, refreshTakes())
	})
}
