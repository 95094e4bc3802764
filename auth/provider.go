package auth

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"time"
)

// Provider is an OpenID Connect provider whose tokens prove users. The zero Provider is none.
type Provider struct {
	Issuer      string `json:"issuer"`
	Audience    string `json:"audience"`
	UserClaim   string `json:"user_claim"`
	GroupsClaim string `json:"groups_claim,omitempty"`
	// Authority has the PEM certificates to trust for the issuer's address; empty: the system's.
	Authority string `json:"authority,omitempty"`
}

// Users and groups of the provider get grants under these prefixes. No other name has a colon, so
// the provider cannot speak for root or for a local user.
const (
	ExternalUser  = "oidc:"
	ExternalGroup = "group:"
)

var externalForm = regexp.MustCompile(`^(oidc|group):[^\pC]{1,200}$`)

// maxProvider bounds its settings in bytes: room for a chain of certificates.
const maxProvider = 16 << 10

func (p Provider) validate() error {
	switch u, err := url.Parse(p.Issuer); {
	case p == Provider{}:
	case err != nil || u.Scheme != "https" || u.Host == "":
		return fmt.Errorf("the issuer %q is no https address", p.Issuer)
	case p.Audience == "" || p.UserClaim == "":
		return errors.New("a provider needs an audience and the claim that names the user")
	case len(mustText(p)) > maxProvider:
		return fmt.Errorf("the settings of a provider have at most %d bytes; give only its own authority", maxProvider)
	}
	return nil
}

// Identity is what a valid token of the provider says.
type Identity struct {
	User   string
	Groups []string
	Expiry time.Time
}

// external authenticates a caller by a token of the OIDC provider. The groups are those in the
// token, so removing a user from a group at the provider takes effect only with the next token.
func (g *Guard) external(p Provider, token string, from net.Addr) (*Caller, error) {
	if p == (Provider{}) || g.Verify == nil {
		return nil, ErrUnproven
	}
	id, err := g.Verify(p, token)
	if err != nil || !externalForm.MatchString(ExternalUser+id.User) {
		return nil, ErrUnproven
	}
	c := &Caller{name: ExternalUser + id.User, from: addressOf(from), provider: &p}
	for _, group := range id.Groups {
		c.groups = append(c.groups, ExternalGroup+group)
	}
	time.AfterFunc(time.Until(id.Expiry), func() { c.expired.Store(true) }) // so that checks need no clock
	return c, nil
}
