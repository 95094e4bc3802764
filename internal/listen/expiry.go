package listen

import (
	"crypto/tls"
	"net"
	"time"

	"github.com/sirupsen/logrus"
)

// expiryGrace is how long a connection may continue to send pending replies after the client's certificate
// has expired.
const expiryGrace = time.Second

// endWithCertificate closes the session when the client's certificate, or any certificate in its chain,
// expires. TLS checks validity dates only during the handshake, and certificates cannot be revoked, so the
// connection would otherwise keep its privileges indefinitely. The caller must call cancel when the session
// ends.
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

// certificateEnd returns the time at which the last of the peer's verified certificate chains expires, or the
// zero time if there is no verified chain.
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
