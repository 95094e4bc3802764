package auth

import (
	"net"
	"time"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/secrets"
)

// Identity is what a valid token of the provider says.
type Identity struct {
	User   string
	Groups []string
	Expiry time.Time
}

// external authenticates a caller by a token of the OIDC provider. The groups are those in the
// token, so removing a user from a group at the provider takes effect only with the next token.
func (g *Guard) external(p acl.Provider, token string, from net.Addr) (*Caller, error) {
	if p == (acl.Provider{}) || g.Verify == nil {
		return nil, secrets.ErrUnproven
	}
	id, err := g.Verify(p, token)
	if err != nil || !acl.ValidExternal(acl.ExternalUser+id.User) {
		return nil, secrets.ErrUnproven
	}
	c := &Caller{name: acl.ExternalUser + id.User, from: addressOf(from), provider: &p}
	for _, group := range id.Groups {
		c.groups = append(c.groups, acl.ExternalGroup+group)
	}
	time.AfterFunc(time.Until(id.Expiry), func() { c.expired.Store(true) }) // so that checks need no clock
	return c, nil
}
