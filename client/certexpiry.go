package client

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"time"
)

// clockTimeout bounds how long an error waits for its explanation.
const clockTimeout = 3 * time.Second

// explainRefusal adds both dates to the error of a connection if the certificate is not valid by the
// server's clock. A TLS alert has no room for them.
func (c *config) explainRefusal(ctx context.Context, addr string, failure error) error {
	if c.certs == nil {
		return failure
	}
	now, err := c.serverClock(ctx, addr)
	if err != nil {
		return failure
	}
	if why := c.certs.ValidForServer(now); why != nil {
		return fmt.Errorf("%w (%w)", why, failure)
	}
	return failure
}

// serverClock reads the Date of a health check. The server is not verified, as its certificate may have
// expired too: nothing is sent to it, and the answer only goes into the text of an error.
func (c *config) serverClock(ctx context.Context, addr string) (time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, clockTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+addr+"/healthz", nil)
	if err != nil {
		return time.Time{}, err
	}
	transport := &http.Transport{
		DialContext: c.dial, DisableKeepAlives: true, TLSHandshakeTimeout: clockTimeout,
		TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true},
	}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return time.Time{}, err
	}
	defer resp.Body.Close()
	return http.ParseTime(resp.Header.Get("Date"))
}
