package client

import (
	"context"
	"net"
)

// Dial connects to the server at addr with the client's dialer and TLS configuration, for a tool
// that speaks another of the protocols on that port. The connection is not logged in, and the
// caller must close it.
func (c *Client) Dial(ctx context.Context, addr string) (net.Conn, error) {
	return c.pool.Dial(ctx, addr)
}
