package auth

import (
	"errors"
	"net"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/cert"
)

// Principal returns the caller for a user whom Kerberos has proven. It refuses the names that Arion gives
// a meaning of its own: every machine of a realm may have a principal root/HOST.
func Principal(user string, from net.Addr) (*Caller, error) {
	if user == "" || user == cert.Root || user == acl.Anonymous {
		return nil, errors.New("a Kerberos principal cannot log in as the reserved user " + user)
	}
	return &Caller{name: user, from: addressOf(from)}, nil
}
