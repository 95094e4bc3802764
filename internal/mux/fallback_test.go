package mux

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// network dials the servers that it has. Other addresses refuse the connection, or are silent if drops is set.
type network struct {
	servers map[string]*peer
	drops   bool

	mu      sync.Mutex
	dialled []string
}

func (n *network) dial(ctx context.Context, _, addr string) (net.Conn, error) {
	n.mu.Lock()
	n.dialled = append(n.dialled, addr)
	n.mu.Unlock()
	if s := n.servers[addr]; s != nil {
		return s.dial(ctx, "tcp", addr)
	}
	if n.drops {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return nil, syscall.ECONNREFUSED
}

// pool returns a pool for which every name resolves to ip, or to nothing if ip is empty.
func (n *network) pool(t *testing.T, ip string, servers ...string) *Pool {
	n.servers = map[string]*peer{}
	for _, addr := range servers {
		n.servers[addr] = new(peer)
	}
	p := testPool(t, func(o *Options) { o.Dial, o.DialTimeout = n.dial, time.Second })
	p.dialer.names.DNS = func(context.Context, string, string) ([]netip.Addr, error) {
		parsed, err := netip.ParseAddr(ip)
		return []netip.Addr{parsed}, err
	}
	return p
}

func TestWhichAddressOfANamedServerIsDialled(t *testing.T) {
	const ip, loopback, name = "10.0.0.1:1", "127.0.1.1:1", "db1:1"
	for title, c := range map[string]struct {
		listed, resolvesTo string
		servers, want      []string
		drops, fails       bool
	}{
		"both work": {
			listed: ip, servers: []string{ip, name}, want: []string{ip},
		},
		"the address refuses": {
			listed: ip, servers: []string{name}, want: []string{ip, name},
		},
		"the address is silent": {
			listed: ip, servers: []string{name}, want: []string{ip, name}, drops: true,
		},
		"neither works": {
			listed: ip, want: []string{ip, name}, fails: true,
		},
		"loopback on its machine": {
			listed: loopback, resolvesTo: "127.0.1.1", servers: []string{loopback}, want: []string{loopback},
		},
		"loopback and no DNS": {
			listed: loopback, servers: []string{loopback}, want: []string{loopback},
		},
		"loopback from elsewhere": {
			listed: loopback, resolvesTo: "10.0.0.1", servers: []string{loopback, name}, want: []string{name},
		},
		"that server being down": {
			listed: loopback, resolvesTo: "10.0.0.1", servers: []string{loopback}, want: []string{name}, fails: true,
		},
	} {
		t.Run(title, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := &network{drops: c.drops}
				p := n.pool(t, c.resolvesTo, c.servers...)
				p.SetName(c.listed, name)
				_, err := p.Call(t.Context(), c.listed, p.ping)
				if c.fails {
					require.ErrorIs(t, err, ErrNotSent)
					require.ErrorIs(t, err, syscall.ECONNREFUSED)
				} else {
					require.NoError(t, err)
				}
				require.Equal(t, c.want, n.dialled)
			})
		})
	}
}

func TestNameIsNotTriedOnceTheAddressHasWorked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := new(network)
		p := n.pool(t, "", "10.0.0.1:1", "db1:1")
		p.SetName("10.0.0.1:1", "db1:1")
		nc, _, err := p.Dial(t.Context(), "10.0.0.1:1")
		require.NoError(t, err)
		require.NoError(t, nc.Close())

		n.servers["10.0.0.1:1"].down.Store(true)
		p.SetName("10.0.0.1:1", "db1:1")
		_, _, err = p.Dial(t.Context(), "10.0.0.1:1")
		require.ErrorIs(t, err, syscall.ECONNREFUSED)
	})
}

func TestAddressThatPassesToAnotherServerLeadsThere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := new(network)
		p := n.pool(t, "10.0.0.1", "db1:1", "db2:1")
		for _, name := range []string{"db1:1", "db1:1", "db2:1"} {
			p.SetName("127.0.1.1:1", name)
			_, err := p.Call(t.Context(), "127.0.1.1:1", p.ping)
			require.NoError(t, err)
		}
		require.Equal(t, []string{"db1:1", "db2:1"}, n.dialled)
	})
}

func TestTheAddressThatLeadsToAnotherClusterIsAvoided(t *testing.T) {
	const ip, name = "10.0.0.1:1", "db1:1"
	for _, foreign := range []string{ip, name} {
		ours, theirs := new(member), new(member)
		ours.cluster.Store(1)
		theirs.cluster.Store(2)
		ourAddr, theirAddr := server(t, ours.serve), server(t, theirs.serve)
		var started atomic.Bool
		p := testPool(t, func(o *Options) {
			admitFirstCluster(o)
			o.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
				switch {
				case addr == foreign:
					return new(net.Dialer).DialContext(ctx, network, theirAddr)
				case started.Load():
					return new(net.Dialer).DialContext(ctx, network, ourAddr)
				}
				return nil, syscall.ECONNREFUSED
			}
		})
		p.SetName(ip, name)
		_, err := p.Call(t.Context(), ip, p.ping)
		require.ErrorIs(t, err, ErrOtherCluster, foreign)

		started.Store(true)
		require.Eventually(t, func() bool {
			_, err := p.Call(t.Context(), ip, p.ping)
			return err == nil
		}, time.Minute, time.Millisecond, foreign)
		require.Zero(t, theirs.others.Load(), foreign)
	}
}
