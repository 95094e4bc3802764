// Package gatetest gives the tests of fronts a real gate without a cluster: shards of one replica
// in memory. The test plays the meta servers and gossip.
package gatetest

import (
	"context"
	"fmt"
	"maps"
	"math"
	"net"
	"net/netip"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/clock"
	"github.com/arionkv/arion/internal/env"
	"github.com/arionkv/arion/internal/listen"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/inbound"
	"github.com/arionkv/arion/replica/inventory"
	"github.com/arionkv/arion/replica/read"
	"github.com/arionkv/arion/replica/route"
	"github.com/arionkv/arion/replica/shard"
	"github.com/arionkv/arion/replica/storage"
	"github.com/arionkv/arion/replica/throttle"
	"github.com/arionkv/arion/test/memnet"
	"github.com/arionkv/arion/test/ports"
)

// The one table of a Node.
const (
	Table     = 1
	TableName = "t"
)

// Patience bounds waits for conditions.
const Patience = time.Minute

// Ids of the node itself, and of the one that leads what it does not.
const self, other = 1, 2

// firstGroup is the raft group of shard 0; the others follow.
const firstGroup = 100

// Options of a Node. The zero value has one partition of records that everybody may use.
type Options struct {
	Envs map[string]string
	// Shards is also the number of partitions.
	Shards int32
	// Follows makes replicas that never lead.
	Follows bool
	// Rules, as JSON, turn the guard on.
	Rules    string
	DiskFull bool
	// Faults, if set, strike the engines of all shards.
	Faults *faulty.Plan
	// Skew, if set, is added to the node's wall clock.
	Skew func() time.Duration
	// Peers, if set, lets the router forward calls and find other tables.
	Peers route.Peers
	// Engines, if set, replaces the engines in memory.
	Engines engine.Opener
	// Patience is route.Options.TxnTimeout and gate.Options.FeedPatience.
	Patience time.Duration
	// KeepsLeases starts each shard with a lease that outlasts any pause. Otherwise a lease lasts 20 ms. Without one, a
	// read waits for apply, and a query asks that shard separately. It excludes Follows and DiskFull.
	KeepsLeases bool

	env env.Env // see Virtual
}

// Node is a replica server without fronts.
type Node struct {
	Gate      *gate.Gate
	Router    *route.Router
	Inventory *inventory.Inventory
	Inbound   *inbound.Receiver
	Host      *host.Host
	Guard     *auth.Guard
	Clock     *clock.Clock
	Log       *test.Hook // of the gate
	Registry  *prometheus.Registry
	Rules     atomic.Pointer[acl.Rules]

	t     testing.TB
	o     Options
	users sync.Map // names, by the local address that they dial

	mu           sync.Mutex
	config       arion.TableConfig
	gone         bool
	split, child bool // see Split and OpenChild
	leader       string
}

// Start returns a node whose shards are ready. It ends with the test.
func Start(t testing.TB, o Options) *Node {
	t.Helper()
	o.Shards = max(o.Shards, 1)
	if o.Peers == nil {
		o.Peers = NewLinks(t)
	}
	n := &Node{t: t, o: o, Registry: prometheus.NewRegistry(), config: arion.TableConfig{
		TableID: Table, Number: 1, Name: TableName, PartitionCount: o.Shards, ReplicaCount: 3, Version: 1, Envs: o.Envs,
		Routes: []*arion.TableRoute{{ID: Table, PartitionCount: o.Shards}},
	}}
	if links, ok := o.Peers.(*Links); ok {
		links.node = n
	}
	rules, err := acl.ParseRules(o.Rules)
	require.NoError(t, err)
	n.Rules.Store(rules)
	n.Guard = auth.NewGuard(o.Rules != "", n.Rules.Load)
	n.Guard.Peer = n.identify
	n.openHost(t.TempDir())
	log, hook := test.NewNullLogger()
	n.Log, n.Gate = hook, gate.New(gate.Options{Host: n.Host, Guard: n.Guard, Log: logrus.NewEntry(log), Registerer: n.Registry, FeedPatience: o.Patience})
	t.Cleanup(n.Gate.Close)
	n.Router = route.New(route.Options{Gate: n.Gate, Host: n.Host, Node: self, Cluster: n, Peers: o.Peers, Registerer: n.Registry, TxnTimeout: o.Patience})
	t.Cleanup(n.Router.Close)
	n.Inventory, n.Inbound = inventory.New(n.Host, n.Registry), inbound.New(n.Gate, n.Host)
	for p := range o.Shards {
		n.Await("a shard", func() bool {
			r, ok := n.Host.Partition(Table, p)
			return ok && (o.Follows || takesWrites(r)) && (!o.KeepsLeases || r.TryRead())
		})
	}
	return n
}

// Virtual runs a test of one node in virtual time; see memnet.Run. The test calls the gate or the router
// directly: Listen opens a real socket, which would stop that clock.
func Virtual(t *testing.T, o Options, test func(*testing.T, *Node)) {
	t.Helper()
	memnet.Run(t, func(t *testing.T, network *memnet.Network) {
		o.env.Network = network.Host(netip.MustParseAddr("127.0.0.1"))
		test(t, Start(t, o))
	})
}

func takesWrites(r *host.Replica) bool {
	done := make(chan error, 1)
	r.PushClock(func(err error) { done <- err })
	return <-done == nil
}

func (n *Node) openRaft(dir string) *raft.Host {
	const tick = 10 * time.Millisecond
	electionTicks := 5
	if n.o.KeepsLeases { // a new group of one elects its leader at once
		electionTicks = int(Patience / tick)
	}
	h, err := raft.Open(raft.Options{
		Dir: filepath.Join(dir, "raft"), Cluster: "test", NodeID: self, Address: ports.Address(n.t), Env: n.o.env,
		Tick: tick, ElectionTicks: electionTicks, HeartbeatTicks: 1,
		MaxInMemLogBytes: 64 << 20, SyncInterval: time.Second, Log: obs.Discard(),
	})
	require.NoError(n.t, err)
	n.t.Cleanup(func() { require.NoError(n.t, h.Close()) })
	return h
}

func (n *Node) openHost(dir string) {
	log, groups, throttles := obs.Discard(), n.openRaft(dir), throttle.NewRegistry()
	metrics, err := shard.NewMetrics(n.Registry)
	require.NoError(n.t, err)
	n.Clock = clock.New(clock.Options{Log: log, Skew: n.o.Skew})
	var engines engine.Opener = mem.Opener{}
	if n.o.Engines != nil {
		engines = n.o.Engines
	}
	if n.o.Faults != nil {
		engines = faulty.Opener{Base: engines, Plan: n.o.Faults}
	}
	var lowWater int64
	if n.o.DiskFull {
		lowWater = 1 << 60
	}
	n.Host, err = host.Open(host.Options{
		Dir: dir, Endpoint: &arion.NodeEndpoint{NodeID: self}, Metas: []string{"meta"}, Pool: metas{n}, Clock: n.Clock, Log: log,
		Open: func(a *arion.ReplicaAssignment, dir string, _ shard.Replay, hooks host.Hooks) (*shard.Shard, error) {
			return shard.Open(context.Background(), shard.Options{
				Assignment: a, Dir: dir, ParentDir: shard.DirOf(filepath.Dir(dir), Table, 0, self, firstGroup),
				Raft: groups, Opener: engines, Metrics: metrics, Clock: n.Clock, Log: log,
				Changed: hooks.Changed, Configure: hooks.Configure,
			})
		},
		Life:  host.Life{Log: groups.LogPosition, Accepted: func() error { return nil }},
		Learn: func(int64, []*arion.NodeEndpoint) {}, Publish: func([]*arion.ReplicaReport) {}, Members: groups.CommittedMembers,
		Scans: read.NewContextTable(read.ContextOptions{}), Disk: storage.NewDisk(dir, lowWater, log), Throttles: throttles,
	})
	require.NoError(n.t, err)
	n.t.Cleanup(func() {
		throttles.Close()
		require.NoError(n.t, n.Host.Close())
	})
}

// metas answer the host's SYNC.
type metas struct{ *Node }

func (n metas) Call(_ context.Context, _, _ string, arg, result frame.Message) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	resp := result.(*arion.SyncResponse)
	resp.Err, resp.Version = base.ErrorCodeOf(code.OK), n.config.Version
	resp.ReleaseLevel = version.Level
	resp.Position, resp.Judged = &arion.CatalogPosition{}, arg.(*arion.SyncRequest).Obeyed
	if level, ok := n.config.Envs[setting.AuditName]; ok {
		resp.Audited = []*arion.AuditedTable{{TableID: Table, Name: n.config.Name, Audit: level}}
	}
	if n.gone {
		return nil
	}
	resp.Tables = []*arion.TableConfig{new(n.config)}
	members := []*arion.ReplicaMember{{ReplicaID: self, NodeID: self, Voting: true}}
	if n.o.Follows {
		members = append(members, &arion.ReplicaMember{ReplicaID: other, NodeID: other, Voting: true})
	}
	for p := range n.o.Shards {
		s := key.PartitionSlots(p, n.o.Shards)
		resp.Replicas = append(resp.Replicas, &arion.ReplicaAssignment{
			TableID: Table, TableNumber: 1, Shard: p, ReplicaID: self, Group: int64(firstGroup + p), InitialMembers: members,
			FirstSlot: int32(s.From), MadeEnd: int32(s.To), EndSlot: int32(s.To), KeepBelow: int32(s.To),
		})
	}
	if child := *resp.Replicas[0]; n.child {
		child.Shard, child.Group, child.FirstSlot = 1, firstGroup+1, SplitSlot
		child.Base = &arion.SplitBase{Attempt: 1, ParentReplicaID: self, ParentGroup: firstGroup}
		resp.Replicas = append(resp.Replicas, &child)
	}
	if n.split {
		resp.Replicas[0].SplitAt, resp.Replicas[0].SplitAttempt = SplitSlot, 1
	}
	return nil
}

// SplitSlot is the first that Split takes away.
const SplitSlot = 0x8000

// Split has the node's only shard give up its upper half, which nobody serves until OpenChild.
func (n *Node) Split() {
	n.Change(func(*arion.TableConfig) { n.split = true })
	n.Await("the split", func() bool { return n.Host.Route(Table).At(0).Slots().To == SplitSlot })
}

// OpenChild assigns the shard that a Split has made. It does not wait for it.
func (n *Node) OpenChild() { n.Change(func(*arion.TableConfig) { n.child = true }) }

// EachReport implements route.Cluster.
func (n *Node) EachReport(f func(route.Report)) {
	r := route.Report{Table: Table, Node: self, Replica: self}
	if n.Address(other) != "" {
		r.Node, r.Replica, r.Leader, r.Term = other, other, other, math.MaxInt64
	}
	for r.Shard = range n.o.Shards {
		r.Slots = key.PartitionSlots(r.Shard, n.o.Shards)
		f(r)
	}
}

// Address implements route.Cluster.
func (n *Node) Address(int64) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.leader
}

// Await returns once a condition holds.
func (n *Node) Await(what string, holds func() bool) {
	n.t.Helper()
	for end := time.Now().Add(Patience); !holds(); time.Sleep(2 * time.Millisecond) {
		require.True(n.t, time.Now().Before(end), "waited in vain for %s", what)
	}
}

// SetLeader has gossip say that the server at an address leads all shards.
func (n *Node) SetLeader(address string) {
	n.mu.Lock()
	n.leader = address
	n.mu.Unlock()
	n.Await("gossip", func() bool { return n.Router.ShardAt(Table, 0).Leader == address })
}

// Change alters the table, and returns once that is in force.
func (n *Node) Change(change func(*arion.TableConfig)) {
	n.mu.Lock()
	n.config.Envs = maps.Collect(maps.All(n.config.Envs))
	change(&n.config)
	n.config.Version++
	want := n.config.Version
	n.mu.Unlock()
	n.Host.Poke()
	n.Await("the change", func() bool { return n.Host.Tables()[Table].Version >= want })
}

// Set changes a setting of the table; "" removes it.
func (n *Node) Set(name, value string) {
	n.Change(func(c *arion.TableConfig) {
		if c.Envs[name] = value; value == "" {
			delete(c.Envs, name)
		}
	})
	_, err := setting.Parse(n.Host.Tables()[Table].Envs)
	require.NoError(n.t, err)
}

// Drain takes the table away from the node.
func (n *Node) Drain() {
	n.mu.Lock()
	n.gone = true
	n.mu.Unlock()
	n.Host.Poke()
	n.Await("the drain", func() bool { return n.Host.Route(Table) == nil })
}

// AuditLines takes the lines that were logged since the last call, as "user request key: outcome".
func (n *Node) AuditLines() (lines []string) {
	defer n.Log.Reset()
	for _, e := range n.Log.AllEntries() {
		if d := e.Data; d["component"] == "audit" {
			outcome, _, _ := strings.Cut(d["outcome"].(string), ":")
			lines = append(lines, fmt.Sprintf("%s %s %s: %s", d["user"], d["request"], d["hash_key"], outcome))
		}
	}
	return lines
}

// Server is the user that stands for another server of the cluster.
const Server = "server"

func (n *Node) identify(nc net.Conn) cert.Peer {
	user, _ := n.users.Load(nc.LocalAddr().String())
	name, _ := user.(string)
	return cert.Peer{Name: name, Node: name == Server}
}

// User is a caller that has proven a name.
func User(name string) *auth.Caller {
	g := auth.NewGuard(true, nil)
	g.Peer = func(net.Conn) cert.Peer { return cert.Peer{Name: name} }
	nc, _ := net.Pipe()
	return g.Connected(nc)
}

// Port makes the port of the node, with calls and further fronts. It closes with the test.
func (n *Node) Port(mux *rpc.Mux, fronts ...listen.Front) *listen.Server {
	port := rpc.NewPort(rpc.Options{Mux: mux, Guard: n.Guard, Fronts: fronts})
	n.t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), Patience)
		defer cancel()
		require.NoError(n.t, port.Close(ctx))
	})
	return port
}

// Listen returns a new address of a port. Whoever dials it has proven to be that user.
func (n *Node) Listen(port *listen.Server, user string) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(n.t, err)
	n.users.Store(l.Addr().String(), user)
	go func() { _ = port.Serve(l) }() // until the port closes
	return l.Addr().String()
}
