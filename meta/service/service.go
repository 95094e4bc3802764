// Package service answers the RPCs and the /meta/ HTTP paths of a meta server. Requests come in
// four kinds:
//   - Pegasus admin RPCs and the routing query, listed in routes.go and run by call.go.
//   - Text commands such as node.drain, which the shell uses for most of what Pegasus has no RPC
//     for (commands.go, operate.go).
//   - Calls from other servers, above all SYNC (internal.go, judge.go, lives.go).
//   - HTTP pages (http.go, httppost.go).
//
// Handlers mostly validate a request and commit it to the catalog; package reconcile does the
// long-running work. Reads use a read barrier, so a deposed leader cannot answer from an old
// catalog. The exception is the routing query, which falls back to local knowledge (see hearsay).
//
// A follower forwards the first two kinds to the leader instead of redirecting the client. Only
// some clients follow a redirect (Java and Go for the routing query alone, Python and Node never),
// and the client may be unable to reach the leader. A forwarded request has an RPC name of its own
// and is never forwarded again, so it cannot bounce between servers. Only if the leader is known
// but unreachable does a client get ERR_FORWARD_TO_OTHERS.
//
// Admin RPCs report failures in the reply's err field and not in the frame, because some clients
// wait forever after a frame error from a meta server.
package service

import (
	"context"
	"crypto/tls"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"
	"golang.org/x/sync/singleflight"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/clock"
	"github.com/arionkv/arion/internal/env"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/remotecmd"
	"github.com/arionkv/arion/meta/backups"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/reconcile"
	"github.com/arionkv/arion/meta/track"
)

// Group is the catalog's raft group as the service needs it.
type Group interface {
	// State returns this server's copy of the catalog, which may be stale.
	State() *catalog.State
	// Changed returns a channel that is closed at the next change. Call it before reading the
	// state, or a change in between is missed.
	Changed() <-chan struct{}
	IsLeader() bool
	Leader() (replicaID, term uint64)
	// Barrier returns a state that includes everything committed before the call. On a follower it
	// returns raft.ErrNotLeader.
	Barrier(ctx context.Context) (*catalog.State, error)
	// Propose commits and applies c. A refusal by the catalog is in the Result, not in the error.
	// After raft.ErrNotLeader nothing has changed; after a timeout c may still commit.
	Propose(ctx context.Context, c catalog.Command) (catalog.Result, error)
	Members() []uint64 // replica ids in the metas' group, as far as this server has applied its log
	Removed() bool     // this server has no part in the group any more
}

// Caller calls other servers.
type Caller interface {
	Call(ctx context.Context, addr, name string, arg, result frame.Message) error
}

// Options of New. All are needed.
type Options struct {
	Group    Group
	Guard    *auth.Guard
	Tracker  *track.Tracker
	Clocks   *clock.Board
	Caller   Caller
	TLS      *tls.Config                   // of connections to other servers; nil: plain
	Env      env.Env                       // supplies the network; the zero value is the real one
	Address  func(replicaID uint64) string // rpc address of a meta server, "" if unknown
	Self     *arion.NodeEndpoint
	Cluster  string        // name, until the catalog has it
	Reserve  time.Duration // how long a dropped table stays recallable when the client names no time
	Commands *remotecmd.Registry
	Knobs    reconcile.Knobs // where the catalog says nothing
	Backups  *backups.Scheduler
	Stores   store.Options
	Log      *logrus.Entry
	Now      func() time.Time // the time of day
}

// maxRunning bounds concurrent requests; further ones are answered with Busy. Most cost only a
// goroutine that waits for the network or for a table to come up.
const maxRunning = 4096

// Service is safe for concurrent use. It keeps nothing durable, only caches and the count of
// running requests.
type Service struct {
	o        Options
	log      *logrus.Entry
	resolver resolver
	throttle *obs.Throttle
	copies   copies
	demand   demand
	drops    singleflight.Group // by table
	merging  atomic.Bool        // a server that came late is being taken in

	cancelledMS atomic.Int64 // Unix time in the id of the latest cancelled backup; see unusedSecond

	leaderCommands map[string]leaderCommand // by name; not changed after New

	ctx     context.Context // of all requests; ends with Close
	cancel  context.CancelFunc
	running atomic.Int64
	mu      sync.Mutex // orders Add against Wait
	closed  bool
	done    sync.WaitGroup
}

// New makes a service; Register gives it its RPCs.
func New(o Options) *Service {
	s := &Service{o: o, log: o.Log, throttle: obs.NewThrottle(throttleInterval), leaderCommands: map[string]leaderCommand{}}
	s.resolver.dns = net.DefaultResolver.LookupNetIP
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.addCommands()
	for _, c := range s.commandTable() {
		s.addLeaderCommand(c)
	}
	return s
}

// throttleInterval spaces repeats of one warning.
const throttleInterval = 10 * time.Second

// begin admits a request, or returns false if the service is closed or at maxRunning. After true,
// the caller must call end.
func (s *Service) begin() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || s.running.Load() >= maxRunning {
		return false
	}
	s.running.Add(1)
	s.done.Add(1)
	return true
}

func (s *Service) end() {
	s.running.Add(-1)
	s.done.Done()
}

// Close cancels the running requests and waits until each has been answered. Later ones get Busy. A
// write that was already proposed may still commit.
func (s *Service) Close() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.cancel()
	s.done.Wait()
}

// leaderAddress returns the rpc address of the leader, "" if none is known, and whether that is this server.
func (s *Service) leaderAddress() (addr string, self bool) {
	id, _ := s.o.Group.Leader()
	if id == 0 {
		return "", false
	}
	return s.o.Address(id), s.o.Group.IsLeader()
}
