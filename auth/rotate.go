package auth

import "github.com/arionkv/arion/auth/secrets"

// A new password ends the logins that used the old one. However, an Aerospike client that changes its own password
// keeps using its pooled connections to every server, and fails each command whose connection was ended. Its
// connections can only be recognised by their address. The salt of the new hash is therefore derived from the old salt
// and that address, which every server can check without further state.

// maxRotations is the number of consecutive changes that a connection can outlast.
const maxRotations = 64

// HashCredential returns the hash to store when the caller sets a user's password through Aerospike's protocol. If the
// password is unchanged, all logins stay valid. If it replaces the password that the caller logged in with, Aerospike
// logins from the caller's address do.
func (g *Guard) HashCredential(c *Caller, user, credential string) string {
	switch current := g.Rules().PasswordOf(user); {
	case secrets.Matches(current, credential):
		return current
	case c != nil && c.pooled && c.name == user && !g.Lapsed(c):
		return secrets.HashSuccessor(current, c.Address(), credential)
	}
	return secrets.HashCredential(credential)
}

// passwordChanged reports whether the caller logged in with a password that no longer counts. current is the hash of
// the user's password.
func (c *Caller) passwordChanged(current string) bool {
	if c.password == "" || c.password == current {
		return false
	}
	return !c.pooled || !secrets.Succeeds(current, c.password, c.Address(), maxRotations)
}

// ByPassword reports whether the caller logged in with a password.
func (c *Caller) ByPassword() bool { return c != nil && c.password != "" }
