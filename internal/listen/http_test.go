package listen

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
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

func TestHandlerKnowsMethodAndScheme(t *testing.T) {
	handler := func(w http.ResponseWriter, r *http.Request) { w.Header().Set("Seen", r.Method+" "+Scheme(r)) }
	simulate(t, Options{TLS: testCertificate()}, handler, func(t *testing.T, s *Server) {
		for _, method := range strings.Fields("GET HEAD POST PUT PATCH DELETE OPTIONS") {
			require.Contains(t, s.visit(1, method+getRoot[3:]).got.String(), "Seen: "+method+" http\r\n")
		}
		secure := s.connectTLS(1).(*tls.Conn)
		require.NoError(t, secure.Handshake())
		require.Contains(t, visit(secure, getRoot).got.String(), "Seen: GET https\r\n")
	})
}

// Profiles and console commands take far longer than a peer is given for a read or a write.
func TestSlowHandlerIsNeitherCancelledNorEvicted(t *testing.T) {
	for took, whole := range map[time.Duration]bool{time.Minute: true, httpWriteTimeout - time.Second: true, httpWriteTimeout + time.Second: false} {
		handler := func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.ReadAll(r.Body)
			w.(http.Flusher).Flush()
			time.Sleep(took)
			fmt.Fprint(w, "cancelled: ", r.Context().Err())
		}
		simulate(t, Options{MaxConns: 2}, handler, func(t *testing.T, s *Server) {
			v := s.visit(1, "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 4\r\n\r\nbody")
			pass(took / 2)
			require.True(t, s.visit(1, "ONE ").ended.Load())
			pass(took / 2)
			assert.Equal(t, whole, strings.Contains(v.got.String(), "cancelled: <nil>"), took)
		})
	}
}

func TestPanickingHandlerGivesItsTurnBack(t *testing.T) {
	simulate(t, Options{}, func(http.ResponseWriter, *http.Request) { panic("bug") }, func(t *testing.T, s *Server) {
		for range httpTurns + 1 {
			require.True(t, s.visit(1, getRoot).ended.Load(), "a 503 would have left it open")
		}
	})
}

func TestHeadersAndIdleTimeAreBounded(t *testing.T) {
	simulate(t, Options{}, http.NotFound, func(t *testing.T, s *Server) {
		padded := func(n int) *visitor {
			return s.visit(1, "GET / HTTP/1.1\r\nHost: x\r\nPad: "+strings.Repeat("x", n)+"\r\n\r\n")
		}
		require.Contains(t, padded(2*httpMaxHeader).got.String(), "HTTP/1.1 431")
		v := padded(httpMaxHeader - 100)
		pass(httpIdleTimeout - 1)
		require.False(t, v.ended.Load())
		pass(1)
		require.True(t, v.ended.Load())
	})
}

func TestConnectionForAClosedFrontIsClosed(t *testing.T) {
	f := NewHTTP(nil)
	require.NoError(t, errors.Join(f.Close(t.Context()), f.Close(t.Context())))
	near, far := net.Pipe()
	f.Open(far, []byte("GET ")).Run()
	_, err := near.Read(make([]byte, 1))
	require.Equal(t, io.EOF, err)
}
