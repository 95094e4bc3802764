// Package oidc verifies the tokens of an OpenID Connect provider. It is apart from package auth
// because it uses the network, and clients do not need it.
package oidc

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/time/rate"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
)

const (
	fetchTimeout = 5 * time.Second
	// keysLife is how long a key that the provider has withdrawn is still trusted. While the
	// provider is down, the known keys stay.
	keysLife = 15 * time.Minute
	// Every forged token asks for fresh keys, so requests to the provider are spaced.
	fetchEvery = time.Second
	fetchBurst = 4
)

// Verifier keeps the keys of the provider that was asked about last. The zero Verifier is ready.
type Verifier struct {
	mu       sync.Mutex
	provider acl.Provider
	client   *http.Client
	keys     *lastKeys
	tokens   *oidc.IDTokenVerifier
	err      error     // of the last discovery
	next     time.Time // of the next one
}

// Verify checks signature, issuer, audience and times of a token. It may wait for the provider, and fails with
// auth.ErrProviderDown if it has never obtained the provider's keys.
func (v *Verifier) Verify(p acl.Provider, token string) (auth.Identity, error) {
	tokens, err := v.discover(p)
	if err != nil {
		return auth.Identity{}, fmt.Errorf("query the OIDC provider %s: %w: %w", p.Issuer, err, auth.ErrProviderDown)
	}
	verified, err := tokens.Verify(context.Background(), token) // the client bounds the wait
	if err != nil && v.lacksKeys() {
		return auth.Identity{}, fmt.Errorf("%w: %w", err, auth.ErrProviderDown)
	}
	if err != nil {
		return auth.Identity{}, err
	}
	var claims map[string]any
	if err := verified.Claims(&claims); err != nil {
		return auth.Identity{}, err
	}
	if claimAt(claims, "events."+logoutEvent) != nil {
		return auth.Identity{}, errors.New("the token is a logout token; log in with an ID token or an access token")
	}
	user, _ := claimAt(claims, p.UserClaim).(string)
	switch confirmed, said := claims["email_verified"]; {
	case user == "":
		return auth.Identity{}, fmt.Errorf("the token lacks the claim %q", p.UserClaim)
	case p.UserClaim == "email" && said && confirmed != true && confirmed != "true": // some providers send a string
		return auth.Identity{}, fmt.Errorf("the OIDC provider has not verified the email address %q", user)
	}
	return auth.Identity{User: user, Groups: names(claimAt(claims, p.GroupsClaim)), Expiry: verified.Expiry}, nil
}

// lacksKeys reports a failure to fetch the keys, whose error the library does not wrap.
func (v *Verifier) lacksKeys() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.keys.unavailable()
}

// logoutEvent marks a token by which the provider announces that a user has logged out. Such a token has the same
// issuer, audience and signature as an ID token.
const logoutEvent = "http://schemas.openid.net/event/backchannel-logout"

// claimAt returns the claim with the given name, or nil. A name such as realm_access.roles is a path into nested
// objects. Each name on the path may itself contain dots, as kubernetes.io and URLs do, so every dot is tried.
func claimAt(claims map[string]any, name string) any {
	if claim, ok := claims[name]; ok {
		return claim
	}
	for i, c := range name {
		if nested, ok := claims[name[:i]].(map[string]any); ok && c == '.' {
			if claim := claimAt(nested, name[i+1:]); claim != nil {
				return claim
			}
		}
	}
	return nil
}

// names reads a claim that is a string or a list of them.
func names(claim any) (all []string) {
	switch claim := claim.(type) {
	case string:
		return []string{claim}
	case []any:
		for _, one := range claim {
			all = append(all, names(one)...)
		}
	}
	return all
}

// discover returns the token verifier for p, and builds a new one every keysLife. If that fails the
// old one stays in use, and if only the keys cannot be fetched, the new one gets the last ones. The
// lock is held during the request, so concurrent logins wait for a single discovery.
func (v *Verifier) discover(p acl.Provider) (*oidc.IDTokenVerifier, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if p != v.provider {
		v.provider, v.client, v.tokens, v.next = p, newClient(p.Authority), nil, time.Time{}
		v.keys = new(lastKeys)
	}
	if time.Now().After(v.next) {
		var found *oidc.Provider
		if found, v.err = oidc.NewProvider(oidc.ClientContext(context.Background(), v.client), p.Issuer); v.err == nil {
			v.tokens = found.VerifierContext(oidc.ClientContext(context.Background(), v.keys.client(v.client)), &oidc.Config{ClientID: p.Audience})
		}
		if v.next = time.Now().Add(keysLife); v.tokens == nil {
			v.next = time.Now().Add(fetchEvery)
		}
	}
	if v.tokens == nil {
		return nil, v.err
	}
	return v.tokens, nil
}

// newClient returns the HTTP client for a provider. If authority is not empty, its PEM certificates
// are trusted instead of the system's.
func newClient(authority string) *http.Client {
	t := &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}
	if authority != "" {
		t.TLSClientConfig = &tls.Config{RootCAs: x509.NewCertPool()}
		t.TLSClientConfig.RootCAs.AppendCertsFromPEM([]byte(authority)) // if there is none, nobody is trusted
	}
	return &http.Client{Timeout: fetchTimeout, Transport: spaced{t, rate.NewLimiter(rate.Every(fetchEvery), fetchBurst)}}
}

// spaced is a transport that rate-limits requests and permits only HTTPS. Checking here also covers
// redirects and the key URL named by the discovery document.
type spaced struct {
	next  http.RoundTripper
	limit *rate.Limiter
}

func (s spaced) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Scheme != "https" {
		return nil, errors.New("OIDC keys can only be fetched over https")
	}
	if err := s.limit.Wait(r.Context()); err != nil {
		return nil, err
	}
	return s.next.RoundTrip(r)
}
