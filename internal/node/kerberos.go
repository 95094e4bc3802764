package node

import (
	"fmt"

	"github.com/arionkv/arion/auth/kerberos"
	"github.com/arionkv/arion/config"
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
