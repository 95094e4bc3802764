package auth

import (
	"errors"
	"net"
	"strings"
	"time"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/secrets"
)

// ErrProviderDown means that a token could not be checked, because this server has not yet obtained the keys of the
// OIDC provider. The login can be retried.
var ErrProviderDown = errors.New("the server cannot fetch the keys of the OIDC provider; try again")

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
	if errors.Is(err, ErrProviderDown) && strings.Count(token, ".") == 2 { // no key can make other text a valid JWT
		return nil, ErrProviderDown
	}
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
