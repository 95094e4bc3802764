package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"syscall"
	"time"
)

// clockTimeout bounds how long an error waits for its explanation.
const clockTimeout = 3 * time.Second

// explainRefusal adds the cause to the error of a connection if client and server disagree about TLS.
// If the certificate is not valid by the server's clock it adds both dates, for which a TLS alert has no room.
func (c *config) explainRefusal(ctx context.Context, addr string, failure error) error {
	switch {
	case errors.As(failure, new(tls.RecordHeaderError)):
		return fmt.Errorf("the server does not use TLS: connect without a client or CA certificate (%w)", failure)
	case errors.As(failure, new(x509.UnknownAuthorityError)):
		return fmt.Errorf("the server's certificate is not signed by the CA in the given ca.crt (%w)", failure)
	case c.tls == nil && (errors.Is(failure, io.EOF) || errors.Is(failure, syscall.ECONNRESET)):
		return fmt.Errorf(
			"the server closed the connection without replying: either this is not an RPC port, or it requires TLS (%w)",
			failure)
	case c.certs == nil:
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
