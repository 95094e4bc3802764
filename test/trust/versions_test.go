package trust

import (
	"crypto/tls"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/test/cluster"
)

func tls12Of(t *testing.T, s *secured, user string) *tls.Config {
	c := s.tlsOf(t, user)
	c.MinVersion, c.MaxVersion = tls.VersionTLS12, tls.VersionTLS12
	return c
}

func (s *secured) handshake(t *testing.T, server string, c *tls.Config) error {
	conn, err := s.Dial(t.Context(), s.Addr(server))
	require.NoError(t, err)
	defer func() { require.NoError(t, conn.Close()) }()
	return tls.Client(conn, c).HandshakeContext(t.Context())
}

func TestEveryProtocolWorksOverTLS12(t *testing.T) {
	virtual(t, cluster.Options{Metas: 1, Replicas: 1}, func(t *testing.T, s *secured) {
		limitOnCalls{quota: acl.QuotaChange{Reads: new(uint32(1_000_000))}}.impose(t, s)
		for _, call := range callsOver(t, s, tls12Of(t, s, "app")) {
			require.NoError(t, call.try(), call.name)
		}
	})
}

func TestTLS12NeedsECDHEAndAEAD(t *testing.T) {
	virtual(t, cluster.Options{Metas: 1, Replicas: 1}, func(t *testing.T, s *secured) {
		c := tls12Of(t, s, cert.Root)
		for _, suite := range slices.Concat(tls.CipherSuites(), tls.InsecureCipherSuites()) {
			aead := strings.Contains(suite.Name, "_GCM_") || strings.Contains(suite.Name, "_POLY1305")
			allowed := aead && strings.HasPrefix(suite.Name, "TLS_ECDHE_ECDSA_") // the certificate's key is ECDSA
			c.CipherSuites = []uint16{suite.ID}
			err := s.handshake(t, s.Replicas()[0], c)
			require.Equal(t, allowed, err == nil, "%s: %v", suite.Name, err)
		}
	})
}

func TestMinVersionRefusesTLS12(t *testing.T) {
	strict := func(_ string, c *config.Config) { c.TLS.MinVersion = config.TLSVersion13 }
	virtual(t, cluster.Options{Metas: 1, Replicas: 1, Change: strict}, func(t *testing.T, s *secured) {
		for _, server := range s.Names() {
			require.ErrorContains(t, s.handshake(t, server, tls12Of(t, s, cert.Root)), "protocol version")
			require.NoError(t, s.handshake(t, server, s.tlsOf(t, cert.Root)))
		}
	})
}
