// Package env abstracts a server's environment: the network, the clock, a source of random numbers and the
// file system. The real implementations are used unless a test substitutes its own; see
// docs/internals/simulation.md.
package env

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	mathrand "math/rand/v2"
	"net"
	"time"

	"github.com/arionkv/arion/internal/resolver"
)

// Env is the environment of one server. A nil field selects the real implementation, so the zero Env is the
// machine on which the process runs.
type Env struct {
	Network Network
	Clock   Clock
	// Random generates the node id, and the id of each run of the node (identity.Life). It must be safe for
	// concurrent use.
	Random mathrand.Source
}

// Network is a machine's access to a network. The methods behave like those of package net.
type Network interface {
	Listen(network, address string) (net.Listener, error)
	ListenPacket(network, address string) (net.PacketConn, error)
	Dial(ctx context.Context, network, address string) (net.Conn, error)
}

// Clock describes how a simulated machine's clocks deviate from the clocks of package time.
type Clock interface {
	// Running converts a recent result of time.Now to the machine's monotonic clock.
	Running(now time.Time) time.Time
	// Span converts d, measured by the machine's clock, to the equivalent duration on the clock of package
	// time.
	Span(d time.Duration) time.Duration
	// WallOffset returns how far the machine's wall clock is ahead of its monotonic clock.
	WallOffset() time.Duration
}

// Listen opens a TCP listener on address.
func (e Env) Listen(address string) (net.Listener, error) {
	if e.Network != nil {
		return e.Network.Listen("tcp", address)
	}
	return net.Listen("tcp", address)
}

// ListenPacket opens a UDP socket at address.
func (e Env) ListenPacket(address string) (net.PacketConn, error) {
	if e.Network != nil {
		return e.Network.ListenPacket("udp", address)
	}
	return net.ListenPacket("udp", address)
}

// Dial behaves like net.Dialer.DialContext.
func (e Env) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	if e.Network != nil {
		return e.Network.Dial(ctx, network, address)
	}
	return new(net.Dialer).DialContext(ctx, network, address)
}

// DialPeer is like Dial, for connections to other servers of the cluster. If DNS is slow or failing, it uses
// the host's last known addresses.
func (e Env) DialPeer(ctx context.Context, network, address string) (net.Conn, error) {
	if e.Network != nil {
		return e.Network.Dial(ctx, network, address)
	}
	return resolver.Shared.Dial(ctx, network, address, 0)
}

// DialTimeout is DialPeer with a timeout.
func (e Env) DialTimeout(network, address string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return e.DialPeer(ctx, network, address)
}

// Now reads the machine's monotonic clock. The result is comparable only with other results of Now or
// Running.
func (e Env) Now() time.Time { return e.Running(time.Now()) }

// Running converts a recent result of time.Now to the machine's monotonic clock.
func (e Env) Running(now time.Time) time.Time {
	if e.Clock != nil {
		return e.Clock.Running(now)
	}
	return now
}

// Span returns the duration to pass to a timer that should fire after d has elapsed on the machine's clock.
func (e Env) Span(d time.Duration) time.Duration {
	if e.Clock != nil {
		return e.Clock.Span(d)
	}
	return d
}

// Uint64 returns a random number. By default it reads from the kernel, so that clones of a running virtual
// machine do not generate the same numbers.
func (e Env) Uint64() uint64 {
	if e.Random != nil {
		return e.Random.Uint64()
	}
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails
	return binary.BigEndian.Uint64(b[:])
}
