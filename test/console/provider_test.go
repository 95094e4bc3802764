package console_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/auth/oidc/oidctest"
	"github.com/arionkv/arion/client"
)

func TestOutageOfTheProviderRejectsNoToken(t *testing.T) {
	s := secure(t, serve)
	down := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer down.Close()
	provider := oidctest.Start(t)
	provider.Issuer = down.URL
	s.changeAccess(acl.Change{Do: acl.DoProvider, OIDC: provider.Provider})
	s.awaitAccess()
	logIn := func(token string, limit time.Duration) error {
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		defer cancel()
		_, err := client.Open(ctx, s.cluster.Metas(), client.WithAuthority(filepath.Join(s.certs, cert.AuthorityFile)),
			client.WithToken(func(context.Context) (string, error) { return token, nil }))
		return err
	}
	err := logIn(provider.Token(nil), time.Second)
	require.Error(t, err)
	require.NotErrorIs(t, err, client.ErrDenied)
	require.ErrorIs(t, logIn("mistyped", patience), client.ErrDenied)

	node := s.cluster.Replicas()[0]
	for _, path := range []string{"/metrics", "/api/v1/tables/users/records/a/b"} {
		for token, want := range map[string]int{
			provider.Token(nil): http.StatusServiceUnavailable, "mistyped": http.StatusUnauthorized,
		} {
			require.Equal(t, want, s.statusOf(node, path, token), path)
		}
	}
}
