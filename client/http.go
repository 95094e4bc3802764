package client

import (
	"context"
	"net/http"
)

// HTTPGet requests path from the server at addr, which serves HTTP on its RPC port. It uses the
// client's TLS configuration and credentials and ignores proxy settings. The caller must check the
// status and close the body.
func (c *Client) HTTPGet(ctx context.Context, addr, path string) (*http.Response, error) {
	if c.metas.IsForeign(addr) {
		if err := c.checkServer(ctx, addr); err != nil {
			return nil, err
		}
	}
	scheme, transport := "http://", &http.Transport{DisableKeepAlives: true, DialContext: c.cfg.dial}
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
