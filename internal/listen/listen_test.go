package listen

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const patience = 20 * time.Second

// echo is a front that sends back what it gets.
type echo struct{ word string }

func (e echo) Match(first []byte) bool            { return string(first) == e.word }
func (e echo) Close(context.Context) error        { return nil }
func (e echo) Open(nc net.Conn, b []byte) Session { return &echoing{nc: nc, first: b} }

type echoing struct {
	nc    net.Conn
	first []byte
}

func (e *echoing) Run() {
	defer e.nc.Close()
	if _, err := e.nc.Write(e.first); err == nil {
		_, _ = io.Copy(e.nc, e.nc)
	}
}
func (e *echoing) Resting() time.Duration { return 0 }
func (e *echoing) Stop()                  { _ = e.nc.SetReadDeadline(time.Unix(1, 0)) }
func (e *echoing) Abort(Reason)           { _ = e.nc.Close() }

// serve runs a server on a loopback port.
func serve(t *testing.T, o Options) (*Server, string) {
	o.MaxConns, o.Registerer = 1000, prometheus.NewRegistry()
	s := New(o)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	served := make(chan error, 1)
	go func() { served <- s.Serve(l) }()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		require.NoError(t, s.Close(ctx))
		require.NoError(t, <-served)
		require.Zero(t, s.limit.Open())
	})
	return s, l.Addr().String()
}

func (s *Server) refusals(t *testing.T, why Reason) float64 {
	families, err := s.opts.Registerer.(*prometheus.Registry).Gather()
	require.NoError(t, err)
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if l := m.GetLabel(); len(l) == 1 && l[0].GetValue() == string(why) {
				return m.GetCounter().GetValue()
			}
		}
	}
	return 0
}

func talk(t *testing.T, nc net.Conn, words string) string {
	t.Cleanup(func() { _ = nc.Close() })
	require.NoError(t, nc.SetDeadline(time.Now().Add(patience)))
	_, err := io.WriteString(nc, words)
	require.NoError(t, err)
	answer := make([]byte, len(words))
	n, _ := io.ReadFull(nc, answer)
	return string(answer[:n])
}

func dial(t *testing.T, addr string) net.Conn {
	nc, err := net.Dial("tcp", addr)
	require.NoError(t, err)
	return nc
}

// Each connection goes to the front whose protocol it begins, and others are closed.
func TestFirstBytesChooseTheFront(t *testing.T) {
	s, addr := serve(t, Options{Fronts: []Front{echo{"ONE "}, echo{"TWO "}, NewHTTP(http.NotFoundHandler())}})
	require.Equal(t, "ONE hello", talk(t, dial(t, addr), "ONE hello"))
	require.Equal(t, "TWO hello", talk(t, dial(t, addr), "TWO hello"))
	require.Equal(t, "HTTP/1.1 404", talk(t, dial(t, addr), "GET / HTTP/1.1\r\nHost: x\r\n\r\n")[:12])
	require.Equal(t, "HTTP/1.1 404", talk(t, dial(t, addr), "HEAD /healthz HTTP/1.1\r\nHost: x\r\n\r\n")[:12], "load balancers ask so")
	require.Empty(t, talk(t, dial(t, addr), "SSH-2.0-OpenSSH_9.2"))
	require.Equal(t, 1.0, s.refusals(t, unknownProtocol))
	require.NoError(t, dial(t, addr).Close())
	require.Eventually(t, func() bool { return s.refusals(t, gone) == 1 }, patience, time.Millisecond)
}

// Protocols are told apart inside of TLS as outside of it, on the same port.
func TestTLS(t *testing.T) {
	donor := httptest.NewTLSServer(nil) // has a certificate for tests
	defer donor.Close()
	_, addr := serve(t, Options{TLS: &tls.Config{Certificates: donor.TLS.Certificates}, Fronts: []Front{echo{"ONE "}, echo{"TWO "}}})
	secure := donor.Client().Transport.(*http.Transport).TLSClientConfig.Clone()
	secure.ServerName = "example.com"
	for _, word := range []string{"ONE ", "TWO "} {
		nc, err := tls.Dial("tcp", addr, secure)
		require.NoError(t, err)
		require.Equal(t, word+"secret", talk(t, nc, word+"secret"))
		require.Equal(t, word+"plain", talk(t, dial(t, addr), word+"plain"))
	}
}

// Who is silent, or has said half a word, does not hold up the end.
func TestCloseEndsTheSilent(t *testing.T) {
	s, addr := serve(t, Options{Fronts: []Front{echo{"ONE "}}})
	silent, half := dial(t, addr), dial(t, addr)
	_, err := io.WriteString(half, "ON")
	require.NoError(t, err)
	require.Eventually(t, func() bool { return s.limit.Open() == 2 }, patience, time.Millisecond)
	require.NoError(t, s.Close(t.Context()))
	for _, nc := range []net.Conn{silent, half} {
		_, err := nc.Read(make([]byte, 1))
		require.Error(t, err)
		require.NoError(t, nc.Close())
	}
}

// Requests that are not read to their end take turns; a load balancer needs none.
func TestHTTPTakesTurns(t *testing.T) {
	running, release := make(chan struct{}), make(chan struct{})
	_, addr := serve(t, Options{Fronts: []Front{NewHTTP(http.HandlerFunc(func(_ http.ResponseWriter, q *http.Request) {
		if q.URL.Path == "/slow" {
			running <- struct{}{}
			<-release
		}
	}))}})
	status := func(path string) int {
		resp, err := http.Get("http://" + addr + path)
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		return resp.StatusCode
	}
	defer http.DefaultClient.CloseIdleConnections()
	for range httpTurns {
		nc := dial(t, addr)
		defer nc.Close()
		_, err := io.WriteString(nc, "GET /slow HTTP/1.1\r\nHost: x\r\n\r\n")
		require.NoError(t, err)
		<-running
	}
	require.Equal(t, http.StatusServiceUnavailable, status("/metrics"))
	require.Equal(t, http.StatusOK, status("/readyz"))
	close(release)
	require.Eventually(t, func() bool { return status("/metrics") == http.StatusOK }, patience, time.Millisecond)
}

// failingListener fails a few times before it accepts, and then for good.
type failingListener struct {
	net.Listener
	errs []error
}

func (l *failingListener) Accept() (net.Conn, error) {
	if len(l.errs) == 0 {
		return l.Listener.Accept()
	}
	err := l.errs[0]
	l.errs = l.errs[1:]
	return nil, err
}

func TestAcceptErrors(t *testing.T) {
	inner, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	s := New(Options{MaxConns: 1})
	broken := errors.New("broken for good")
	l := &failingListener{inner, []error{
		&net.OpError{Err: os.NewSyscallError("accept4", syscall.EMFILE)},
		&net.OpError{Err: os.NewSyscallError("accept4", syscall.ECONNABORTED)},
		broken,
	}}
	require.ErrorIs(t, s.Serve(l), broken)
	require.Empty(t, l.errs, "transient errors were passed over")
	require.NoError(t, s.Close(t.Context()))
	require.NoError(t, s.Serve(inner), "a closed server serves nothing and says nothing")
}

func TestAcceptBacksOffToASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start, errs := time.Now(), append(slices.Repeat([]error{syscall.EMFILE}, 10), io.EOF)
		require.ErrorIs(t, New(Options{MaxConns: 1}).Serve(&failingListener{NewHanded(), errs}), io.EOF)
		require.Equal(t, (5+10+20+40+80+160+320+640+1000+1000)*time.Millisecond, time.Since(start))
	})
}

func TestCloseGivesUpOnASessionThatNeverEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		front, start := make(stubborn), time.Now()
		defer close(front)
		s := New(Options{MaxConns: 2, Fronts: []Front{front}})
		defer s.visit(1, "HANG").Close()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		require.ErrorIs(t, s.Close(ctx), context.DeadlineExceeded)
		require.Equal(t, time.Minute+time.Second, time.Since(start))
	})
}
