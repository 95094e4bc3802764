package s3

import (
	"context"
	"net"
	"net/http"
	"time"

	"github.com/minio/minio-go/v7"
)

// stallTimeout aborts a request whose connection transfers no data in either direction for this long. The
// library only has a timeout for response headers, so a stalled body would block forever. stallTimeout is
// longer than both that timeout and the idle connection timeout. Only tests change it.
var stallTimeout = 2 * time.Minute

// newTransport returns the library's default transport, with stallTimeout applied to its connections.
func newTransport(secure bool) (*http.Transport, error) {
	t, err := minio.DefaultTransport(secure)
	if err != nil {
		return nil, err
	}
	dial, limit := t.DialContext, stallTimeout
	t.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return &watchedConn{conn, limit}, nil
	}
	return t, nil
}

// watchedConn is a connection that extends its read and write deadlines on every read or write.
type watchedConn struct {
	net.Conn
	limit time.Duration
}

func (c *watchedConn) Read(b []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(c.limit)); err != nil {
		return 0, err
	}
	return c.Conn.Read(b)
}

func (c *watchedConn) Write(b []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(c.limit)); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}
