package gateway

import (
	"net"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/cert"
)

// ErrStarting answers a client while auth.Guard.Starting holds.
var ErrStarting = Unavailable.Because("the server is starting and does not know the users yet; try again")

// LogIn returns the user whom a proof stands for, and audits a wrong one. The proof has the form of an Authorization
// header. The guard must be on.
func (g *Gateway) LogIn(conn net.Conn, proof string) (*auth.Caller, error) {
	guard := g.gate.Guard()
	if !cert.Encrypted(conn) {
		return nil, Forbidden.Because("passwords and tokens are accepted only over TLS")
	}
	who, err := guard.Authorize(proof, conn.RemoteAddr())
	if err != nil {
		guard.Audit(guard.Connected(conn), auth.Event{Remote: conn.RemoteAddr().String(), Call: "login", Err: err})
		return nil, Unauthenticated.Because("wrong user, password or token")
	}
	return who, nil
}
