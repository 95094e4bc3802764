package auth

import (
	"errors"
	"net"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/cert"
)

// Principal returns the Caller for a user who was authenticated by Kerberos. It rejects the user names that
// Arion reserves, because every machine in a realm may have a principal named root/HOST.
func Principal(user string, from net.Addr) (*Caller, error) {
	if user == "" || user == cert.Root || user == acl.Anonymous {
		return nil, errors.New("a Kerberos principal cannot log in as the reserved user " + user)
	}
	return &Caller{name: user, from: addressOf(from)}, nil
}
