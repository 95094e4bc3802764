package acl

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
	"unicode/utf8"

	"github.com/arionkv/arion/kv/unicode15"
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

// maxExternal bounds the characters of a name after its prefix.
const maxExternal = 200

// maxProvider bounds its settings in bytes: room for a chain of certificates.
const maxProvider = 16 << 10

func (p Provider) validate() error {
	switch u, err := url.Parse(p.Issuer); {
	case p == Provider{}:
	case err != nil || u.Scheme != "https" || u.Host == "":
		return fmt.Errorf("the issuer %q is not an https URL", p.Issuer)
	case p.Audience == "" || p.UserClaim == "":
		return errors.New("an OIDC provider requires an audience and the name of the claim that identifies the user")
	case len(mustText(p)) > maxProvider:
		return fmt.Errorf(
			"the OIDC provider's settings exceed the limit of %d bytes; include only the provider's own CA certificate",
			maxProvider)
	}
	return nil
}

// ValidExternal reports whether name is that of a provider's user or group, with its prefix.
func ValidExternal(name string) bool {
	if !strings.HasPrefix(name, ExternalUser) && !strings.HasPrefix(name, ExternalGroup) {
		return false
	}
	_, rest, _ := strings.Cut(name, ":")
	return rest != "" && utf8.RuneCountInString(rest) <= maxExternal && !strings.ContainsFunc(rest, unicode15.IsOther)
}
