package listen

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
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
		for _, method := range strings.Fields("GET HEAD POST PUT PATCH DELETE OPTIONS TRACE QUERY") {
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

// The largest answer does not fit into the socket, so it begins with a direct write and goes on with one that waits.
func TestAnswersArriveWholeOnARealSocket(t *testing.T) {
	content := make([]byte, 8<<20)
	for i := range content {
		content[i] = byte(i % 251)
	}
	front := NewHTTP(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		size, _ := strconv.Atoi(r.URL.RawQuery)
		SendWhole(w, r, func() { _, _ = w.Write(content[:size]) })
	}))
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer func() { _ = listener.Close() }()
	caller, err := net.Dial("tcp", listener.Addr().String())
	require.NoError(t, err)
	accepted, err := listener.Accept()
	require.NoError(t, err)
	go front.Open(accepted, nil).Run()

	answers := bufio.NewReader(caller)
	for _, size := range []int{1, 4096, len(content), 5000} {
		_, err := fmt.Fprintf(caller, "GET /?%d HTTP/1.1\r\nHost: x\r\n\r\n", size)
		require.NoError(t, err)
		answer, err := http.ReadResponse(answers, nil)
		require.NoError(t, err)
		body, err := io.ReadAll(answer.Body)
		require.NoError(t, errors.Join(err, answer.Body.Close()))
		require.True(t, bytes.Equal(content[:size], body), size)
	}
	require.NoError(t, errors.Join(caller.Close(), front.Close(t.Context())))
}
