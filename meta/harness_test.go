package meta

import (
	"context"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/config"
	pegasus "github.com/arionkv/arion/front/pegasus/admin"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/env"
	"github.com/arionkv/arion/internal/listen"
	"github.com/arionkv/arion/internal/node"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/test/memnet"
)

const patience = 30 * time.Second

func testLog(t *testing.T) *logrus.Entry {
	if os.Getenv("ARION_TEST_LOG") == "" {
		return obs.Discard()
	}
	return obs.NewLogger("debug", "text", os.Stderr).WithField("test", t.Name())
}

// cluster is some meta servers and fake replica servers on one simulated host.
type cluster struct {
	t     *testing.T
	host  *memnet.Host
	ports int // given out so far
	confs []*config.Config
	metas []*Server
	nodes []*fakeNode
	pool  *rpc.Pool
}

// withCluster runs a test in virtual time.
func withCluster(t *testing.T, metas, nodes int, test func(*testing.T, *cluster)) {
	t.Helper()
	memnet.Run(t, func(t *testing.T, n *memnet.Network) {
		t.Cleanup(func() { time.Sleep(5 * time.Minute) }) // for goroutines that outlive their servers, such as gossip's probes
		test(t, newCluster(t, n.Host(netip.MustParseAddr("127.1.0.1")), metas, nodes))
	})
}

// address returns a new RPC address.
func (c *cluster) address() string {
	c.ports++
	return netip.AddrPortFrom(c.host.Addr(), uint16(config.DefaultMetaPort+c.ports)).String()
}

func (c *cluster) deps() Deps { return Deps{Log: testLog(c.t), Env: env.Env{Network: c.host}} }

func (c *cluster) trust() node.Trust { return node.Trust{}.In(c.deps().Env) }

// browser follows no redirection.
func (c *cluster) browser() *http.Client {
	return &http.Client{
		Transport:     &http.Transport{DialContext: c.host.Dial, DisableKeepAlives: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

func newCluster(t *testing.T, host *memnet.Host, metas, nodes int) *cluster {
	t.Helper()
	c := &cluster{t: t, host: host, pool: rpc.NewPool(rpc.PoolOptions{Dial: host.Dial})}
	t.Cleanup(c.pool.Close)
	var servers []string
	for range metas {
		servers = append(servers, c.address())
	}
	for i := range metas {
		conf := config.Default()
		conf.Node.Dir, conf.Node.Cluster = t.TempDir(), "test"
		conf.RPC.Listen, conf.RPC.Advertise = servers[i], ""
		conf.Meta.Servers = servers
		conf.Raft.Tick = 20 * time.Millisecond
		c.confs, c.metas = append(c.confs, conf), append(c.metas, nil)
		c.start(i)
	}
	for i := range nodes {
		c.nodes = append(c.nodes, c.newFakeNode(int64(i)+1, servers))
	}
	return c
}

func (c *cluster) start(i int) {
	c.t.Helper()
	deps := c.deps()
	deps.Registry = prometheus.NewRegistry()
	s, err := Open(context.Background(), c.confs[i], deps, pegasus.Serve)
	require.NoError(c.t, err)
	c.metas[i] = s
	c.t.Cleanup(func() { c.stop(i, s) })
}

func (c *cluster) stop(i int, s *Server) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	if err := s.Close(ctx); err != nil {
		c.t.Logf("close meta %d: %v", i, err)
	}
}

// leader waits for a leader that all nodes report to, and returns its place.
func (c *cluster) leader() int {
	c.t.Helper()
	at := -1
	require.Eventually(c.t, func() bool {
		at = -1
		for i, s := range c.metas {
			if s != nil && s.Leading() {
				at = i
			}
		}
		return at >= 0 && c.metas[at].aliveNodes() == len(c.nodes)
	}, patience, 10*time.Millisecond, "a leader that knows all nodes")
	return at
}

func (c *cluster) call(meta int, name string, arg, result frame.Message) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	return c.pool.Call(ctx, c.confs[meta].RPC.Listen, name, arg, result)
}

func (c *cluster) must(meta int, name string, arg, result frame.Message) {
	c.t.Helper()
	require.NoError(c.t, c.call(meta, name, arg, result))
}

// fakeNode answers and asks as a replica server does. Its raft groups agree by decree: the first replica of a partition
// leads, in a term that the test sets.
type fakeNode struct {
	endpoint *arion.NodeEndpoint
	metas    []string
	pool     *rpc.Pool
	server   *listen.Server
	cancel   context.CancelFunc
	done     sync.WaitGroup
	poke     chan struct{}

	mu      sync.Mutex
	version int64
	obeyed  *arion.CatalogPosition
	log     int64 // position
	held    []*arion.ReplicaAssignment
	tables  map[int32]*arion.TableConfig
	term    int64
	mute    bool // reports nothing about its replicas
	extra   []*arion.ReplicaReport
	instead map[int32]*arion.ReplicaReport // by partition, in place of the report by decree
	moves   []*arion.ChangeMemberRequest
	lastErr code.Code
	hint    string
	gone    []*arion.ReplicaRef
	cluster string
	others  []*arion.NodeEndpoint        // all nodes, as the metas know them
	catalog []byte                       // of the catalog
	copied  int64                        // its index
	claim   func(*arion.CatalogPosition) // changes what it says to have obeyed
}

func (c *cluster) newFakeNode(id int64, metas []string) *fakeNode {
	t := c.t
	t.Helper()
	l, err := c.host.Listen("tcp", c.address())
	require.NoError(t, err)
	n := &fakeNode{
		endpoint: &arion.NodeEndpoint{NodeID: id, Role: arion.NodeRole_REPLICA, Boot: 1, Life: 10*id + 1, RPCAddress: l.Addr().String(),
			RaftAddress: "127.0.0.1:1", GossipAddress: "127.0.0.1:2", Version: "test", ReleaseLevel: version.Level},
		metas: metas, pool: rpc.NewPool(rpc.PoolOptions{Dial: c.host.Dial}), poke: make(chan struct{}, 1), term: 2, cluster: "test",
	}
	mux := rpc.NewMux()
	mux.Handle("RPC_ARION_POKE", func(req *rpc.Request) {
		n.wake()
		req.Reply(&arion.PokeResponse{Err: base.ErrorCodeOf(code.OK)})
	})
	mux.Handle("RPC_ARION_CHANGE_MEMBER", func(req *rpc.Request) {
		q := arion.NewChangeMemberRequest()
		if req.DecodeOrFail(q) {
			n.mu.Lock()
			n.moves = append(n.moves, q)
			n.mu.Unlock()
			req.Reply(&arion.ChangeMemberResponse{Err: base.ErrorCodeOf(code.OK)})
		}
	})
	mux.Handle("RPC_ARION_STATUS", func(req *rpc.Request) {
		replicas := n.request().Replicas
		n.mu.Lock()
		defer n.mu.Unlock()
		req.Reply(&arion.StatusResponse{Err: base.ErrorCodeOf(code.OK), Node: n.endpoint, Log: n.log, Replicas: replicas})
	})
	mux.Handle(frame.RPCArionHoldings, func(req *rpc.Request) { req.Reply(n.holdings()) })
	n.server = rpc.NewPort(rpc.Options{Mux: mux})
	ctx, cancel := context.WithCancel(context.Background())
	n.cancel = cancel
	n.done.Add(2)
	go func() { defer n.done.Done(); _ = n.server.Serve(l) }()
	go func() { defer n.done.Done(); n.run(ctx) }()
	t.Cleanup(n.close)
	return n
}

func (n *fakeNode) wake() {
	select {
	case n.poke <- struct{}{}:
	default:
	}
}

func (n *fakeNode) close() {
	n.cancel()
	_ = n.server.Close(context.Background())
	n.done.Wait()
	n.pool.Close()
}

func (n *fakeNode) run(ctx context.Context) {
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for {
		n.sync(ctx)
		time.Sleep(time.Millisecond) // a node that gets news at every SYNC would keep time from passing
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-n.poke:
		}
	}
}

func (n *fakeNode) sync(ctx context.Context) {
	n.mu.Lock()
	metas := slices.Clone(n.metas)
	n.mu.Unlock()
	for _, addr := range metas {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		r := arion.NewSyncResponse()
		err := n.pool.Call(ctx, addr, "RPC_ARION_SYNC", n.request(), r)
		cancel()
		if err != nil || r.Err.Code() == code.ForwardToOthers {
			continue
		}
		n.take(r)
		return
	}
}

func (n *fakeNode) take(r *arion.SyncResponse) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.hint, n.gone = r.Hint, r.Gone
	if len(r.Catalog) > 0 {
		n.catalog, n.copied = r.Catalog, r.CatalogIndex
	}
	if n.lastErr = r.Err.Code(); n.lastErr != code.OK || r.Unchanged {
		return
	}
	n.obeyed, n.others = r.Position, r.Nodes
	n.version, n.held, n.tables = r.Version, r.Replicas, map[int32]*arion.TableConfig{}
	for _, t := range r.Tables {
		n.tables[t.TableID] = t
	}
	n.wake() // as the real one: what it does now, it reports at once
}

func (n *fakeNode) request() *arion.SyncRequest {
	n.mu.Lock()
	defer n.mu.Unlock()
	q := &arion.SyncRequest{Node: n.endpoint, KnownVersion: n.version, Replicas: []*arion.ReplicaReport{}, Disk: &arion.DiskStat{},
		ClusterName: n.cluster, Obeyed: &arion.CatalogPosition{}, Lives: []*arion.NodeLife{{Number: n.endpoint.Life}}, Log: n.log, CatalogCopy: n.copied}
	if n.obeyed != nil {
		*q.Obeyed = *n.obeyed
	}
	if n.claim != nil {
		n.claim(q.Obeyed)
	}
	q.Replicas = append(q.Replicas, n.extra...)
	for _, a := range n.held {
		if n.mute || len(a.InitialMembers) == 0 {
			continue
		}
		if r := n.instead[a.Shard]; r != nil {
			q.Replicas = append(q.Replicas, r)
			continue
		}
		q.Replicas = append(q.Replicas, &arion.ReplicaReport{
			TableID: a.TableID, TableNumber: a.TableNumber, Shard: a.Shard, Group: a.Group, ReplicaID: a.ReplicaID, State: arion.ReplicaState_SERVING,
			Term: n.term, LeaderReplicaID: a.InitialMembers[0].ReplicaID, AppliedIndex: 7,
		})
	}
	return q
}

func (n *fakeNode) set(f func()) {
	n.mu.Lock()
	f()
	n.mu.Unlock()
	n.wake()
}

func (n *fakeNode) lookup(f func() bool) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return f()
}

// aliveNodes counts the replica servers that this server holds alive. Only the leader's count means anything.
func (s *Server) aliveNodes() int {
	n := 0
	for _, node := range s.group.State().Nodes() {
		if s.tracker.Alive(node.ID) {
			n++
		}
	}
	return n
}
