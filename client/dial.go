package client

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/arionkv/arion/client/internal/timeouts"
)

// Dial connects to the server at addr using the client's dialer and TLS configuration. It is intended for
// tools that speak one of the other protocols on that port. The connection is not logged in, and the caller
// must close it. Dial fails if the server belongs to a different cluster.
func (c *Client) Dial(ctx context.Context, addr string) (net.Conn, error) {
	return c.checked(c.pool.Dial, false)(ctx, addr)
}

type dialFunc = func(ctx context.Context, addr string) (net.Conn, error)

// checked wraps dial with a check that the server belongs to the client's cluster. The check uses one of the
// client's own connections, because other protocols cannot query the cluster ID. It runs after the dial, so
// it also detects an address that is reassigned to another server in between. A server that does not respond
// to the check is accepted, unless mustAnswer is set or the client is pinned.
func (c *Client) checked(dial dialFunc, mustAnswer bool) dialFunc {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		nc, err := dial(ctx, addr)
		if err != nil || c.ClusterID() == 0 {
			return nc, timeouts.Expose(err)
		}
		ctx, cancel := c.metaContext(ctx)
		defer cancel()
		if c.cfg.pinned { // an existing connection may lead to a different server than the new one
			err = c.pool.Recheck(ctx, addr)
		} else {
			_, err = c.pool.Connect(ctx, addr)
		}
		if err != nil && (mustAnswer || c.cfg.pinned || errors.Is(err, ErrOtherCluster)) {
			nc.Close()
			return nil, timeouts.Expose(fmt.Errorf("%s: %w", addr, err))
		}
		return nc, nil
	}
}
