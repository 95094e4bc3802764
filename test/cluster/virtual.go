package cluster

import (
	"context"
	"net"
	"testing"
)

// Virtual runs a test of one cluster in virtual time; see Simulate. Waiting then costs nothing, but
// every request does, so a client that runs beside the test must pause between its calls.
func Virtual(t *testing.T, o Options, test func(*testing.T, *Cluster)) {
	t.Helper()
	Simulate(t, 1, func(t *testing.T, w *World) { test(t, w.Start(o)) })
}

// Dial connects to a server from where the clients of ClientOptions are.
func (c *Cluster) Dial(ctx context.Context, addr string) (net.Conn, error) {
	if c.world == nil {
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}
	return c.world.Host("client").Dial(ctx, "tcp", addr)
}
