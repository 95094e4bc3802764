package listen

import (
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func testCertificate() *tls.Config {
	donor := httptest.NewTLSServer(nil)
	donor.Close()
	return &tls.Config{Certificates: donor.TLS.Certificates}
}

func (s *Server) connectTLS(host byte) net.Conn {
	return tls.Client(s.connect(host, &net.TCPAddr{Port: 1}), &tls.Config{InsecureSkipVerify: true})
}

// Eviction runs in the accept loop, so a peer that delays it keeps everybody out.
func TestEvictionDoesNotWaitForADeafPeer(t *testing.T) {
	simulate(t, Options{MaxConns: 2, TLS: testCertificate()}, http.NotFound, func(t *testing.T, s *Server) {
		deaf := s.connectTLS(1)
		_, err := io.WriteString(deaf, getRoot)
		require.NoError(t, err)
		_, err = deaf.Read(make([]byte, 4096))
		require.NoError(t, err)
		pass(2 * restingAfter)
		start := time.Now()
		require.False(t, s.visit(1, "ONE ").ended.Load())
		require.Zero(t, time.Since(start))
	})
}
