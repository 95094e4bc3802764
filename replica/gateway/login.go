package gateway

import (
	"errors"
	"net"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/cert"
)

// ErrStarting is returned to clients while auth.Guard.Starting is true.
var ErrStarting = Unavailable.Because("the server is starting and has not loaded the user accounts yet; try again")

// LogIn authenticates a client, and writes failed attempts to the audit log. The proof argument holds the
// client's credentials, in the format of an HTTP Authorization header. Authentication (the gate's auth.Guard)
// must be enabled.
func (g *Gateway) LogIn(conn net.Conn, proof string) (*auth.Caller, error) {
	guard := g.gate.Guard()
	if !cert.Encrypted(conn) {
		return nil, Forbidden.Because("passwords and tokens are accepted only over TLS")
	}
	who, err := guard.Authorize(proof, conn.RemoteAddr())
	if errors.Is(err, auth.ErrProviderDown) {
		return nil, Unavailable.Because("%v", err)
	}
	if err != nil {
		guard.Audit(guard.Connected(conn), auth.Event{Remote: conn.RemoteAddr().String(), Call: "login", Err: err})
		return nil, Unauthenticated.Because("wrong user, password or token")
	}
	return who, nil
}
