// Package oidctest is an OpenID Connect provider for tests.
package oidctest

import (
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/arionkv/arion/auth/acl"
)

// Provider serves discovery and one key until the test ends.
type Provider struct {
	acl.Provider
	key atomic.Pointer[ed25519.PrivateKey]
}

var encode = base64.RawURLEncoding.EncodeToString

// Start starts a provider for the audience arion.
func Start(t testing.TB) *Provider {
	p := &Provider{}
	p.Rotate()
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/keys" {
			fmt.Fprintf(w, `{"keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`, encode(p.key.Load().Public().(ed25519.PublicKey)))
			return
		}
		fmt.Fprintf(w, `{"issuer":"https://%s","jwks_uri":"https://%[1]s/keys","id_token_signing_alg_values_supported":["EdDSA"]}`, r.Host)
	}))
	t.Cleanup(server.Close)
	p.Provider = acl.Provider{
		Issuer: server.URL, Audience: "arion", UserClaim: "email", GroupsClaim: "groups",
		Authority: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})),
	}
	return p
}

// Rotate replaces the key.
func (p *Provider) Rotate() {
	_, private, _ := ed25519.GenerateKey(nil) // never fails
	p.key.Store(&private)
}

// Token is a valid one of ada@example.com in the group dev, but for the claims given.
func (p *Provider) Token(other map[string]any) string {
	claims := map[string]any{"iss": p.Issuer, "aud": p.Audience, "exp": time.Now().Add(time.Hour).Unix(), "email": "ada@example.com", "groups": []string{"dev"}}
	maps.Copy(claims, other)
	body, _ := json.Marshal(claims) // plain values
	signed := encode([]byte(`{"alg":"EdDSA"}`)) + "." + encode(body)
	return signed + "." + encode(ed25519.Sign(*p.key.Load(), []byte(signed)))
}
