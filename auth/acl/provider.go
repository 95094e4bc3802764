package acl

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
	"unicode/utf8"

	"github.com/arionkv/arion/kv/unicode15"
)

// Provider is an OpenID Connect provider whose tokens authenticate users. The zero value means that no
// provider is configured.
type Provider struct {
	Issuer      string `json:"issuer"`
	Audience    string `json:"audience"`
	UserClaim   string `json:"user_claim"`
	GroupsClaim string `json:"groups_claim,omitempty"`
	// Authority contains the PEM certificates that are trusted when connecting to the issuer. If it is empty,
	// the system's root certificates are used.
	Authority string `json:"authority,omitempty"`
}

// The names of a provider's users and groups carry these prefixes in grants. No other name can contain a
// colon, so a provider cannot impersonate root or a local user.
const (
	ExternalUser  = "oidc:"
	ExternalGroup = "group:"
)

// maxExternal is the maximum length in characters of an OIDC user or group name, excluding its prefix.
const maxExternal = 200

// maxProvider is the maximum size in bytes of a provider's settings. It leaves room for a certificate chain.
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

// ValidExternal reports whether name is a valid OIDC user or group name, including its prefix.
func ValidExternal(name string) bool {
	if !strings.HasPrefix(name, ExternalUser) && !strings.HasPrefix(name, ExternalGroup) {
		return false
	}
	_, rest, _ := strings.Cut(name, ":")
	return rest != "" && utf8.RuneCountInString(rest) <= maxExternal && !strings.ContainsFunc(rest, unicode15.IsOther)
}
