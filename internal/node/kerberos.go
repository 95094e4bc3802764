package node

import (
	"fmt"

	"github.com/arionkv/arion/auth/kerberos"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/internal/sasl"
)

// openKerberos returns what checks the tickets of clients, or nil if there is no keytab.
func openKerberos(c config.Kerberos) (a *kerberos.Acceptor, err error) {
	if c.Keytab != "" {
		if a, err = kerberos.NewAcceptor(c.Keytab); err != nil {
			err = fmt.Errorf("kerberos.keytab: %w", err)
		}
	}
	return a, err
}

// negotiation returns rpc.Options.Negotiate, which is nil without Kerberos.
func (n *Node) negotiation() func() rpc.Handler {
	if n.kerberos == nil {
		return nil
	}
	return func() rpc.Handler {
		state := &sasl.Negotiation{Tickets: n.kerberos, Guard: n.Guard}
		return func(r *rpc.Request) { state.Serve(r) }
	}
}
