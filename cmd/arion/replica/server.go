// Package replica assembles a replica server from its parts: identity, raft, gossip, storage, the shard host,
// the gate and the fronts. It is the only package that imports both the fronts and the packages under the
// top-level replica directory.
package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/config"
	arionfront "github.com/arionkv/arion/front/arion"
	"github.com/arionkv/arion/front/oxia"
	"github.com/arionkv/arion/front/pegasus"
	"github.com/arionkv/arion/front/redis"
	"github.com/arionkv/arion/front/thrift"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/clock"
	"github.com/arionkv/arion/internal/disks"
	"github.com/arionkv/arion/internal/gossip"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/internal/listen"
	"github.com/arionkv/arion/internal/machine"
	"github.com/arionkv/arion/internal/node"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/internal/tracing"
	"github.com/arionkv/arion/internal/tracing/otlp"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/replica/bulkload"
	"github.com/arionkv/arion/replica/console"
	"github.com/arionkv/arion/replica/console/history"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/inbound"
	"github.com/arionkv/arion/replica/inventory"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/peer"
	"github.com/arionkv/arion/replica/probe"
	"github.com/arionkv/arion/replica/read"
	"github.com/arionkv/arion/replica/route"
	"github.com/arionkv/arion/replica/saver"
	"github.com/arionkv/arion/replica/service"
	"github.com/arionkv/arion/replica/shard"
	"github.com/arionkv/arion/replica/storage"
	"github.com/arionkv/arion/replica/throttle"
)

// Deps contains the dependencies that the enclosing process provides to a replica server.
type Deps struct {
	node.Deps
	Opener engine.Opener
	// OpenForeign opens an Apache Pegasus database during a restore.
	OpenForeign func(dir string) (engine.Foreign, error)
	// ReadTable reads the input files of a bulk load.
	ReadTable bulkload.ReadTable
	// Also is an optional second listener, which serves the same protocols as the main port. The server closes
	// it.
	Also net.Listener
	// Linger makes Close first redirect clients to the new leaders, which takes a few seconds. Set it if the
	// rest of the cluster keeps running after this server stops.
	Linger bool
	// LogRetention, if not 0, replaces logRetention. It is for tests.
	LogRetention time.Duration
}

// logRetention is the time within which a write, and so the value of a deleted record, leaves the raft log's files;
// docs/operating/erasure.md states it. A follower that has missed writes for a quarter of it may need a snapshot.
const logRetention = 24 * time.Hour

// Server is a running replica server.
type Server struct {
	node      *node.Node
	cfg       *config.Config
	log       *logrus.Entry
	stores    store.Options
	clock     *clock.Clock
	listener  net.Listener
	raft      *raft.Host
	gossip    *gossip.Gossip
	pool      *rpc.Pool
	prober    *probe.Prober
	forwards  *rpc.Pool   // connections for forwarding requests to other servers
	questions *rpc.Pool   // connections for route.Router.Ask and table lookups
	metas     *peer.Peers // relays Aerospike clients' changes to the meta servers
	host      *host.Host
	saver     *saver.Saver
	throttle  *throttle.Registry
	console   *console.Console
	history   *history.Recorder
	gate      *gate.Gate
	router    *route.Router
	local     *inventory.Inventory
	records   *pegasus.Records
	ordered   *oxia.Server
	linger    bool            // see Deps.Linger
	tracer    *tracing.Tracer // nil if tracing is off
	rpc       *listen.Server
	served    chan error
	self      int64      // this node's id
	editing   wait.Mutex // serialises editSetting
	// addresses maps the id of every replica server to its address, as reported by the meta servers.
	addresses atomic.Pointer[map[int64]string]

	closeOnce sync.Once
	closeErr  error
}

// Open starts a replica server and returns once it is listening. The server may not have reached a meta
// server yet; use Ready to check.
//
// Components are opened in dependency order. The node's new incarnation (its "life") is recorded together
// with the raft log position before any replica can append to the log. Connections are accepted last.
func Open(ctx context.Context, cfg *config.Config, deps Deps) (_ *Server, err error) {
	n, err := node.New(cfg, deps.Deps)
	if err != nil {
		return nil, err
	}
	s := &Server{node: n, cfg: cfg, log: deps.Log.WithField("component", "replica"), served: make(chan error, 1)}
	if s.stores, err = store.Configured(cfg.Backup.Dir, cfg.Backup.KeyFile); err != nil {
		return nil, err
	}
	s.addresses.Store(&map[int64]string{})
	defer func() {
		if err != nil {
			_ = s.Close(context.Background())
		}
	}()
	// Bind the port before touching the disk, so that a second server started by mistake fails here without
	// harm.
	if s.listener, err = deps.Env.Listen(cfg.RPC.Listen); err != nil {
		return nil, fmt.Errorf("rpc port: %w", err)
	}
	if s.tracer, err = otlp.FromEnvironment(ctx, cfg.RPCAddress(), s.log); err != nil {
		return nil, err
	}
	id, err := identity.OpenIn(deps.Env, cfg.Node.Dir, identity.RoleReplica, cfg.Node.Cluster)
	if err != nil {
		return nil, err
	}
	layout, err := s.openDisks(id)
	if err != nil {
		return nil, err
	}
	if s.clock, err = clock.OpenIn(deps.Env, cfg.Node.Dir, s.log, deps.Registry); err != nil {
		return nil, err
	}
	if s.raft, err = s.node.OpenRaft(raft.Options{
		Dir: filepath.Join(cfg.Node.Dir, identity.RaftDir), Address: cfg.RaftAddress(), NodeID: int64(id.NodeID), SyncInterval: cfg.Raft.SyncInterval,
		LogRetention: cmp.Or(deps.LogRetention, logRetention),
	}); err != nil {
		return nil, err
	}
	if id, err = id.Begin(cfg.Node.Dir, s.raft.LogPosition()); err != nil {
		return nil, err
	}
	s.self = int64(id.NodeID)
	endpoint := s.node.Endpoint(arion.NodeRole_REPLICA, id)
	endpoint.Life = id.Life()
	ignore := func(int64, []*arion.ReplicaReport, bool) {} // only meta servers track shard reports
	if s.gossip, err = s.node.OpenGossip(endpoint, nil, ignore); err != nil {
		return nil, err
	}
	s.pool = s.node.Pool()
	if err := s.openHost(deps, endpoint, id, layout); err != nil {
		return nil, err
	}
	if err := s.registerGauges(deps.Registry); err != nil {
		return nil, err
	}
	s.serve(deps, endpoint)
	if err := s.node.ServeLoopback(s.rpc); err != nil {
		return nil, err
	}
	if err = s.node.ServeAnonymous(s.rpc); err != nil {
		return nil, err
	}
	s.log.WithFields(logrus.Fields{"rpc": endpoint.RPCAddress, "node_id": id.NodeID.String(), "life": fmt.Sprintf("%016x", id.Life())}).
		Info("replica server started")
	return s, nil
}

// learn stores the cluster id and the node addresses sent by the meta servers. Addresses from
// gossip are not trusted: a process started on a copy of a node's directory would announce the same
// id and divert that node's traffic.
func (s *Server) learn(clusterID int64, nodes []*arion.NodeEndpoint) {
	s.raft.SetCluster(clusterID)
	addresses, ports := make(map[int64]string, len(nodes)), make(map[int64]string, len(nodes))
	for _, n := range nodes {
		addresses[n.NodeID], ports[n.NodeID] = n.RaftAddress, n.RPCAddress
	}
	s.addresses.Store(&ports)
	s.prober.SetNodes(nodes)
	if err := s.raft.SetAddresses(addresses); err != nil {
		s.log.WithError(err).Warn("cannot save the addresses of other nodes to disk")
	}
}

// openHost creates the background job scheduler and starts the host, which takes ownership of the scheduler.
func (s *Server) openHost(deps Deps, endpoint *arion.NodeEndpoint, id identity.Identity, layout *disks.Layout) error {
	scheduler := jobs.New(jobs.Options{
		Rate: int64(s.cfg.Raft.SnapshotRate), Processors: machine.Processors(), Capacity: machine.Capacity,
	})
	log := deps.Log.WithField("component", "host")
	disk := storage.NewDisk(disks.LogHome(s.cfg.Node.Dir), int64(s.cfg.Replica.DiskLowWater), log)
	open, err := s.opener(deps, scheduler, disk)
	if err != nil {
		return err
	}
	s.throttle = throttle.NewRegistry()
	s.prober = probe.Start(endpoint.NodeID, s.node.Trust.Pool())
	s.host, err = host.Open(host.Options{
		Dir: s.cfg.Node.Dir, Cluster: s.cfg.Node.Cluster, Endpoint: endpoint, Metas: s.cfg.Meta.Servers,
		Pool: s.pool, Open: open, Clock: s.clock,
		Scans:     read.NewContextTable(read.DefaultContextOptions()),
		RemoveLog: s.removeLog, Members: s.raft.CommittedMembers,
		Learn: s.learn, Publish: s.gossip.SetReports, Links: s.prober.Links,
		Usage: usageMeter(s.cfg, deps.Env.Clock != nil),
		LogEnd: func(group, replicaID int64) (shard.LogEnd, error) {
			return shard.EndOfLog(s.raft, group, replicaID)
		},
		CommitAll: func(group, replicaID int64) error { return s.raft.CommitAll(uint64(group), uint64(replicaID)) },
		Life: host.Life{
			Lives: id.Lives, Log: s.raft.LogPosition, Accepted: func() error { return id.Accepted(s.cfg.Node.Dir) },
		},
		Layout: layout, Jobs: scheduler, Env: deps.Env, ReadTable: deps.ReadTable,
		Disk: disk, SetUnfit: s.raft.SetUnfit,
		Troubles: []func() error{
			disk.Trouble, host.SlowLog(s.raft.LogDelay), s.raft.SlowDisk, host.OutOfDescriptors(),
		},
		Throttles:   s.throttle,
		Stores:      s.stores,
		Engines:     deps.Opener,
		OpenForeign: deps.OpenForeign,
		Tasks:       &s.node.Tasks,
		Log:         log,
	})
	return err
}

// serve creates the gate, the router and the fronts for all protocols, and starts accepting connections. The
// host must be open.
func (s *Server) serve(deps Deps, endpoint *arion.NodeEndpoint) {
	s.openConsole(deps)
	commands := s.node.Commands("replica")
	s.console.Register(commands)
	s.node.OpenGuard(s.host.Rules)
	// a separate pool, because many forwarded requests may be waiting for a leader
	s.forwards = s.node.Trust.PoolWithin(s.host.ClusterID, true)
	// questions also go to servers that report no cluster id, such as a new one before its first sync
	s.questions = s.node.Trust.PoolWithin(s.host.ClusterID, false)
	s.gate = gate.New(gate.Options{
		Host: s.host, Tracer: s.tracer, Guard: s.node.Guard,
		Log: deps.Log.WithField("component", "gate"), Registerer: deps.Registry,
	})
	s.router = route.New(route.Options{
		Gate: s.gate, Host: s.host, Node: s.self, Address: endpoint.RPCAddress, Cluster: gossipView{s},
		Peers: peer.NewWithPools(s.forwards, s.questions, s.host.Metas), Registerer: deps.Registry,
	})
	s.local = inventory.New(s.host, deps.Registry)
	duplicates := inbound.New(s.gate, s.host)
	commands.Add(s.gate.SlowLog())
	commands.Add(s.gate.HotQueries())
	commands.Add(s.gate.IndexUse())
	s.history = s.startHistory()
	s.history.Register(commands)
	mux := rpc.NewMux()
	mux.CheckNames(func(r *rpc.Request) bool { return s.gate.Renamed(r.Who(), r.AppID, r.NameTag) })
	peer.Register(mux, s.router)
	s.router.Answer(feedStartsTopic, s.answerFeedStarts)
	s.records = pegasus.NewRecords(pegasus.Options{Gate: s.gate, Router: s.router, Inventory: s.local, Inbound: duplicates, Server: endpoint.RPCAddress})
	s.records.Peers, s.linger = s.peers, deps.Linger
	s.records.Register(mux)
	arionfront.New(s.gate, s.local, duplicates).Register(mux)
	arionfront.RegisterTransactions(mux, s.router)
	s.saver = saver.New(saver.Options{
		Open: s.stores.OpenGuarded, Key: s.stores.Key, Node: endpoint.RPCAddress,
		Jobs: s.host.Jobs(), Log: deps.Log.WithField("component", "backup"),
	})
	calls := service.New(service.Options{
		Host: s.host, Guard: s.node.Guard, Endpoint: endpoint, Commands: commands, Saver: s.saver, Stores: s.stores,
	})
	calls.Register(mux)
	s.ordered = oxia.New(oxia.Options{
		Gate: s.gate, Router: s.router, Inventory: s.local, Env: deps.Env, Clock: s.clock, Self: endpoint.RPCAddress,
		MaxBytes: int64(s.cfg.RPC.MaxInFlightBytes), Log: deps.Log.WithField("component", "oxia"),
	})
	prepareLua(s.cfg.ScriptMemory(), deps.Log.WithField("component", "lua"))
	redisFront := redis.New(redis.Options{
		Gate: s.gate, Router: s.router, MaxBytes: int64(s.cfg.RPC.MaxInFlightBytes), Now: s.clock.Now, Self: endpoint.RPCAddress, Peers: s.peers,
		Log: deps.Log.WithField("component", "redis"), Registerer: deps.Registry,
	})
	thriftFront := thrift.New(thrift.Options{
		Gate: s.gate, Router: s.router, MaxBytes: int64(s.cfg.RPC.MaxInFlightBytes),
	})
	s.rpc = s.node.Port(mux, s.http(deps), thriftFront, s.aerospike(deps, endpoint), s.ordered, redisFront)
	go func() { s.served <- s.rpc.Serve(s.listener) }()
	if deps.Also != nil {
		go func() { // returns when s.rpc is closed
			if err := s.rpc.Serve(deps.Also); err != nil {
				s.log.WithError(err).Error("stopped serving the additional port")
			}
		}()
	}
}

// Addr returns the address that is advertised to clients.
func (s *Server) Addr() string { return s.cfg.RPCAddress() }

// Ready returns nil if the node has the replicas that the meta servers have assigned to it, and is able to
// write.
func (s *Server) Ready() error {
	if err := s.raft.LogStuck(); err != nil {
		return err
	}
	return s.host.Ready()
}

// Close stops the server. Clients depend on the order of the steps:
//
//  1. Throttled requests are released, and new requests are no longer throttled.
//  2. New connections and requests are rejected, requests in progress finish, and open scans are handed over.
//  3. Leadership is transferred, and the replicas are flushed and closed.
//  4. The node leaves the gossip cluster, so that other nodes need not wait for a probe to fail.
//  5. Raft is closed, and the final log position is reported to the meta servers.
//  6. Connections to other servers are closed.
//
// If Deps.Linger is set, redirectClients runs first. Later calls to Close wait for the first call and return
// its result.
func (s *Server) Close(ctx context.Context) error {
	s.closeOnce.Do(func() { s.closeErr = s.close(ctx) })
	return s.closeErr
}

// close implements Close. It also cleans up after a failed Open, so any component may be nil.
func (s *Server) close(ctx context.Context) error {
	var errs []error
	if s.linger {
		s.redirectClients(ctx)
	}
	if s.throttle != nil {
		s.throttle.Close()
	}
	if s.rpc != nil {
		errs = append(errs, s.rpc.Close(ctx))
		<-s.served
		s.records.HandOverScans(ctx)
	} else if s.listener != nil {
		errs = append(errs, s.listener.Close())
	}
	s.history.Close()
	if s.gate != nil {
		s.router.Close()
		s.gate.Close()
	}
	s.tracer.Close()
	if s.saver != nil {
		s.saver.Close()
	}
	if s.host != nil {
		errs = append(errs, s.host.Close())
	}
	if s.gossip != nil {
		errs = append(errs, s.gossip.Leave(leaveTimeout), s.gossip.Close())
	}
	if s.raft != nil {
		err := s.raft.Close()
		if err == nil && s.host != nil { // reading the position of a stuck log could block for ever
			s.host.ReportStop()
		}
		errs = append(errs, err)
	}
	if s.prober != nil {
		s.prober.Close()
	}
	for _, p := range []*rpc.Pool{s.forwards, s.questions, s.pool} {
		if p != nil {
			p.Close()
		}
	}
	return errors.Join(errs...)
}

// leaveTimeout limits how long Close waits to announce that the node is leaving the gossip cluster.
const leaveTimeout = 500 * time.Millisecond
