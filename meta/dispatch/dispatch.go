// Package dispatch delivers requests to the meta leader. It admits requests, limits how many run
// concurrently, cancels them at shutdown, and forwards requests that arrive at a follower.
//
// A follower forwards a request instead of redirecting the client. Only some clients follow redirects (Java
// and Go only for the routing query, Python and Node never), and the client may be unable to reach the
// leader. A forwarded request has its own RPC name and is never forwarded again, so it cannot bounce between
// servers.
//
// The server that the client called authorises and audits the call, and builds the reply. The leader
// authorises and audits the changes that the call makes to a table, so a forwarded request includes the
// client's identity.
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
	// ReadTimeout is the timeout for a read-only request. It is half of the shell's timeout, and long enough
	// for an election.
	ReadTimeout = 5 * time.Second
	// WriteTimeout is the timeout for a change that is complete once it is committed and the nodes have
	// received it.
	WriteTimeout = 8 * time.Second
	// MaxRunning is the maximum number of concurrent requests; further requests are rejected with Busy. Most
	// requests cost only a goroutine that waits for the network or for a table to become available.
	MaxRunning = 4096
)

// Dispatcher is the common base of a meta server's protocols. It provides the API, the access checks and
// forwarding to the leader. It is safe for concurrent use.
type Dispatcher struct {
	*api.Service
	delegates auth.Delegates

	ctx     context.Context // parent of all request contexts; cancelled by Close
	cancel  context.CancelFunc
	running atomic.Int64

	mu     sync.Mutex // keeps done.Add from racing with done.Wait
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

// Context returns a context that is cancelled by Close.
func (d *Dispatcher) Context() context.Context { return d.ctx }

// Running returns the number of requests in progress.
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
