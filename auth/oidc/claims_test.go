package oidc

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/oidc/oidctest"
)

type object = map[string]any

func TestLogoutTokenLogsNobodyIn(t *testing.T) {
	p, v := oidctest.Start(t), new(Verifier)
	_, err := v.Verify(p.Provider, p.Token(object{"events": object{logoutEvent: object{}}}))
	require.ErrorContains(t, err, "logout token")
	for _, events := range []any{"concerts", object{"other": object{}}} {
		_, err = v.Verify(p.Provider, p.Token(object{"events": events}))
		require.NoError(t, err)
	}
}

func TestClaimNameMayBeAPath(t *testing.T) {
	p := oidctest.Start(t)
	token := p.Token(object{
		"realm_access":              object{"roles": []string{"a", "b"}},
		"resource_access":           object{"arion": object{"roles": "c"}, "arion.example.com": object{"roles": "e"}},
		"kubernetes":                object{"io": object{}},
		"kubernetes.io":             object{"namespace": "f"},
		"https://example.com/roles": "d",
	})
	for name, want := range map[string][]string{
		"realm_access.roles": {"a", "b"}, "resource_access.arion.roles": {"c"}, "https://example.com/roles": {"d"},
		"resource_access.arion.example.com.roles": {"e"}, "kubernetes.io.namespace": {"f"}, "kubernetes.namespace": nil,
		"realm_access": nil, "realm_access.other": nil, "email.roles": nil, "": nil,
	} {
		p.GroupsClaim = name
		id, err := new(Verifier).Verify(p.Provider, token)
		require.NoError(t, err)
		require.Equal(t, want, id.Groups, name)
	}
}
