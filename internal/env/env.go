// Package env is what a server takes from its machine: the network, the clock, a source of random
// numbers and the file system. They are the real ones unless a test supplies others; see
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

// Env is the environment of one server. A nil field stands for the real thing, so the zero Env is
// the machine that the process runs on.
type Env struct {
	Network Network
	Clock   Clock
	// Random draws the ids of the node and of its lives. It must be safe for concurrent use.
	Random mathrand.Source
}

// Network is a machine's access to a network. The methods behave like those of package net.
type Network interface {
	Listen(network, address string) (net.Listener, error)
	ListenPacket(network, address string) (net.PacketConn, error)
	Dial(ctx context.Context, network, address string) (net.Conn, error)
}

// Clock describes how a machine's clocks differ from those of package time.
type Clock interface {
	// Running converts a recent result of time.Now to the machine's monotonic clock.
	Running(now time.Time) time.Time
	// Span returns the time that passes, by package time, while the machine counts d.
	Span(d time.Duration) time.Duration
	// WallOffset is how far the machine's wall clock is ahead of its monotonic clock.
	WallOffset() time.Duration
}

// Listen accepts TCP connections at address.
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

// Dial is net.Dialer.DialContext.
func (e Env) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	if e.Network != nil {
		return e.Network.Dial(ctx, network, address)
	}
	return new(net.Dialer).DialContext(ctx, network, address)
}

// DialPeer is Dial for a server of the same cluster. While the name service is slow or fails, it uses the last known
// addresses of the host.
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

// Now reads the machine's monotonic clock. Compare the result only with others of Now or Running.
func (e Env) Now() time.Time { return e.Running(time.Now()) }

// Running converts a recent result of time.Now to the machine's monotonic clock.
func (e Env) Running(now time.Time) time.Time {
	if e.Clock != nil {
		return e.Clock.Running(now)
	}
	return now
}

// Span returns the duration for a timer that is to last d by the machine's clock.
func (e Env) Span(d time.Duration) time.Duration {
	if e.Clock != nil {
		return e.Clock.Span(d)
	}
	return d
}

// Uint64 draws a random number. The real source is the kernel, so that clones of one running
// machine do not draw the same.
func (e Env) Uint64() uint64 {
	if e.Random != nil {
		return e.Random.Uint64()
	}
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails
	return binary.BigEndian.Uint64(b[:])
}
