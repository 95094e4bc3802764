package oxia

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
	"google.golang.org/grpc/status"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/internal/cached"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/inventory"
	"github.com/arionkv/arion/replica/route"
)

// service implements Oxia's client API. One instance serves all connections.
type service struct {
	wire.UnimplementedOxiaClientServer
	gate      *gate.Gate
	router    *route.Router
	inventory *inventory.Inventory
	self      string                                   // address of this server
	forward   func(context.Context, *route.Call) error // router.Do, but in tests
	clock     Clock
	calls     sync.Pool
	waiting   *semaphore.Weighted // see maxWaiting

	sessions *sessions
	probes   *probes
	lookouts serverMonitors
	turns    wait.Queues[tableKey] // of the keys that are put through whole shards

	leaving   atomic.Bool // see Server.SendClientsAway
	closing   chan struct{}
	closeOnce sync.Once
}

func newService(o Options) *service {
	s := &service{gate: o.Gate, router: o.Router, inventory: o.Inventory, self: o.Self, forward: o.Router.Do, clock: o.Clock, closing: make(chan struct{})}
	s.calls.New = func() any {
		c := &shardRequest{done: make(chan struct{}, 1)}
		c.pass.Bind(o.Gate, c)
		return c
	}
	s.waiting = semaphore.NewWeighted(maxWaiting)
	s.probes = &probes{router: o.Router, env: o.Env, last: map[string]*cached.Value[condition]{}}
	o.Router.Answer(probeTopic, s.answerProbe)
	s.sessions = newSessions(s)
	return s
}

func (s *service) close() {
	s.closeOnce.Do(func() { close(s.closing) })
	s.sessions.close()
}

func (s *service) isClosing() bool { return wait.IsClosed(s.closing) }

// pause sleeps for d. It returns false early if the call ends or the server closes.
func (s *service) pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
	case <-s.closing:
	}
	return false
}

// ended returns the status for a long-lived stream that was interrupted: that of its context, or
// else errClosing.
func (s *service) ended(ctx context.Context) error {
	if ctx.Err() != nil {
		return status.FromContextError(ctx.Err()).Err()
	}
	return errClosing
}
