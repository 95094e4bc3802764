package client

import (
	"context"
	"net"
	"net/http"
)

// HTTPGet requests path from the server at addr, which serves HTTP on its RPC port. It uses the
// client's TLS configuration and credentials and ignores proxy settings. The caller must check the
// status and close the body.
func (c *Client) HTTPGet(ctx context.Context, addr, path string) (*http.Response, error) {
	scheme, transport := "http://", &http.Transport{DisableKeepAlives: true, DialContext: c.dialHTTP}
	if c.cfg.tls != nil {
		scheme, transport.TLSClientConfig = "https://", c.cfg.tls.Clone()
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, scheme+addr+path, nil)
	if err != nil {
		return nil, err
	}
	if c.cfg.prove != nil {
		header, err := c.cfg.prove(ctx)
		if err != nil {
			return nil, err
		}
		req.Header.Set("Authorization", header)
	}
	return (&http.Client{Transport: transport}).Do(req)
}

// dialHTTP leaves TLS to the HTTP transport.
func (c *Client) dialHTTP(ctx context.Context, network, addr string) (net.Conn, error) {
	dial := c.cfg.dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	plain := func(ctx context.Context, addr string) (net.Conn, error) { return dial(ctx, network, addr) }
	return c.checked(plain, false)(ctx, addr)
}
