package redis

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/replica/peer"
	"github.com/arionkv/arion/test/gatetest"
)

func TestPipelinesKeepTheirOrderWhenForwardedReadsAreSpread(t *testing.T) {
	t.Parallel()
	const lanes, clients, rounds = 8, 32, 20
	var dials atomic.Int32
	pool := rpc.NewPool(rpc.PoolOptions{Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
		dials.Add(1)
		return new(net.Dialer).DialContext(ctx, network, address)
	}})
	t.Cleanup(pool.Close)
	links := &gatetest.Links{Peers: peer.New(pool, nil)}
	links.ReadLanes = lanes
	leader, other := start(t, gatetest.Options{}), start(t, gatetest.Options{Follows: true, Peers: links})
	other.SetLeader(leader.Listen(leader.port, gatetest.Server))
	other.Await("the leader is known", func() bool { return other.Router.ShardAt(gatetest.Table, 0).Leader != "" })

	conns := make([]*conn, clients)
	for i := range conns {
		conns[i] = other.dial()
		key := fmt.Sprint("counter", i)
		conns[i].send(strings.Repeat(encode("INCR", key)+encode("GET", key)+encode("GET", key), rounds))
	}
	for _, c := range conns {
		for n := 1; n <= rounds; n++ {
			for _, kind := range ":$$" {
				require.Equal(t, fmt.Sprintf("%c%d", kind, n), c.read().String())
			}
		}
	}

	for _, c := range conns {
		c.script("GET missing -> nil")
	}
	require.Greater(t, dials.Load(), int32(2), "one connection carries the writes, and several carry the reads")
	require.LessOrEqual(t, dials.Load(), int32(1+lanes))
}
