// Package dispatch gets a request to the leading meta server. It admits requests, bounds their number,
// ends them at shutdown, and forwards those that reach a follower.
//
// A follower forwards instead of redirecting the client. Only some clients follow a redirect (Java and
// Go for the routing query alone, Python and Node never), and the client may be unable to reach the
// leader. A forwarded request has an RPC name of its own and is never forwarded again, so it cannot
// bounce between servers.
//
// The server that the client called checks and audits the call, and shapes the reply. The leader checks and audits
// what the call changes in a table, so a forwarded request names its client.
package dispatch

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/meta/api"
)

const (
	// ReadTimeout bounds a read-only request. It is half of the shell's timeout and leaves time for
	// an election.
	ReadTimeout = 5 * time.Second
	// WriteTimeout bounds a change that is done once it is committed and the nodes know.
	WriteTimeout = 8 * time.Second
	// MaxRunning bounds concurrent requests; further ones are answered with Busy. Most cost only a
	// goroutine that waits for the network or for a table to come up.
	MaxRunning = 4096
)

// Dispatcher is what the protocols of a meta server are built on: its API, its guard, and the way to
// the leader. It is safe for concurrent use.
type Dispatcher struct {
	*api.Service
	delegates auth.Delegates

	ctx     context.Context // of all requests; ends with Close
	cancel  context.CancelFunc
	running atomic.Int64

	mu     sync.Mutex // orders Add against Wait
	closed bool
	done   sync.WaitGroup
}

// New returns a dispatcher, which the caller must close. It sets s.Guard.
func New(s *api.Service, guard *auth.Guard) *Dispatcher {
	s.Guard = guard
	d := &Dispatcher{Service: s}
	d.ctx, d.cancel = context.WithCancel(context.Background())
	return d
}

// Context ends with Close.
func (d *Dispatcher) Context() context.Context { return d.ctx }

// Running counts the requests that are being worked on.
func (d *Dispatcher) Running() int { return int(d.running.Load()) }

// Go serves a request on a new goroutine. It returns false, and does not call serve, if the
// dispatcher is closed or at MaxRunning.
func (d *Dispatcher) Go(serve func(context.Context)) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed || d.running.Load() >= MaxRunning {
		return false
	}
	d.running.Add(1)
	d.done.Go(func() {
		defer d.running.Add(-1)
		serve(d.ctx)
	})
	return true
}

// Close cancels the running requests and waits until each has been answered. A write that was already
// proposed may still commit.
func (d *Dispatcher) Close() {
	d.mu.Lock()
	d.closed = true
	d.mu.Unlock()
	d.cancel()
	d.done.Wait()
}
