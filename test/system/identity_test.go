package system

import (
	"context"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/test/cluster"
)

// neighbours are two clusters with the same tables. For the clients of open, addresses can pass from one to the other.
type neighbours struct {
	t             *testing.T
	prod, staging *cluster.Cluster

	mu     sync.Mutex
	passed map[string]string
	conns  []net.Conn
}

func runNeighbours(t *testing.T, metas int, test func(*testing.T, *neighbours)) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		start := func(name string) *cluster.Cluster {
			c := w.Start(cluster.Options{Name: name, Metas: metas, Replicas: 1})
			conn := c.Connect()
			for _, model := range []string{"records", "bins"} {
				o := admin.CreateOptions{Replicas: 1, Envs: map[string]string{"storage.model": model}}
				_, err := admin.New(conn).CreateTable(t.Context(), model, o)
				require.NoError(t, err)
			}
			require.NoError(t, conn.Table("records").Set(t.Context(), []byte("owner"), nil, []byte(name)))
			return c
		}
		test(t, &neighbours{t: t, prod: start("prod"), staging: start("staging")})
	})
}

// pass lets the addresses of these servers of prod, and of no others, lead to staging. All connections end.
func (n *neighbours) pass(servers ...string) {
	n.mu.Lock()
	n.passed = map[string]string{}
	for _, name := range servers {
		n.passed[n.prod.Addr(name)] = n.staging.Addr(name)
	}
	for _, conn := range n.conns {
		conn.Close()
	}
	n.mu.Unlock()
	time.Sleep(time.Second)
}

func (n *neighbours) dial(ctx context.Context, _, addr string) (net.Conn, error) {
	n.mu.Lock()
	if n.passed[addr] != "" {
		addr = n.passed[addr]
	}
	n.mu.Unlock()
	conn, err := n.prod.Dial(ctx, addr)
	if err == nil {
		n.mu.Lock()
		n.conns = append(n.conns, conn)
		n.mu.Unlock()
	}
	return conn, err
}

func (n *neighbours) open(metas []string, o ...client.Option) *client.Client {
	return cluster.Connect(n.t, metas, append(o, client.WithDialer(n.dial))...)
}

// requireReaches checks which cluster answers a read, and which an administrative call.
func (n *neighbours) requireReaches(c *client.Client, name string) {
	n.t.Helper()
	value, err := c.Table("records").Get(n.t.Context(), []byte("owner"), nil)
	require.NoError(n.t, err)
	require.Equal(n.t, name, string(value))
	facts, err := admin.New(c).ClusterInfo(n.t.Context())
	require.NoError(n.t, err)
	require.Equal(n.t, name, facts.Get("cluster_name"))
}

func TestNothingIsSentToANodeOfAnotherCluster(t *testing.T) {
	runNeighbours(t, 1, func(t *testing.T, n *neighbours) {
		ctx, node := t.Context(), n.prod.Addr("replica1")
		idle := n.open(n.prod.Metas())
		n.requireReaches(idle, "prod")
		n.pass("replica1")
		for _, c := range []*client.Client{idle, n.open(n.prod.Metas())} {
			_, err := c.HTTPGet(ctx, node, "/metrics") //nolint:bodyclose // there is no response
			require.ErrorIs(t, err, client.ErrOtherCluster)
			err = c.Table("records").Set(ctx, []byte("owner"), nil, []byte("stray"))
			require.ErrorContains(t, err, "another cluster")
			require.True(t, client.IsRetryable(err) && !client.IsUnknownOutcome(err), err)

			_, err = admin.New(c).RemoteCommand(ctx, node, "server-info")
			require.ErrorIs(t, err, client.ErrOtherCluster)
			require.False(t, admin.IsUnknownOutcome(err))
			_, err = c.Table("bins").Bins(ctx)
			require.ErrorIs(t, err, client.ErrOtherCluster)
			_, err = c.Dial(ctx, node)
			require.ErrorIs(t, err, client.ErrOtherCluster)
		}

		forwards := rpc.NewPool(rpc.PoolOptions{Dial: n.dial, Cluster: idle.ClusterID})
		defer forwards.Close()
		err := forwards.Call(ctx, node, frame.RPCArionStatus, arion.NewStatusRequest(), arion.NewStatusResponse())
		require.ErrorIs(t, err, rpc.ErrUnreachable)

		n.requireReaches(n.staging.Connect(), "staging")
		n.pass()
		n.requireReaches(idle, "prod")

		_, stderr, status := n.prod.Shell(ctx, "server_info", "-l", n.staging.Addr("replica1"))
		require.Zero(t, status, "an address that the cluster does not list is the user's own choice")
		require.Contains(t, stderr, "belongs to another cluster")
	})
}

func TestOneMetaAddressDoesNotChangeTheCluster(t *testing.T) {
	runNeighbours(t, 3, func(t *testing.T, n *neighbours) {
		idle := n.open(n.prod.Metas())
		n.requireReaches(idle, "prod")
		n.pass("meta1")
		n.requireReaches(idle, "prod")
		for range 10 {
			n.requireReaches(n.open(n.prod.Metas()), "prod")
		}

		n.prod.Stop("meta2")
		n.prod.Stop("meta3")
		for range 3 {
			_, err := admin.New(idle).ClusterInfo(t.Context())
			require.Error(t, err, "also while the other meta servers are down")
		}
	})
}

func TestClientDoesNotFollowAClusterThatReplacesItsOwn(t *testing.T) {
	for name, tc := range map[string]struct {
		metas  int
		passed []string
	}{
		"at the same addresses":    {1, []string{"meta1", "replica1"}},
		"with other nodes":         {3, []string{"meta1", "meta2", "meta3"}},
		"at most of its addresses": {3, []string{"meta2", "meta3"}},
	} {
		t.Run(name, func(t *testing.T) {
			runNeighbours(t, tc.metas, func(t *testing.T, n *neighbours) {
				idle := n.open(n.prod.Metas())
				n.requireReaches(idle, "prod")
				known := client.WithKnownCluster(idle.ClusterID(), idle.MetaServers(t.Context()))
				for _, server := range n.prod.Names() {
					n.prod.PowerOff(server)
				}
				n.pass(tc.passed...)
				err := idle.Table("records").Set(t.Context(), []byte("owner"), nil, []byte("stray"))
				require.ErrorIs(t, err, client.ErrOtherCluster)
				require.ErrorContains(t, err, "reopen the client")
				_, err = client.Open(t.Context(), n.prod.Metas(), known, client.WithDialer(n.dial))
				require.ErrorIs(t, err, client.ErrOtherCluster)
				n.requireReaches(n.open(n.prod.Metas()), "staging")
			})
		})
	}
}

// A duplication resumes in this way.
func TestLearntMetaAddressesDoNotChooseTheCluster(t *testing.T) {
	runNeighbours(t, 3, func(t *testing.T, n *neighbours) {
		given := n.prod.Metas()[:1]
		first := n.open(given)
		known := client.WithKnownCluster(first.ClusterID(), first.MetaServers(t.Context()))
		for _, passed := range [][]string{{"meta2", "meta3"}, {"meta1"}} {
			n.pass(passed...)
			n.requireReaches(n.open(given, known), "prod")
		}
	})
}
