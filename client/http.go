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
	dial := func(ctx context.Context, _, addr string) (net.Conn, error) { return c.Dial(ctx, addr) }
	scheme, transport := "http://", &http.Transport{DisableKeepAlives: true, DialContext: dial}
	if c.cfg.tls != nil {
		scheme, transport.DialTLSContext = "https://", dial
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
