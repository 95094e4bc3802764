package mux

import (
	"context"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

// peer is a server on pipes, for tests on a simulated clock.
type peer struct {
	down, silent           atomic.Bool
	dials, requests, ended atomic.Int32
}

func (s *peer) dial(context.Context, string, string) (net.Conn, error) {
	if s.dials.Add(1); s.down.Load() {
		return nil, syscall.ECONNREFUSED
	}
	near, far := net.Pipe()
	go func() {
		defer s.ended.Add(1)
		for buf := make([]byte, 4096); ; {
			n, err := far.Read(buf)
			if err != nil {
				return
			}
			for rest := buf[:n]; len(rest) > 0 && !s.silent.Load(); {
				size, _, _ := frame.RequestSize(rest)
				h, _, _ := frame.ParseRequest(rest[:size])
				rest = rest[size:]
				s.requests.Add(1)
				_, _ = far.Write(frame.AppendReply(nil, &h, "ERR_OK", nil))
			}
		}
	}()
	return near, nil
}

func withPeer(t *testing.T, change func(*Options), test func(*testing.T, *peer, *Pool)) {
	synctest.Test(t, func(t *testing.T) {
		s := new(peer)
		test(t, s, testPool(t, func(o *Options) {
			o.Dial, o.FailFast = s.dial, true
			change(o)
		}))
	})
}

func callPeer(p *Pool) error {
	_, err := p.Call(context.Background(), "peer:1", p.ping)
	synctest.Wait()
	return err
}

func TestBreakerPausesDoubleAndStartOver(t *testing.T) {
	events := make(chan bool, 8)
	withPeer(t, func(o *Options) {
		o.BreakerPause, o.BreakerPauseMax = time.Second, 3*time.Second
		o.OnBreaker = func(_ string, open bool) { events <- open }
	}, func(t *testing.T, s *peer, p *Pool) {
		s.down.Store(true)
		require.ErrorIs(t, callPeer(p), ErrNotSent)
		for range 2 {
			for range 2 {
				require.ErrorIs(t, callPeer(p), syscall.ECONNREFUSED)
			}
			for _, pause := range []time.Duration{time.Second, 2 * time.Second, 3 * time.Second, 3 * time.Second} {
				time.Sleep(pause*3/4 - 1)
				require.ErrorIs(t, callPeer(p), ErrOpen)
				time.Sleep(pause/4 + 1)
				require.ErrorIs(t, callPeer(p), syscall.ECONNREFUSED)
			}
			s.down.Store(false)
			time.Sleep(3 * time.Second)
			require.NoError(t, callPeer(p))
			require.Len(t, events, 2)
			require.Equal(t, []bool{true, false}, []bool{<-events, <-events})

			s.down.Store(true)
			c, err := p.Connect(t.Context(), "peer:1")
			require.NoError(t, err, "the probe has become the connection")
			c.Abandon()
		}
	})
}

// A stopped process accepts connections. Only a reply shows that it is back.
func TestSilentServerStaysAvoided(t *testing.T) {
	withPeer(t, func(*Options) {}, func(t *testing.T, s *peer, p *Pool) {
		s.silent.Store(true)
		require.ErrorIs(t, callPeer(p), ErrSilent)
		for range 10 {
			_, err := p.Node("peer:1").Conn(0)
			require.ErrorIs(t, err, ErrOpen)
			time.Sleep(100 * time.Millisecond)
		}
		require.EqualValues(t, 2, s.dials.Load(), "one probe at a time")
	})
}

func TestOpenBreakerNamesARejectedLogin(t *testing.T) {
	withPeer(t, func(o *Options) {
		o.BreakerFailures = 1
		o.Greet = func(context.Context, net.Conn) error { return code.Errorf(code.Unauthenticated, "wrong password") }
	}, func(t *testing.T, _ *peer, p *Pool) {
		require.ErrorContains(t, callPeer(p), "wrong password")
		synctest.Wait()
		_, err := p.Node("peer:1").Conn(0)
		require.ErrorIs(t, err, ErrOpen)
		require.ErrorContains(t, err, "wrong password")
		began := time.Now()
		require.Equal(t, code.Unauthenticated, code.Of(callPeer(p)))
		require.Zero(t, time.Since(began), "a call does not wait for the breaker")
	})
}

func TestPingsDoNotKeepAnIdleConnection(t *testing.T) {
	withPeer(t, func(o *Options) {
		o.IdlePing, o.IdleTimeout, o.BreakerFailures, o.BreakerPause = 3*time.Second, 10*time.Second, 1, time.Second
	}, func(t *testing.T, s *peer, p *Pool) {
		require.NoError(t, callPeer(p))
		time.Sleep(10200 * time.Millisecond)
		require.EqualValues(t, 1+3, s.requests.Load())
		require.EqualValues(t, 1, s.ended.Load())
		require.NoError(t, callPeer(p), "that is no failure of the server")
	})
}

func TestLanesFailApart(t *testing.T) {
	withPeer(t, func(o *Options) { o.Lanes = 2 }, func(t *testing.T, _ *peer, p *Pool) {
		lane := func(hint uint64) *Conn {
			c, err := p.Node("peer:1").Conn(hint)
			require.NoError(t, err)
			return c
		}
		even, odd := lane(0), lane(1)
		even.Abandon()
		require.True(t, lane(3) == odd && lane(2) != even)
	})
}

func TestNothingIsSentAfterAFailedGreeting(t *testing.T) {
	withPeer(t, func(o *Options) {
		o.Greet = func(context.Context, net.Conn) error { return os.ErrPermission }
	}, func(t *testing.T, s *peer, p *Pool) {
		err := callPeer(p)
		require.ErrorIs(t, err, os.ErrPermission)
		require.ErrorIs(t, err, ErrNotSent)
		require.Equal(t, []int32{0, 1}, []int32{s.requests.Load(), s.ended.Load()})
	})
}

// A server that restarts takes all lanes with it. That is one failure, and worth one pause.
func TestFurtherLanesDoNotProlongThePause(t *testing.T) {
	const lanes = 4
	withPeer(t, func(o *Options) {
		o.Lanes, o.BreakerFailures, o.BreakerPause, o.BreakerPauseMax = lanes, 1, time.Second, time.Hour
	}, func(t *testing.T, _ *peer, p *Pool) {
		var conns []*Conn
		for lane := range uint64(lanes) {
			c, err := p.Node("peer:1").Conn(lane)
			require.NoError(t, err)
			conns = append(conns, c)
		}
		for _, c := range conns {
			c.Abandon()
		}
		require.ErrorIs(t, callPeer(p), ErrOpen)
		time.Sleep(time.Second)
		require.NoError(t, callPeer(p))
	})
}
