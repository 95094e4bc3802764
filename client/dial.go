package client

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/arionkv/arion/client/internal/timeouts"
	"github.com/arionkv/arion/internal/mux"
)

// Dial connects to the server at addr using the client's dialer and TLS configuration. It is intended for
// tools that speak one of the other protocols on that port. The connection is not logged in, and the caller
// must close it. Dial fails if the server belongs to a different cluster.
func (c *Client) Dial(ctx context.Context, addr string) (net.Conn, error) {
	return c.dialVerified(ctx, addr, false)
}

// dialIdentified is like Dial, but also rejects a server that does not respond to the check of its cluster, or
// that has none yet and could join another one while the connection is open.
func (c *Client) dialIdentified(ctx context.Context, addr string) (net.Conn, error) {
	return c.dialVerified(ctx, addr, true)
}

// dialVerified opens every connection that the pool does not manage. If the server's host name has led to another
// cluster, dialVerified tries once more, and the pool then avoids that name.
func (c *Client) dialVerified(ctx context.Context, addr string, mustAnswer bool) (net.Conn, error) {
	nc, target, err := c.dialAndVerify(ctx, addr, mustAnswer)
	if errors.Is(err, ErrOtherCluster) && target.IsFallback() {
		second, _, failure := c.dialAndVerify(ctx, addr, mustAnswer)
		if failure == nil {
			return second, nil
		}
	}
	return nc, timeouts.Expose(err)
}

// dialAndVerify connects, and then checks that the server belongs to the client's cluster. A server that accepts
// connections but does not respond to the check passes, unless mustAnswer is set, the client is pinned, the name
// service does not confirm the address, or ctx has ended.
func (c *Client) dialAndVerify(ctx context.Context, addr string, mustAnswer bool) (net.Conn, mux.Target, error) {
	nc, target, err := c.pool.Dial(ctx, addr)
	if err != nil || (c.ClusterID() == 0 && !target.Unconfirmed()) {
		return nc, target, err
	}
	check, cancel := c.metaContext(ctx)
	defer cancel()
	err = c.pool.Verify(check, target)
	if errors.Is(err, mux.ErrUnjoined) && !mustAnswer {
		err = nil
	}
	lenient := !mustAnswer && !c.cfg.pinned && ctx.Err() == nil && errors.Is(err, mux.ErrNoAnswer)
	if err == nil || (lenient && target.AwaitConfirmation(check)) {
		return nc, target, nil
	}
	nc.Close()
	return nil, target, fmt.Errorf("%s: %w", addr, err)
}
