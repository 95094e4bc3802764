package auth

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"net"
	"time"

	"github.com/arionkv/arion/auth/secrets"
)

// SessionLife is how long a session lasts that begins with a password.
const SessionLife = time.Hour

// NewSession gives a proof for further connections of a caller who has shown his password here, so
// that they need not. This server alone takes it, until it starts again, the password changes, or
// SessionLife is over.
//
// The server keeps no state for it. A session is its expiry time, 8 bytes of big-endian Unix
// seconds, followed by an HMAC-SHA256 of that time, the user's name and the password hash.
func (g *Guard) NewSession(c *Caller) []byte {
	end := binary.BigEndian.AppendUint64(nil, uint64(time.Now().Add(SessionLife).Unix()))
	if c.byToken() {
		return end // proves nothing: a session would outlive the token
	}
	return append(end, g.seal(end, c)...)
}

// seal depends on the password that the caller has shown, not on the one in force: a connection that
// has outlived its password must not get sessions of the next.
func (g *Guard) seal(end []byte, c *Caller) []byte {
	mac := hmac.New(sha256.New, g.secret[:])
	mac.Write(end) // never fails, as below
	mac.Write([]byte(c.name + "\x00" + c.password))
	return mac.Sum(nil)
}

// Session proves a user by a session that began with a password. A certificate has to be shown on each
// connection, see Own.
func (g *Guard) Session(user string, session []byte, from net.Addr) (*Caller, error) {
	c := g.claiming(user, addressOf(from))
	if c.password == "" || !g.Own(c, session) {
		return nil, secrets.ErrUnproven
	}
	c.pooled = true
	return c, nil
}

// Own reports whether session was issued to c by this process and has not expired. It authenticates
// nobody: c must have been established by other means, such as a certificate.
func (g *Guard) Own(c *Caller, session []byte) bool {
	const endLen = 8
	return c != nil && len(session) >= endLen && hmac.Equal(session[endLen:], g.seal(session[:endLen], c)) &&
		time.Now().Unix() <= int64(binary.BigEndian.Uint64(session))
}
