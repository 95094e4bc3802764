package raft

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"

	"github.com/arionkv/arion/internal/listen"
)

// greet reads a peer's hello and returns the connection to use from then on. A TLS ClientHello is
// longer than ours, so reading helloLen bytes is safe for both. If they begin a handshake, they are
// put back and the hello is read again inside TLS. t.tlsIn decides whose certificate counts.
func (t *port) greet(c net.Conn) (net.Conn, []byte, error) {
	hello := make([]byte, helloLen)
	if _, err := io.ReadFull(c, hello); err != nil {
		return c, nil, err
	}
	switch secure := listen.IsTLS(hello); {
	case !secure && t.plain:
		return c, hello, nil
	case !secure:
		return c, nil, fmt.Errorf("%w: the peer connected without TLS, but this server requires TLS", errWire)
	case t.tlsIn == nil:
		return c, nil, fmt.Errorf("%w: the peer uses TLS, but this server has no certificate: set tls.certs", errWire)
	}
	secure := tls.Server(&listen.Peeked{Conn: c, First: hello}, t.tlsIn)
	if err := secure.Handshake(); err != nil { // within the deadline of the hello
		return c, nil, fmt.Errorf("%w: %w", errWire, err)
	}
	hello = make([]byte, helloLen) // the other may still be read
	_, err := io.ReadFull(secure, hello)
	return secure, hello, err
}
