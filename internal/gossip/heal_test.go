package gossip

import (
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/env"
	"github.com/arionkv/arion/test/memnet"
)

// Two of the seeds stay unreachable, and must not delay the one that is back.
func TestNodeRejoinsSoonAfterAHeal(t *testing.T) {
	memnet.Run(t, func(t *testing.T, network *memnet.Network) {
		var hosts []*memnet.Host
		for i := range byte(5) {
			hosts = append(hosts, network.Host(netip.AddrFrom4([4]byte{10, 0, 0, i + 1})))
		}
		network.Partition(hosts[:2], hosts[2:])
		var nodes []*Gossip
		for i, host := range hosts[2:] {
			address := host.Addr().String() + ":7000"
			g, err := Open(Options{
				Endpoint: &arion.NodeEndpoint{NodeID: int64(i + 1), Boot: 1, GossipAddress: address}, BindAddr: address,
				Seeds: []string{"10.0.0.1:7000", "10.0.0.2:7000", "10.0.0.3:7000"}, Env: env.Env{Network: host},
			})
			require.NoError(t, err)
			nodes = append(nodes, g)
		}
		defer func() {
			for _, g := range nodes {
				require.NoError(t, g.Close())
			}
			time.Sleep(time.Minute) // memberlist's timers run out
		}()
		time.Sleep(10 * time.Second)
		for _, length := range []time.Duration{15 * time.Second, 62 * time.Second, 64 * time.Second, 67 * time.Second} {
			network.Partition(hosts[2:4], hosts[4:])
			time.Sleep(length)
			require.Equal(t, 1, aliveCount(nodes[2]))
			network.Heal()
			network.Partition(hosts[:2], hosts[2:])
			time.Sleep(5 * time.Second)
			for i, g := range nodes {
				require.Equal(t, 3, aliveCount(g), "node %d after a cut of %v", i+1, length)
			}
		}
	})
}
