package listen

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"
)

// greetTimeout is how long the first bytes may take once one of them is here, and a
// handshake. Before the first one a peer may be silent for days: it makes room when
// others want in.
const greetTimeout = 10 * time.Second

// conn is a connection of any protocol.
type conn struct {
	srv *Server
	nc  net.Conn // the socket

	mu      sync.Mutex
	session Session // a greeting until the protocol is known
}

func (c *conn) current() Session {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.session
}

// run serves the connection until it ends.
func (c *conn) run() {
	nc, first, why := c.greet()
	if why == "" {
		if f := c.frontOf(first); f != nil {
			c.handOver(f, nc, first)
			return
		}
		why = unknownProtocol
	}
	c.srv.refuse(c.nc, why)
}

func (c *conn) handOver(f Front, nc net.Conn, first []byte) {
	s := f.Open(nc, first)
	c.mu.Lock()
	c.session = s
	c.mu.Unlock()
	if c.srv.isClosing() {
		s.Stop() // perhaps it was the greeting that was told to
	}
	s.Run()
}

// OnPort reports whether a connection was made to this local TCP port.
func OnPort(nc net.Conn, port int) bool {
	local, ok := nc.LocalAddr().(*net.TCPAddr)
	return ok && port != 0 && local.Port == port
}

func (c *conn) needsTLS() bool {
	return c.srv.opts.RefusePlain && c.nc.LocalAddr().Network() != "unix" && !OnPort(c.nc, c.srv.opts.PlainPort)
}

func (c *conn) frontOf(first []byte) Front {
	fronts := c.srv.opts.Fronts
	if OnPort(c.nc, c.srv.opts.PlainPort) {
		fronts = fronts[:1]
	}
	for _, f := range fronts {
		if f.Match(first) {
			return f
		}
	}
	return nil
}

// greet reads the first bytes of the protocol, inside of TLS if there is any.
func (c *conn) greet() (net.Conn, []byte, Reason) {
	first, why := firstBytes(c.nc)
	if why == "" && !IsTLS(first) && c.needsTLS() {
		return nil, nil, plain
	}
	if why != "" || !IsTLS(first) {
		return c.nc, first, why
	}
	if c.srv.opts.TLS == nil {
		log := c.srv.opts.Log.WithField("remote", c.nc.RemoteAddr())
		c.srv.throttle.Log(log, logrus.InfoLevel, "tls", "a client began with TLS, which this port does not speak")
		return nil, nil, noTLS
	}
	secure := tls.Server(&Peeked{Conn: c.nc, First: first}, c.srv.opts.TLS)
	ctx, cancel := context.WithTimeout(context.Background(), greetTimeout)
	defer cancel()
	if err := secure.HandshakeContext(ctx); err != nil {
		c.srv.throttle.Log(c.srv.opts.Log.WithError(err).WithField("remote", c.nc.RemoteAddr()), logrus.InfoLevel, "handshake", "TLS handshake failed")
		return nil, nil, noTLS
	}
	first, why = firstBytes(secure)
	return secure, first, why
}

// IsTLS tells a handshake record, of any version.
func IsTLS(first []byte) bool { return first[0] == 0x16 && first[1] == 0x03 }

func firstBytes(nc net.Conn) ([]byte, Reason) {
	b := make([]byte, FirstBytes)
	if _, err := io.ReadFull(nc, b[:1]); err != nil {
		return nil, gone
	}
	_ = nc.SetReadDeadline(time.Now().Add(greetTimeout)) // fails on a closed connection only
	if _, err := io.ReadFull(nc, b[1:]); err != nil {
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return nil, timedOut
		}
		return nil, gone
	}
	_ = nc.SetReadDeadline(time.Time{})
	return b, ""
}

// greeting is a connection that has not said yet what it speaks. Nothing is lost when
// it is closed.
type greeting struct {
	nc     net.Conn
	since  time.Time
	closed atomic.Bool
}

func (g *greeting) Run()         {}
func (g *greeting) Stop()        { g.Abort(Shutdown) }
func (g *greeting) Abort(Reason) { g.closed.Store(true); _ = g.nc.Close() }

func (g *greeting) Resting() time.Duration {
	if g.closed.Load() {
		return 0
	}
	return time.Since(g.since)
}

// Peeked is a connection with its first bytes put back.
type Peeked struct {
	net.Conn
	First []byte // what is read before the rest
}

func (p *Peeked) Read(b []byte) (int, error) {
	if len(p.First) == 0 {
		return p.Conn.Read(b)
	}
	n := copy(b, p.First)
	p.First = p.First[n:]
	return n, nil
}
