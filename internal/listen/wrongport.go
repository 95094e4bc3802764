package listen

import (
	"bytes"
	"io"
	"net"
	"time"

	"github.com/sirupsen/logrus"
	"golang.org/x/net/http2"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/idl/thrift/dialect"
)

// A client that connects to the wrong port would normally see only a closed connection. The code in this file
// logs the cause, and also sends it to the client if the client's protocol can carry an error message.

const (
	// drainTimeout and drainBytes limit how long and how much the server reads from a rejected client. The
	// request must be read, because closing a socket with unread data resets the connection, which may discard
	// the reply.
	drainTimeout = time.Second
	drainBytes   = 64 << 10
)

// noTLSAnswer is the reply to a TLS client on a port without TLS. It is deliberately not a TLS record, so
// that Go and OpenSSL report that the server does not use TLS.
const noTLSAnswer = "HTTP/1.0 400 Bad Request\r\n\r\nThis server has no certificate, so it does not use TLS.\n"

// misdirected handles a connection whose first bytes match none of the protocols that this port serves. It
// returns a message for the server's log that explains the client's mistake and, where possible, a reply that
// carries the same message in the client's protocol. Both results are empty if the protocol is not recognised.
func misdirected(nc net.Conn, first []byte) (advice string, answer []byte) {
	const remedy = " clients: connect to the RPC port of a replica server, 34801 by default"
	switch {
	case string(first) == http2.ClientPreface[:FirstBytes]:
		advice = "this port does not serve Oxia or other gRPC" + remedy
		var b bytes.Buffer
		frames := http2.NewFramer(&b, nil)
		_ = frames.WriteSettings() // writes to a bytes.Buffer cannot fail
		_ = frames.WriteGoAway(0, http2.ErrCodeRefusedStream, []byte(advice))
		return advice, b.Bytes()
	case first[0] == '*' || bytes.EqualFold(first, []byte("PING")):
		advice = "this port does not serve Redis" + remedy
		return advice, []byte("-ERR " + advice + "\r\n")
	case IsThrift(first):
		advice = "this port does not serve plain Thrift" + remedy
		return advice, thriftRefusal(nc, first, advice)
	case isThriftJSON(first):
		return "Thrift's JSON protocol is not supported: " + dialect.ErrUnknown.Error(), nil
	case isZlib(first):
		return "Thrift's zlib transport is not supported: " + dialect.ErrUnknown.Error(), nil
	case aerospike.Detect(first):
		// Aerospike clients do not display errors from a seed node
		return "this port does not serve Aerospike" + remedy, nil
	}
	return "", nil
}

// turnAway logs the advice, subject to a rate limit, and writes the answer to nc. An empty answer is not sent.
func (c *conn) turnAway(nc net.Conn, advice string, answer []byte) {
	if advice != "" {
		c.srv.throttle.Log(c.srv.opts.Log.WithField("remote", c.nc.RemoteAddr()), logrus.InfoLevel, advice, advice)
	}
	if len(answer) == 0 || nc.SetDeadline(time.Now().Add(drainTimeout)) != nil {
		return
	}
	if _, err := nc.Write(answer); err == nil {
		_, _ = io.CopyN(io.Discard, nc, drainBytes) // drain until the client closes the connection or the deadline passes
	}
}
