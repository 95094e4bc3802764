// Package meta is the role that knows the cluster: it wires identity, raft, gossip, the catalog's group, the reconciler and
// the rpc server together.
//
// A meta server stores no user records and is not on the path of reads and writes. Its subpackages
// form a control loop:
//
//	catalog    the desired state: tables, shards, nodes; replicated and durable
//	raft       commits commands to the catalog
//	track      the observed state: what nodes report; in memory only
//	reconcile  compares the two on the leader, and takes the next step
//	placement  chooses nodes for replicas and leaders
//
// The others answer requests:
//
//	api        what operators can do, as typed calls
//	dispatch   gets a request to the leader
//	commands   the text commands, which call api as a Front does
//	nodesync   the calls of other servers, above all their reports
//	peer       the calls to other servers
//	gauges     metrics
//
// This package itself looks after the meta servers' own raft group: which replica id a server has
// (member.go), whether its directory is fit to vote (wiped.go, rollback.go), adding and removing
// members (membership.go), and recovery from the loss of a majority (recover.go, collect.go).
package meta

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/clock"
	"github.com/arionkv/arion/internal/gossip"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/internal/listen"
	"github.com/arionkv/arion/internal/node"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/internal/settings"
	"github.com/arionkv/arion/internal/tasks"
	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/backups"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/commands"
	"github.com/arionkv/arion/meta/dispatch"
	"github.com/arionkv/arion/meta/events"
	"github.com/arionkv/arion/meta/gauges"
	"github.com/arionkv/arion/meta/nodesync"
	"github.com/arionkv/arion/meta/peer"
	metaraft "github.com/arionkv/arion/meta/raft"
	"github.com/arionkv/arion/meta/reconcile"
	"github.com/arionkv/arion/meta/rights"
	"github.com/arionkv/arion/meta/track"
)

// leaveTimeout bounds the good-bye to the gossip cluster.
const leaveTimeout = 500 * time.Millisecond

// Deps are what a server gets from its process.
type Deps = node.Deps

// Front adds a protocol for clients to the RPCs and the HTTP pages of a server.
type Front func(*dispatch.Dispatcher, *rpc.Mux, *obs.HTTP)

// Server is a running meta server.
type Server struct {
	node     *node.Node
	cfg      *config.Config
	log      *logrus.Entry
	tasks    *tasks.Board
	id       identity.Identity
	self     *arion.NodeEndpoint
	rollback *rollbackCheck
	// refusal is set by stepOut, and read by Ready on other goroutines.
	refusal  atomic.Pointer[error] // why this server is out of the group, though nobody removed it
	behind   atomic.Pointer[error] // set from the start until catchUp has finished
	listener net.Listener
	tracker  *track.Tracker
	stores   store.Options
	clock    *clock.Clock
	clocks   *clock.Board // of all servers, while this one leads
	raft     raftHost
	group    catalogGroup
	// replicaID is this server's in the group.
	replicaID uint64
	// forms is true while this process takes part in bootstrapping a new group: it was not added to
	// a running one, and its peers have never accepted it. See enough.
	forms      bool
	gossip     *gossip.Gossip
	pool       connections
	peers      peer.Caller // for questions to other meta servers; see peers.go
	dispatcher *dispatch.Dispatcher
	backups    *backups.Scheduler
	rpc        *listen.Server
	served     chan error

	stopLoop context.CancelFunc
	loop     sync.WaitGroup
	closing  sync.Once
	closeErr error
}

// raftHost is the part of *raft.Host that the server uses once it is open.
type raftHost interface {
	HasReplica(shardID, replicaID uint64) bool
	LogPosition() uint64
	LogStuck() error
	SetCluster(id int64)
	WithholdVotes(on bool)
	Close() error
}

// catalogGroup is implemented, and documented, by *metaraft.Group.
type catalogGroup interface {
	api.Group
	Membership(ctx context.Context) (metaraft.Membership, error)
	Know(id uint64, addr string) error
	AddNonVoting(ctx context.Context, id uint64, addr string, index uint64) error
	Promote(ctx context.Context, id uint64, addr string, index uint64) error
	Remove(ctx context.Context, id, index uint64) error
	Transfer(to uint64) error
	Resign(ctx context.Context, to uint64)
	NoteRemoved()
	Failure() error
	Close() error
}

// connections is implemented by *rpc.Pool.
type connections interface {
	peer.Caller
	Close()
}

// Open starts a meta server and returns once it listens. It need not have found the others by then; Ready tells.
func Open(ctx context.Context, cfg *config.Config, deps Deps, front Front) (_ *Server, err error) {
	n, err := node.New(cfg, deps)
	if err != nil {
		return nil, err
	}
	s := &Server{node: n, cfg: cfg, log: deps.Log.WithField("component", "meta"), served: make(chan error, 1)}
	s.tasks = &n.Tasks
	defer func() {
		if err != nil {
			_ = s.Close(context.Background())
		}
	}()
	if s.stores, err = store.Configured(cfg.Backup.Dir, cfg.Backup.KeyFile); err != nil {
		return nil, err
	}
	if !slices.Contains(cfg.Meta.Servers, cfg.RPCAddress()) {
		return nil, fmt.Errorf("meta.servers %v does not contain this server, %s", cfg.Meta.Servers, cfg.RPCAddress())
	}
	// The port first: it is what two servers started by mistake collide on, and nothing on disk has been touched yet.
	if s.listener, err = deps.Env.Listen(cfg.RPC.Listen); err != nil {
		return nil, fmt.Errorf("rpc port: %w", err)
	}
	if s.id, err = identity.OpenIn(deps.Env, cfg.Node.Dir, identity.RoleMeta, cfg.Node.Cluster); err != nil {
		return nil, err
	}
	s.self = s.node.Endpoint(arion.NodeRole_META, s.id)
	if s.clock, err = clock.OpenIn(deps.Env, cfg.Node.Dir, s.log, deps.Registerer()); err != nil {
		return nil, err
	}
	s.clocks = clock.NewBoard()
	s.tracker = track.New(cfg.Meta.SuspectAfter, time.Now)
	s.pool, s.peers = s.node.Pool(), dialer{n.Trust}
	p, err := s.openGroup(ctx)
	if err != nil {
		return nil, err
	}
	if s.gossip, err = s.node.OpenGossip(s.self, s.heardMember, s.heardReport); err != nil {
		return nil, err
	}
	loops, reconciler := s.startLoop(deps)
	s.serve(loops, reconciler, deps, front)
	if err := s.node.ServeLoopback(s.rpc); err != nil {
		return nil, err
	}
	if err = s.node.ServeAnonymous(s.rpc); err != nil {
		return nil, err
	}
	s.log.WithFields(logrus.Fields{"rpc": s.self.RPCAddress, "node_id": s.id.NodeID.String(), "replica": p.ReplicaID, "joined": p.Joined}).
		Info("meta server started")
	return s, nil
}

// configured maps replica ids to raft addresses by the order of meta.servers. This is the initial
// membership of a new group, so all founders must have the same list.
func (s *Server) configured() (map[uint64]string, error) {
	members := map[uint64]string{}
	for i, addr := range s.cfg.Meta.Servers {
		raftAddr, err := config.RaftAddressOf(addr)
		if err != nil {
			return nil, err
		}
		members[uint64(i)+1] = raftAddr
	}
	return members, nil
}

// openGroup starts this server's replica of the catalog. The log is opened first, because the
// checks for a lost or restored directory need its position. The replica starts only after they
// pass and, unless it is alone, with its votes withheld until announce releases them. Started is
// recorded last, so that a crash during the first start is not mistaken for a lost log.
func (s *Server) openGroup(ctx context.Context) (p memberFile, err error) {
	members, err := s.configured()
	if err != nil {
		return p, err
	}
	dir, err := RaftDir(s.cfg.Node.Dir)
	if err != nil {
		return p, err
	}
	host, err := openRaft(s.node, dir)
	if err != nil {
		return p, err
	}
	s.raft = host
	if err := s.beginLife(); err != nil {
		return p, err
	}
	if p, err = s.loadMember(ctx); err != nil {
		return p, err
	}
	s.raft.WithholdVotes(len(s.cfg.Meta.Servers) > 1)
	s.replicaID, s.forms = p.ReplicaID, !p.Joined && s.id.Heard == 0
	group, err := metaraft.Open(metaraft.Options{
		Host: host, ReplicaID: p.ReplicaID, Members: members, Join: p.Joined, ReleaseLevel: s.self.ReleaseLevel,
		Annotate: func(ctx context.Context, state *catalog.State, c catalog.Command) catalog.Command {
			return events.Attach(ctx, state, c, s.clock.Now())
		},
	})
	if err != nil {
		return p, err
	}
	s.group = group
	if p.Started {
		return p, nil
	}
	p.Started = true
	return p, p.write(s.cfg.Node.Dir)
}

// beginLife records this start in the identity file and prepares the rollback check, which reports it to
// the other meta servers.
func (s *Server) beginLife() (err error) {
	if s.id, err = s.id.Begin(s.cfg.Node.Dir, s.raft.LogPosition()); err != nil {
		return err
	}
	if s.rollback, err = openRollbackCheck(s.cfg.Node.Dir); err != nil {
		return err
	}
	s.self.Life = s.id.Life()
	s.rollback.self, s.rollback.lives, s.rollback.log, s.rollback.peers = s.self, s.id.Lives, s.raft.LogPosition, s.peers
	return nil
}

// openRaft opens a raft directory of this meta server. Others find it by its address: the
// settings name it so.
func openRaft(n *node.Node, dir string) (*raft.Host, error) {
	address, err := config.RaftAddressOf(n.Config.RPCAddress())
	if err != nil {
		return nil, err
	}
	return n.OpenRaft(raft.Options{Dir: dir, Address: address})
}

func (s *Server) heardReport(node int64, reports []*arion.ReplicaReport, _ bool) {
	s.tracker.Heard(node, reports)
}

// heardMember passes liveness from gossip to the tracker. Meta servers are left out, because a new
// leader waits for a SYNC from every node that the tracker believes alive.
func (s *Server) heardMember(m gossip.Member) {
	if m.Endpoint.Role == arion.NodeRole_REPLICA {
		s.tracker.Member(m.Endpoint.NodeID, m.Endpoint.Boot, m.Alive)
	}
}

// startLoop starts the background goroutines, which run until stopLoop ends the context that it
// returns. They run on followers too; those that need leadership check for it themselves.
func (s *Server) startLoop(deps Deps) (context.Context, *reconcile.Loop) {
	ctx, cancel := context.WithCancel(context.Background())
	s.stopLoop = cancel
	loop := reconcile.New(reconcile.Options{
		Group: s.group, Tracker: s.tracker, Caller: s.pool, Cluster: s.cfg.Node.Cluster,
		Metas: func() map[uint64]catalog.Meta { return s.metasHeard(s.gossip.Members()) },
		Knobs: reconcile.DefaultKnobs(s.cfg.Meta.ReplaceAfter),
		Log:   deps.Log.WithField("component", "reconcile"), Now: time.Now, Wall: s.clock.Now, Tasks: s.tasks,
	})
	s.loop.Go(func() { loop.Run(ctx) })
	s.behind.Store(new(errors.New("waiting for the meta leader to report its applied index")))
	s.loop.Go(func() { s.catchUp(ctx) })
	s.loop.Go(func() { s.keepMembers(ctx) })
	s.loop.Go(func() { s.compareClocks(ctx) })
	s.loop.Go(func() { s.stayInReach(ctx) })
	s.loop.Go(func() { s.announce(ctx) })
	s.loop.Go(func() { s.recordMetaEvents(ctx) })
	s.backups = backups.New(backups.Options{
		Group: s.group, Tracker: s.tracker, Caller: s.pool, Stores: s.stores, Dir: s.cfg.Node.Dir, Cluster: s.cfg.Node.Cluster,
		Log: deps.Log.WithField("component", "backup"), Now: s.clock.Now, Tasks: s.tasks,
	})
	s.loop.Go(func() { s.backups.Run(ctx) })
	return ctx, loop
}

// serve starts answering on the port, which has been bound since the beginning of Open. It must
// follow startLoop, which makes the backup scheduler. The guard reads the rules from the local
// catalog, so a follower enforces a change of rights once it has applied it.
func (s *Server) serve(loops context.Context, reconciler *reconcile.Loop, deps Deps, front Front) {
	none := new(acl.Rules)
	s.node.OpenGuard(func() *acl.Rules { return cmp.Or(s.group.State().Rules(), none) })
	d := dispatch.New(api.New(api.Options{
		Group: s.group, Tracker: s.tracker, Clocks: s.clocks, Now: s.clock.Now, Caller: s.pool, Address: s.metaAddress, Reserve: s.cfg.Meta.DropReserve,
		Knobs: reconcile.DefaultKnobs(s.cfg.Meta.ReplaceAfter), Backups: s.backups, Stores: s.stores, Log: deps.Log.WithField("component", "service"),
		Policy: rights.Policy{TrustOwners: s.cfg.Meta.TrustOwners, ProtectControls: s.cfg.Meta.ProtectControls},
	}), s.node.Guard)
	s.dispatcher = d
	if deps.Registry != nil {
		deps.Registry.MustRegister(gauges.New(d), gauges.NewProtection(d))
	}
	mux, pages := rpc.NewMux(), s.http(deps)
	nodes := nodesync.New(d, nodesync.Options{
		Self: s.self, Cluster: s.cfg.Node.Cluster, TLS: s.node.Trust.Dialer(), Env: deps.Env,
		AwaitsCheck: reconciler.AwaitsCheck,
	})
	nodes.Register(mux)
	commands.New(d, s.node.Commands("meta")).Register(mux)
	front(d, mux, pages)
	mux.Handle(frame.RPCArionMetaLife, s.rollback.accept)
	s.loop.Go(func() { d.DriveLoads(loops) })
	s.loop.Go(func() { d.RefreshNames(loops) })
	raising := s.tasks.Task(tasks.Reconcile, "release level")
	s.loop.Go(func() { d.KeepMinimumLevel(loops, s.cfg.Meta.SuspectAfter, raising) })
	s.loop.Go(func() { nodes.InviteNodes(loops) })
	s.rpc = s.node.Port(mux, pages)
	go func() { s.served <- s.rpc.Serve(s.listener) }()
	if s.node.Guard.On() && deps.Env.Network == nil { // a simulated network has no Unix sockets
		s.serveSocket(deps.Log)
	}
}

// Socket is the name of a Unix socket in the meta server's directory, served when access control is
// on. Whoever can connect to it is treated as root, which lets an operator back in after losing the
// credentials.
const Socket = "admin.sock"

// serveSocket serves the same RPCs on Socket. A failure is only logged, since the cluster works
// without it.
func (s *Server) serveSocket(log *logrus.Entry) {
	path := filepath.Join(s.cfg.Node.Dir, Socket)
	_ = os.Remove(path) // of a process that was killed
	l, err := net.Listen("unix", path)
	if err == nil {
		err = os.Chmod(path, 0o600)
	}
	if err != nil {
		log.WithError(err).Warn("cannot open the admin socket; recovery without a certificate is unavailable")
		return
	}
	go func() { _ = s.rpc.Serve(l) }() // until the port closes
}

func (s *Server) http(deps Deps) *obs.HTTP {
	h := obs.NewHTTP(obs.HTTPOptions{
		Registry: deps.Gatherer(), Ready: s.Ready, Version: version.Release, GitCommit: version.Commit(),
	})
	if deps.Console != nil {
		h.RouteConsole(deps.Console)
	}
	settings.New(settings.OfMetas, s.cfg, deps.Log).Register(h)
	return h
}

// Addr is the address that clients are told to dial.
func (s *Server) Addr() string { return s.cfg.RPCAddress() }

// Ready returns nil if this server can answer requests: it is a member, knows a leader, has
// caught up with it once, and can write its log. The checks go from cause to effect, so that a removed server does not merely
// report that there is no leader.
func (s *Server) Ready() error {
	if err := s.refusal.Load(); err != nil {
		return *err
	}
	if s.group.Removed() {
		return errors.New("this meta server was removed from the group: stop it")
	}
	if err := s.group.Failure(); err != nil {
		return fmt.Errorf("this meta server no longer takes part in the group: %w; restart it with the newest release, "+
			"or see `arion meta recover` if the meta servers have no leader", err)
	}
	if id, _ := s.group.Leader(); id == 0 && s.forms {
		return errors.New(
			"no meta server is the leader: a new group is only formed after every server in meta.servers has responded")
	} else if id == 0 {
		return errors.New("no meta server is the leader")
	}
	if err := s.behind.Load(); err != nil {
		return *err
	}
	return s.raft.LogStuck()
}

// Leading reports whether this server leads the metas, as far as it knows.
func (s *Server) Leading() bool { return s.group.IsLeader() }

// Close stops the server. Idempotent, bounded by ctx and the limits of the parts. The order:
//
//  1. leadership goes to another meta server, so that the cluster need not wait for an election
//  2. no new connections or requests; what waits for a table is answered "stopping", the rest is finished
//  3. the reconciler
//  4. gossip says good-bye
//  5. the group, raft, connections to others
func (s *Server) Close(ctx context.Context) error {
	s.closing.Do(func() { s.closeErr = s.close(ctx) })
	return s.closeErr
}

// close also cleans up after a failed Open, so any part may be nil.
func (s *Server) close(ctx context.Context) error {
	var errs []error
	if s.gossip != nil { // opened after the group
		s.group.Resign(ctx, s.successor(s.gossip.Members()))
	}
	if s.dispatcher != nil {
		s.dispatcher.Close()
	}
	if s.rpc != nil {
		errs = append(errs, s.rpc.Close(ctx), <-s.served)
	} else if s.listener != nil {
		errs = append(errs, s.listener.Close())
	}
	if s.stopLoop != nil {
		s.stopLoop()
		s.loop.Wait()
	}
	if s.gossip != nil {
		errs = append(errs, s.gossip.Leave(leaveTimeout), s.gossip.Close())
	}
	if s.group != nil {
		errs = append(errs, s.group.Close())
	}
	if s.rollback != nil {
		errs = append(errs, s.rollback.close())
	}
	if s.raft != nil {
		errs = append(errs, s.raft.Close())
	}
	if s.pool != nil {
		s.pool.Close()
	}
	return errors.Join(errs...)
}
