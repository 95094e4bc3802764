package s3

import (
	"context"
	"net"
	"net/http"
	"time"

	"github.com/minio/minio-go/v7"
)

// stallTimeout ends a request on whose connection nothing moves in either direction. The library
// bounds only the wait for the headers of a reply, so a body that stops would block for ever. It is
// longer than that wait, and than the life of an idle connection. Only tests change it.
var stallTimeout = 2 * time.Minute

// newTransport is the library's transport with stallTimeout.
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

// watchedConn moves both of its deadlines with each read and write.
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
