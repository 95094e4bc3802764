package listen

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/internal/panics"
)

// greetTimeout bounds a TLS handshake, and the wait for the rest of the identifying bytes once the
// first has arrived. The first byte has no deadline; silent connections are evicted when room is
// needed instead.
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
	defer panics.Contain("connection", func() { _ = c.nc.Close() })
	nc, first, why := c.greet()
	if why != "" {
		c.srv.refuse(c.nc, why)
	} else if f := c.frontOf(first); f == nil {
		advice, answer := misdirected(nc, first)
		c.turnAway(nc, advice, answer)
		c.srv.refuse(c.nc, unknownProtocol)
	} else {
		c.handOver(f, nc, first)
	}
}

// handOver replaces the greeting with the front's session and runs it to its end. A shutdown during
// the swap may have stopped only the greeting, so it is checked for afterwards.
func (c *conn) handOver(f Front, nc net.Conn, first []byte) {
	s := f.Open(nc, first)
	c.mu.Lock()
	c.session = s
	c.mu.Unlock()
	if c.srv.isClosing() {
		s.Stop() // perhaps it was the greeting that was told to
	}
	defer c.endWithCertificate(nc, s)()
	s.Run()
}

// OnPort reports whether a connection was made to this local TCP port.
func OnPort(nc net.Conn, port int) bool {
	local, ok := nc.LocalAddr().(*net.TCPAddr)
	return ok && port != 0 && local.Port == port
}

// needsTLS reports whether plaintext must be refused. Unix sockets and Options.PlainPort are
// exempt.
func (c *conn) needsTLS() bool {
	return c.srv.opts.RefusePlain && c.nc.LocalAddr().Network() != "unix" && !OnPort(c.nc, c.srv.opts.PlainPort)
}

// frontOf returns the first front that recognizes the bytes, or nil. Options.PlainPort serves only
// the first configured front.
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

// greet performs the TLS handshake if the client starts one, and reads the bytes that identify the
// protocol. It returns the connection to use from then on. A non-empty Reason means that the
// connection must be refused.
func (c *conn) greet() (net.Conn, []byte, Reason) {
	first, why := firstBytes(c.nc)
	if why == "" && !IsTLS(first) && c.needsTLS() {
		const advice = "a client connected without TLS, but tls.mode \"only\" requires TLS"
		c.turnAway(c.nc, advice, thriftRefusal(c.nc, first, advice))
		return nil, nil, plain
	}
	if why != "" || !IsTLS(first) {
		return c.nc, first, why
	}
	if c.srv.opts.TLS == nil {
		c.turnAway(c.nc, "a client connected with TLS, but TLS is not enabled on this port", []byte(noTLSAnswer))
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

// IsTLS reports whether first, which must have at least two bytes, begins a TLS handshake record.
func IsTLS(first []byte) bool { return first[0] == 0x16 && first[1] == 0x03 }

// firstBytes reads the bytes that identify the protocol, and no more. On success it leaves no
// read deadline behind.
func firstBytes(nc net.Conn) ([]byte, Reason) {
	b := make([]byte, FirstBytes)
	if _, err := io.ReadFull(nc, b[:1]); err != nil {
		return nil, gone
	}
	_ = nc.SetReadDeadline(time.Now().Add(greetTimeout)) // fails on a closed connection only
	_, err := io.ReadFull(nc, b[1:])
	if err == nil && ambiguous(b) {
		b = append(b, 0)
		_, err = io.ReadFull(nc, b[FirstBytes:])
	}
	if err != nil {
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return nil, timedOut
		}
		return nil, gone
	}
	_ = nc.SetReadDeadline(time.Time{})
	return b, ""
}

// greeting is the placeholder Session of a connection whose protocol is not known yet. It lets
// shutdown and eviction treat such a connection like any other idle one.
type greeting struct {
	nc    net.Conn
	since time.Time
}

func (g *greeting) Run()                   {}
func (g *greeting) Stop()                  { g.Abort(Shutdown) }
func (g *greeting) Abort(Reason)           { _ = g.nc.Close() }
func (g *greeting) Resting() time.Duration { return time.Since(g.since) }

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

// NetConn returns the wrapped connection, for socket.Raw.
func (p *Peeked) NetConn() net.Conn { return p.Conn }
