package oidc

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/oidc/oidctest"
)

func TestVerify(t *testing.T) {
	p, v := oidctest.Start(t), new(Verifier)
	withdrawn := p.Token(nil)
	for range 2 {
		p.Rotate()
		id, err := v.Verify(p.Provider, p.Token(nil))
		require.NoError(t, err)
		require.Equal(t, "ada@example.com", id.User)
		require.Equal(t, []string{"dev"}, id.Groups)
	}
	for name, token := range map[string]string{
		"other key":          withdrawn,
		"unsigned":           "eyJhbGciOiJub25lIn0." + strings.Split(withdrawn, ".")[1] + ".",
		"expired":            p.Token(map[string]any{"exp": 1}),
		"other audience":     p.Token(map[string]any{"aud": "shop"}),
		"other issuer":       p.Token(map[string]any{"iss": "https://evil.example"}),
		"no name":            p.Token(map[string]any{"email": 7}),
		"unverified address": p.Token(map[string]any{"email_verified": false}),
	} {
		_, err := v.Verify(p.Provider, token)
		require.Error(t, err, name)
	}
	p.Authority = ""
	_, err := v.Verify(p.Provider, p.Token(nil))
	require.ErrorContains(t, err, "certificate")
}
