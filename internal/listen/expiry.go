package listen

import (
	"crypto/tls"
	"net"
	"time"

	"github.com/sirupsen/logrus"
)

// expiryGrace is how long a connection whose certificate has ended may take for its last answers.
const expiryGrace = time.Second

// endWithCertificate ends the session when the client's certificate does, or one in its chain. TLS
// looks at the dates only in the handshake, and a certificate cannot be revoked, so a connection would
// otherwise keep its rights for ever. The caller calls cancel when the session is over.
func (c *conn) endWithCertificate(nc net.Conn, s Session) (cancel func()) {
	end, lasting := certificateEnd(nc), c.srv.opts.Lasting
	if end.IsZero() || lasting != nil && lasting(nc) {
		return func() {}
	}
	stop := time.AfterFunc(time.Until(end), func() {
		log := c.srv.opts.Log.WithField("remote", c.nc.RemoteAddr())
		c.srv.throttle.Log(log, logrus.InfoLevel, string(expired), "closing connection: the client's certificate has expired")
		s.Stop()
	})
	abort := time.AfterFunc(time.Until(end.Add(expiryGrace)), func() { s.Abort(expired) })
	return func() { stop.Stop(); abort.Stop() }
}

// certificateEnd returns until when some verified chain of the peer is valid, or the zero time if there
// is none.
func certificateEnd(nc net.Conn) (end time.Time) {
	secure, ok := nc.(*tls.Conn)
	if !ok {
		return end
	}
	for _, chain := range secure.ConnectionState().VerifiedChains {
		first := chain[0].NotAfter
		for _, c := range chain[1:] {
			if c.NotAfter.Before(first) {
				first = c.NotAfter
			}
		}
		if first.After(end) {
			end = first
		}
	}
	return end
}
