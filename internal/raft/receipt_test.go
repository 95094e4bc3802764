package raft

import (
	"context"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/env"
)

// recovery is the time within which a fault of a connection must be overcome.
const recovery = 5 * time.Second

// proxy stands between a host and all that it dials. It takes every byte, so TCP notices nothing.
type proxy struct {
	env.Network
	// largest, if not 0, is the size beyond which a write and all after it on its connection are swallowed.
	largest atomic.Int64
	// perKB is the time that a kilobyte takes.
	perKB atomic.Int64

	mu    sync.Mutex
	conns []*proxied
}

type proxied struct {
	net.Conn
	proxy *proxy
	dead  atomic.Bool
}

func (p *proxy) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := p.Network.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.conns = append(p.conns, &proxied{Conn: conn, proxy: p})
	return p.conns[len(p.conns)-1], nil
}

func (c *proxied) Write(b []byte) (int, error) {
	if largest := c.proxy.largest.Load(); largest > 0 && int64(len(b)) > largest {
		c.dead.Store(true)
	}
	if c.dead.Load() {
		return len(b), nil
	}
	for piece := range slices.Chunk(b, 16<<10) {
		time.Sleep(time.Duration(c.proxy.perKB.Load() * int64(len(piece)>>10)))
		if _, err := c.Conn.Write(piece); err != nil {
			return 0, err
		}
	}
	return len(b), nil
}

// Close of a dead connection does not reach the peer, until the test ends.
func (c *proxied) Close() error {
	if c.dead.Load() {
		return c.SetReadDeadline(time.Now())
	}
	return c.Conn.Close()
}

func (p *proxy) dialled() []*proxied {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.conns)
}

func withProxies(o *Options) { o.Env.Network = &proxy{Network: o.Env.Network} }

func (n *node) proxy() *proxy { return n.options.Env.Network.(*proxy) }

// A group of two needs all four of its connections, and can elect no better leader.
func TestConnectionThatDeliversNothingIsReplaced(t *testing.T) {
	for _, tc := range []struct {
		name       string
		node, lane int
	}{{"heartbeats", 0, laneControl}, {"entries", 0, laneEntries}, {"replies", 1, laneControl}} {
		t.Run(tc.name, func(t *testing.T) {
			withCluster(t, 2, func(t *testing.T, c *cluster) {
				members := c.found(Spec{ShardID: 1}, c.nodes...)
				c.awaitSleep()
				n, began := c.nodes[tc.node], time.Now()
				n.links.to(c.nodes[1-tc.node].Self()).lane[tc.lane].conn.Load().Conn.(*proxied).dead.Store(true)
				members[0].propose(number(1))
				c.await("the connection is given up", func() bool { return n.counted("silent_connections") == 1 })
				c.awaitTotal(1, members...)
				c.leaderAmong(members...).add(1)
				require.Less(t, time.Since(began), recovery)
			}, withProxies)
		})
	}
}

func TestReplicaIsBackSoonAfterAFaultOfAnyLength(t *testing.T) {
	for _, length := range []time.Duration{time.Second, 7 * time.Second, 2 * time.Minute} {
		withCluster(t, 3, func(t *testing.T, c *cluster) {
			a, b, d := c.trio(1)
			for _, n := range c.nodes {
				n.proxy().largest.Store(1) // new connections are swallowed from their hello on
			}
			time.Sleep(length)
			for _, n := range c.nodes {
				n.proxy().largest.Store(0)
			}
			healed := time.Now()
			c.awaitTotal(c.leaderAmong(a, b, d).add(1), a, b, d)
			require.Less(t, time.Since(healed), recovery, "after %v", length)
		}, withProxies)
	}
}

func TestWritesResumeWhenTheLeadersLargeMessagesAreDropped(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		a, b, d := c.trio(1)
		c.awaitSleep()
		a.node.proxy().largest.Store(1400)
		began, lost := time.Now(), a.propose(padded(3000))
		next := c.leaderAmong(b, d)
		require.NoError(t, c.answer(next.propose(padded(3000))).err)
		require.Less(t, time.Since(began), recovery)
		require.ErrorIs(t, c.answer(lost).err, ErrNotLeader)
		require.Equal(t, 1, a.node.counted("stalled_leaders"))
		require.ErrorIs(t, next.Transfer(1), ErrBusy)
	}, withProxies)
}

func TestWritesResumeWhenTheLeadersMachineHangs(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		a, b, d := c.trio(1)
		a.hold(atApply)
		began := time.Now()
		a.propose(number(1))
		next := c.leaderAmong(b, d)
		require.EqualValues(t, 2, next.add(1))
		require.Less(t, time.Since(began), recovery)
		time.Sleep(time.Minute)
		require.ErrorIs(t, next.Transfer(1), ErrBusy, "it still hangs")
	})
}

func TestSlowNetworkCostsNeitherAConnectionNorAnElection(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		a, _, _ := c.trio(1)
		term, dials := a.term.Load(), len(a.node.proxy().dialled())
		a.node.proxy().perKB.Store(int64(10 * time.Millisecond))
		began := time.Now()
		require.NoError(t, c.answer(a.propose(padded(1<<20))).err)
		require.Greater(t, time.Since(began), 2*ioTimeout)
		require.Equal(t, term, a.term.Load())
		require.Len(t, a.node.proxy().dialled(), dials)
	}, withProxies)
}

func TestSnapshotOutlastsABusyReceiver(t *testing.T) {
	for _, step := range transferSteps {
		withTransferHeldAt(t, step, func(c *cluster, held *gate, a, b, d *member) {
			time.Sleep(2 * snapshotTimeoutRounds * receiptInterval)
			held.open()
			c.awaitRecovery(a, b, d)
			require.Equal(c.t, 1, a.machine.hooks.count(atCheckpoint))
		})
	}
}

func TestSnapshotIsSentAgainIfItsConnectionDeliversNothing(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *cluster) {
		c.padding = 2 * maxPiece
		a, b, d := c.trio(1)
		c.leaveBehind(d, a, b)
		held := a.hold(atSend)
		d = d.restart()
		c.await("half of it is sent", held.reached.Load)
		time.Sleep(time.Second)
		progress := a.Progress().Followers[1].Snapshot
		require.InDelta(t, c.padding, progress.TotalBytes, 100)
		require.Equal(t, progress.TotalBytes/2, progress.SentBytes)
		left, known := progress.Left()
		require.True(t, known)
		require.InDelta(t, time.Second, left, float64(testTick))

		conns := a.node.proxy().dialled()
		conns[len(conns)-1].dead.Store(true)
		held.open()
		require.Less(t, c.await("the follower has the data", func() bool { return d.total() == 1 }), 2*recovery)
	}, withProxies)
}
