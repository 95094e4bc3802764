package mux

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// A reset shows that the kernel has dropped what it had not sent; see discardUnsent.
func TestAbandonResetsUnderTLS(t *testing.T) {
	web := httptest.NewTLSServer(nil) // for its certificate
	defer web.Close()
	ends := make(chan error, 2)
	addr := server(t, func(nc net.Conn) {
		_, err := tls.Server(nc, web.TLS).Read(make([]byte, 4096))
		ends <- err
		_, err = io.ReadAll(nc)
		ends <- err
	})
	p := testPool(t, func(o *Options) {
		o.TLS, o.DialTimeout, o.PingAfter = web.Client().Transport.(*http.Transport).TLSClientConfig, time.Minute, time.Hour
	})
	c, err := p.Node(addr).Conn(0)
	require.NoError(t, err)
	_, err = c.Send(p.ping, &collector{}, 1, p.wheel.Now())
	require.NoError(t, err)
	require.NoError(t, <-ends)
	c.Abandon()
	require.ErrorIs(t, <-ends, syscall.ECONNRESET)
}

// Idle connections are closed by the wheel's goroutine, on which all timeouts of a client depend.
func TestClosingUnderTLSDoesNotWaitForTheServer(t *testing.T) {
	web := httptest.NewTLSServer(nil) // for its certificate
	web.Close()
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		p := testPool(t, func(o *Options) {
			o.TLS = &tls.Config{InsecureSkipVerify: true}
			o.Dial = func(context.Context, string, string) (net.Conn, error) { return near, nil }
		})
		_, err := p.Node("peer:1").Conn(0)
		require.NoError(t, err)
		require.NoError(t, tls.Server(far, web.TLS).Handshake())
		synctest.Wait()
		start := time.Now()
		p.Close()
		require.Zero(t, time.Since(start))
	})
}
