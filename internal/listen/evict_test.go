package listen

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
)

// addressed is one end of a pipe that claims to be a socket.
type addressed struct {
	net.Conn
	local, remote net.Addr
}

func (c addressed) LocalAddr() net.Addr  { return c.local }
func (c addressed) RemoteAddr() net.Addr { return c.remote }

// simulate runs a server on a simulated clock. Its fronts are "ONE ", whose sessions are never idle,
// and HTTP.
func simulate(t *testing.T, o Options, h http.HandlerFunc, test func(*testing.T, *Server)) {
	synctest.Test(t, func(t *testing.T) {
		o.Fronts, o.MaxConns, o.Registerer = []Front{echo{"ONE "}, NewHTTP(h)}, cmp.Or(o.MaxConns, 100), prometheus.NewRegistry()
		s := New(o)
		test(t, s)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		require.NoError(t, s.Close(ctx))
		require.Zero(t, s.limit.Open())
	})
}

// visitor is a client that has said something and reads all that comes.
type visitor struct {
	net.Conn
	got   bytes.Buffer
	ended atomic.Bool
}

func (s *Server) connect(host byte, to net.Addr) net.Conn {
	near, far := net.Pipe()
	s.start(addressed{far, to, &net.TCPAddr{IP: net.IPv4(10, 0, 0, host)}})
	return near
}

func (s *Server) visit(host byte, words string) *visitor {
	return visit(s.connect(host, &net.TCPAddr{Port: 1}), words)
}

func visit(nc net.Conn, words string) *visitor {
	v := &visitor{Conn: nc}
	go func() {
		_, _ = io.Copy(&v.got, nc)
		v.ended.Store(true)
	}()
	_, _ = io.WriteString(nc, words) // it may have been refused
	synctest.Wait()
	return v
}

// pass lets time go by, and all that follows from it happen.
func pass(d time.Duration) {
	synctest.Wait()
	time.Sleep(d)
	synctest.Wait()
}

const getRoot = "GET / HTTP/1.1\r\nHost: x\r\n\r\n"

func TestLongestIdleConnectionMakesRoom(t *testing.T) {
	simulate(t, Options{MaxConns: 6}, http.NotFound, func(t *testing.T, s *Server) {
		busy, older := s.visit(1, "ONE "), s.visit(1, getRoot)
		pass(restingAfter / 2)
		younger := s.visit(1, "")
		require.True(t, s.visit(1, "ONE ").ended.Load(), "one address gets half, and none has been idle for long")
		pass(2 * restingAfter)
		require.False(t, s.visit(1, "ONE ").ended.Load())
		require.Equal(t, []bool{false, true, false}, []bool{busy.ended.Load(), older.ended.Load(), younger.ended.Load()})
		require.False(t, s.visit(1, "ONE ").ended.Load())
		require.True(t, s.visit(1, "ONE ").ended.Load(), "all are busy")
		require.Equal(t, 3, s.limit.Open())
	})
}

func TestGreedyAddressEvictsNobodyElse(t *testing.T) {
	simulate(t, Options{MaxConns: 6}, nil, func(t *testing.T, s *Server) {
		modest := s.visit(1, "")
		pass(time.Hour)
		for range 10 {
			s.visit(2, "ONE ")
		}
		require.False(t, modest.ended.Load())
		require.Equal(t, 7.0, s.refusals(t, tooMany))
	})
}

// stubborn is a front whose sessions are always idle, and end only when the channel is closed.
type stubborn chan struct{}

func (stubborn) Match([]byte) bool               { return true }
func (s stubborn) Open(net.Conn, []byte) Session { return s }
func (stubborn) Close(context.Context) error     { return nil }
func (s stubborn) Run()                          { <-s }
func (stubborn) Resting() time.Duration          { return time.Hour }
func (stubborn) Stop()                           {}
func (stubborn) Abort(Reason)                    {}

// A session takes a moment to end. A burst of connections in that moment must not pass the limit.
func TestIdleConnectionMakesRoomOnlyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		front := make(stubborn)
		defer close(front)
		s := New(Options{MaxConns: 2, Fronts: []Front{front}})
		defer s.visit(1, "IDLE").Close()
		for range 5 {
			defer s.visit(1, "").Close()
		}
		require.Equal(t, 2, s.limit.Open(), "the evicted connection and its successor")
	})
}

// On a full port, a newcomer displaces an address that has more connections, but not an equal.
func TestNewcomerEvictsOnlyHeavierUsers(t *testing.T) {
	simulate(t, Options{MaxConns: 3}, nil, func(t *testing.T, s *Server) {
		oldest := s.visit(1, "")
		pass(time.Minute)
		second := s.visit(1, "")
		s.visit(2, "ONE ")
		pass(time.Minute)

		require.False(t, s.visit(3, "ONE ").ended.Load())
		require.True(t, oldest.ended.Load())

		require.True(t, s.visit(3, "ONE ").ended.Load(), "each address has one now")
		require.False(t, second.ended.Load())
	})
}

// counting is a front whose sessions are busy, and count how often they are asked.
type counting struct {
	stubborn
	asked *int
}

func (f counting) Open(net.Conn, []byte) Session { return f }
func (f counting) Resting() time.Duration        { *f.asked++; return 0 }

// A flood at a full port must not cost a pass over all connections for each attempt.
func TestSearchForAnIdleConnectionIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		front := counting{make(stubborn), new(int)}
		defer close(front.stubborn)
		s := New(Options{MaxConns: 3 * evictionSample, Fronts: []Front{front}})
		for *front.asked == 0 {
			defer s.visit(1, "BUSY").Close()
		}
		require.Greater(t, s.limit.Open(), evictionSample)
		require.Equal(t, evictionSample, *front.asked)
	})
}
