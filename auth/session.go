package auth

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"net"
	"time"

	"github.com/arionkv/arion/auth/cert"
)

// SessionLife is how long a session lasts that begins with a password.
const SessionLife = time.Hour

// NewSession gives a proof for further connections of a caller who has shown his password here, so
// that they need not. This server alone takes it, until it starts again, the password changes, or
// SessionLife is over.
func (g *Guard) NewSession(c *Caller) []byte {
	end := binary.BigEndian.AppendUint64(nil, uint64(time.Now().Add(SessionLife).Unix()))
	if c.byToken() {
		return end // proves nothing: a session would outlive the token
	}
	return append(end, g.seal(end, c.name)...)
}

// seal depends on the user's password, so that another one ends his sessions.
func (g *Guard) seal(end []byte, user string) []byte {
	mac := hmac.New(sha256.New, g.secret[:])
	mac.Write(end) // never fails, as below
	mac.Write([]byte(user + "\x00"))
	if rules := g.rules(); rules != nil {
		mac.Write([]byte(rules.Users[user].Password))
	}
	return mac.Sum(nil)
}

// Session proves a user by a session.
func (g *Guard) Session(user string, session []byte, from net.Addr) (*Caller, error) {
	if user == cert.Root || !g.sealed(session, user) { // root shows his certificate each time, see Own
		return nil, ErrUnproven
	}
	return &Caller{name: user, from: addressOf(from)}, nil
}

// Own reports whether a session is that of a caller who has proved himself already, as those with
// a certificate do on each connection.
func (g *Guard) Own(c *Caller, session []byte) bool { return c != nil && g.sealed(session, c.name) }

func (g *Guard) sealed(session []byte, user string) bool {
	const endLen = 8
	return len(session) >= endLen && hmac.Equal(session[endLen:], g.seal(session[:endLen], user)) &&
		time.Now().Unix() <= int64(binary.BigEndian.Uint64(session))
}
