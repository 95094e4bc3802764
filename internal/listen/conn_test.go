package listen

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOnlyWhatIsBegunHasToBeFinished(t *testing.T) {
	readBody := func(_ http.ResponseWriter, r *http.Request) { _, _ = io.ReadAll(r.Body) }
	simulate(t, Options{TLS: &tls.Config{}}, readBody, func(t *testing.T, s *Server) {
		for words, closed := range map[string]bool{
			"": false, "ONE ": false, getRoot: false,
			"ON": true, "\x16\x03\x01\x02": true, "GET / HT": true, "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\nhalf": true,
		} {
			v := s.visit(1, words)
			pass(9 * time.Second)
			require.False(t, v.ended.Load(), "%q", words)
			pass(2 * time.Second)
			require.Equal(t, closed, v.ended.Load(), "%q", words)
		}
	})
}

func TestWherePlainConnectionsAreServed(t *testing.T) {
	simulate(t, Options{RefusePlain: true, PlainPort: 2}, http.NotFound, func(t *testing.T, s *Server) {
		for to, want := range map[net.Addr][2]bool{&net.TCPAddr{Port: 1}: {}, &net.TCPAddr{Port: 2}: {true, false}, &net.UnixAddr{Net: "unix"}: {true, true}} {
			for i, words := range []string{"ONE ", getRoot} {
				require.Equal(t, want[i], visit(s.connect(1, to), words).got.Len() > 0, "%q on %v", words, to)
			}
		}
	})
}

func TestSlowHTTPClientsDoNotKeepOthersOut(t *testing.T) {
	handler := func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.ReadAll(r.Body)
		_, _ = w.Write(make([]byte, 64<<10))
	}
	simulate(t, Options{}, handler, func(t *testing.T, s *Server) {
		status := func() string { return s.visit(2, getRoot).got.String()[9:12] }
		for range httpTurns {
			s.visit(1, "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\n")
		}
		require.Equal(t, "200", status(), "senders of bodies have turns of their own")
		for range httpTurns { // these never read
			_, _ = io.WriteString(s.connect(1, &net.TCPAddr{}), getRoot)
		}
		synctest.Wait()
		require.Equal(t, "503", status())
		pass(httpMoveTimeout)
		require.Equal(t, "200", status())
	})
}

func TestCloseWaitsForRequestsUntilItsDeadline(t *testing.T) {
	for limit, want := range map[time.Duration]error{time.Second: context.DeadlineExceeded, time.Minute: nil} {
		simulate(t, Options{}, func(http.ResponseWriter, *http.Request) { time.Sleep(5 * time.Second) }, func(t *testing.T, s *Server) {
			v := s.visit(1, getRoot)
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			defer cancel()
			require.ErrorIs(t, s.Close(ctx), want)
			require.True(t, s.visit(1, "ONE ").ended.Load(), "it was accepted at the last moment")
			require.True(t, v.ended.Load())
			require.Equal(t, want == nil, v.got.Len() > 0)
			pass(5 * time.Second)
		})
	}
}

func TestFirstBytesMayComeAndGoOneByOne(t *testing.T) {
	simulate(t, Options{}, nil, func(t *testing.T, s *Server) {
		v := s.visit(1, "")
		pass(time.Hour)
		for _, b := range []byte("ONE more") {
			_, err := v.Write([]byte{b})
			require.NoError(t, err)
			pass(greetTimeout / FirstBytes)
		}
		require.Equal(t, "ONE more", v.got.String())
	})
}

func TestRefusalsAreCountedByReason(t *testing.T) {
	simulate(t, Options{TLS: testCertificate(), RefusePlain: true}, nil, func(t *testing.T, s *Server) {
		s.visit(1, "ONE ")
		s.visit(1, "ON")
		s.visit(1, "\x16\x03\x01\x00\x04junk")
		for _, words := range []string{"\x16\x03\x01\x00", "ONE "} { // TLS inside of TLS is no protocol
			secure := s.connectTLS(1).(*tls.Conn)
			require.NoError(t, secure.Handshake())
			require.Equal(t, words != "ONE ", visit(secure, words).ended.Load())
		}
		pass(greetTimeout)
		for _, why := range []Reason{plain, timedOut, noTLS, unknownProtocol} {
			require.Equal(t, 1.0, s.refusals(t, why), why)
		}
	})
}

// slowOpener is a front that takes a second to open a session. That runs until it is stopped.
type slowOpener struct{ stubborn }

func (f slowOpener) Open(net.Conn, []byte) Session { time.Sleep(time.Second); return f }
func (f slowOpener) Stop()                         { close(f.stubborn) }

// Close stops the sessions that it finds. One that is just being opened must not be missed.
func TestSessionThatOpensDuringCloseIsStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(Options{MaxConns: 2, Fronts: []Front{slowOpener{make(stubborn)}}})
		s.visit(1, "SLOW")
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		require.NoError(t, s.Close(ctx))
	})
}
