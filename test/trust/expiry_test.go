package trust

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/cluster"
)

// Servers that were started with expired certificates recover by new files alone.
func TestAllCertificatesExpired(t *testing.T) {
	virtual(t, cluster.Options{Metas: 3, Replicas: 3}, func(t *testing.T, s *secured) {
		ctx, k := t.Context(), []byte("k")
		root := s.as(t, cert.Root)
		_, err := admin.New(root).CreateTable(ctx, "temp", admin.CreateOptions{Partitions: 2})
		require.NoError(t, err)
		s.Eventually("a write", func() error { return root.Table("temp").Set(ctx, k, nil, k) })

		var end time.Time
		for _, name := range slices.Concat(s.Names(), []string{cert.Root}) {
			end = time.Now().Add(time.Second)
			require.NoError(t, s.authority.Issue(filepath.Join(s.certs, name), cert.Request{Name: name, Node: name != cert.Root, End: end}))
		}
		s.until("all have expired", func() bool { return time.Now().After(end.Add(time.Second)) }) // Date has whole seconds
		for _, name := range s.Names() {                                                           // open connections would go on
			s.Stop(name)
			s.Restart(name)
		}
		_, err = client.Open(ctx, s.Metas(), append(s.ClientOptions(), client.WithCertificate(filepath.Join(s.certs, cert.Root)))...)
		require.ErrorContains(t, err, "expired at "+end.UTC().Format(time.RFC3339)+" (the server's clock shows")
		_, err = client.Open(ctx, s.Metas(), append(s.ClientOptions(), client.WithCertificate(s.issue(t, cert.Root, false)))...)
		require.ErrorContains(t, err, "the server's certificate: x509: certificate has expired")

		for _, name := range s.Names() {
			s.issue(t, name, true)
		}
		s.WaitReady()
		table := s.as(t, cert.Root).Table("temp")
		s.Eventually("a write", func() error { return table.Set(ctx, k, k, k) })
		got, err := table.Get(ctx, k, nil)
		require.NoError(t, err)
		require.Equal(t, k, got)
	})
}

// The certificate is valid by the client's clock, so only the server's explains the refusal.
func TestRefusalNamesTheServersClock(t *testing.T) {
	s, ahead := &secured{}, time.Now().Add(48*time.Hour).UTC()
	s.certs, s.authority = authority(t)
	store, err := cert.Open(s.issue(t, "meta1", true))
	require.NoError(t, err)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Date", ahead.Format(http.TimeFormat))
	}))
	server.TLS, err = store.Server().GetConfigForClient(nil)
	require.NoError(t, err)
	server.TLS.Time = func() time.Time { return ahead }
	server.StartTLS()
	defer server.Close()

	_, err = client.Open(t.Context(), []string{server.Listener.Addr().String()}, client.WithCertificate(s.issue(t, "ada", false)))
	require.ErrorContains(t, err, "the server's clock shows "+ahead.Format(time.RFC3339))
}
