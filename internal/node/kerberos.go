package node

import (
	"fmt"

	"github.com/arionkv/arion/auth/kerberos"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/internal/sasl"
)

// openKerberos returns the acceptor that verifies clients' Kerberos tickets, or nil if no keytab is
// configured.
func openKerberos(c config.Kerberos) (a *kerberos.Acceptor, err error) {
	if c.Keytab != "" {
		if a, err = kerberos.NewAcceptor(c.Keytab); err != nil {
			err = fmt.Errorf("kerberos.keytab: %w", err)
		}
	}
	return a, err
}

// negotiation returns the value for rpc.Options.Negotiate, or nil if Kerberos is not configured.
func (n *Node) negotiation() func() rpc.Handler {
	if n.kerberos == nil {
		return nil
	}
	return func() rpc.Handler {
		state := &sasl.Negotiation{Tickets: n.kerberos, Guard: n.Guard}
		return func(r *rpc.Request) { state.Serve(r) }
	}
}
