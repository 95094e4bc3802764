package client

import (
	"context"
	"net"
)

// Dial connects to the server at addr with the client's dialer and TLS configuration, for a tool
// that speaks another of the protocols on that port. The connection is not logged in, and the
// caller must close it. A server that names another cluster is refused.
func (c *Client) Dial(ctx context.Context, addr string) (net.Conn, error) {
	return c.dialChecked(ctx, addr, false)
}

// dialMember is Dial for an address that the cluster has named. The server must answer, so that its cluster is known.
func (c *Client) dialMember(ctx context.Context, addr string) (net.Conn, error) {
	return c.dialChecked(ctx, addr, true)
}

// dialChecked checks the server's cluster on one of the client's own connections, since other protocols cannot ask
// for it. The check follows the dial, so it also notices an address that changes hands in between.
func (c *Client) dialChecked(ctx context.Context, addr string, mustAnswer bool) (net.Conn, error) {
	nc, err := c.pool.Dial(ctx, addr)
	if err != nil || c.ClusterID() == 0 {
		return nc, err
	}
	err = c.checkServer(ctx, addr)
	if err != nil && (mustAnswer || c.metas.IsForeign(addr)) {
		nc.Close()
		return nil, err
	}
	return nc, nil
}
