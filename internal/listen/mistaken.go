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

// A client that has come to the wrong port would see nothing but a closed connection. The cause is
// logged, and told to the client where its protocol has a way.

const (
	// partingTime and partingBytes bound what a refused client may still cost. Its request has to be
	// read, or closing would reset the connection and might discard the answer.
	partingTime  = time.Second
	partingBytes = 64 << 10
)

// noTLSAnswer is no TLS record, which is what Go and OpenSSL need to report that the peer has no TLS.
const noTLSAnswer = "HTTP/1.0 400 Bad Request\r\n\r\nThis server has no certificate, so it does not use TLS.\n"

// misdirected returns the advice for a connection whose first bytes match no front of this port, and
// that advice in the client's protocol. Both are empty if the protocol is not known.
func misdirected(nc net.Conn, first []byte) (advice string, answer []byte) {
	const remedy = " clients: connect to the RPC port of a replica server, 34801 by default"
	switch {
	case string(first) == http2.ClientPreface[:FirstBytes]:
		advice = "this port does not serve Oxia or other gRPC" + remedy
		var b bytes.Buffer
		frames := http2.NewFramer(&b, nil)
		_ = frames.WriteSettings() // a Buffer does not fail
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
		return "this port does not serve Aerospike" + remedy, nil // its clients show no text from a seed
	}
	return "", nil
}

// turnAway logs advice, at most once in a while, and sends answer over nc unless it is empty.
func (c *conn) turnAway(nc net.Conn, advice string, answer []byte) {
	if advice != "" {
		c.srv.throttle.Log(c.srv.opts.Log.WithField("remote", c.nc.RemoteAddr()), logrus.InfoLevel, advice, advice)
	}
	if len(answer) == 0 || nc.SetDeadline(time.Now().Add(partingTime)) != nil {
		return
	}
	if _, err := nc.Write(answer); err == nil {
		_, _ = io.CopyN(io.Discard, nc, partingBytes) // until the client closes, or the deadline
	}
}
