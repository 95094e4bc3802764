package client

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/arionkv/arion/client/internal/timeouts"
)

// Dial connects to the server at addr with the client's dialer and TLS configuration, for a tool
// that speaks another of the protocols on that port. The connection is not logged in, and the
// caller must close it. A server that names another cluster is refused.
func (c *Client) Dial(ctx context.Context, addr string) (net.Conn, error) {
	return c.checked(c.pool.Dial, false)(ctx, addr)
}

type dialFunc = func(ctx context.Context, addr string) (net.Conn, error)

// checked adds a check of the server's cluster to dial. That takes one of the client's own connections, since other
// protocols cannot ask for the cluster. The check follows the dial, so it also notices an address that changes hands in
// between. Unless mustAnswer is set or the client is pinned, a server that does not answer it passes.
func (c *Client) checked(dial dialFunc, mustAnswer bool) dialFunc {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		nc, err := dial(ctx, addr)
		if err != nil || c.ClusterID() == 0 {
			return nc, timeouts.Expose(err)
		}
		ctx, cancel := c.metaContext(ctx)
		defer cancel()
		if c.cfg.pinned { // an open connection may lead to another server than the new one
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
