package mux

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestCloseEndsTheWaitForAnAvoidedServer(t *testing.T) {
	withPeer(t, func(o *Options) {
		o.FailFast, o.BreakerFailures, o.BreakerPause, o.BreakerPauseMax = false, 1, time.Hour, time.Hour
	}, func(t *testing.T, s *peer, p *Pool) {
		s.down.Store(true)
		require.ErrorIs(t, callPeer(p), ErrNotSent)
		time.AfterFunc(time.Second, p.Close)
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		_, err := p.Call(ctx, "peer:1", p.ping)
		require.ErrorIs(t, err, ErrClosed)
	})
}

func TestCallSitsOutAnOpenBreaker(t *testing.T) {
	withPeer(t, func(o *Options) { o.FailFast, o.BreakerFailures, o.BreakerPause = false, 1, time.Second }, func(t *testing.T, s *peer, p *Pool) {
		s.down.Store(true)
		require.Error(t, callPeer(p))
		s.down.Store(false)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second/2)
		defer cancel()
		_, err := p.Connect(ctx, "peer:1")
		require.ErrorIs(t, err, ErrNotSent)
		require.NoError(t, callPeer(p))
		require.EqualValues(t, 2, s.dials.Load())
	})
}

func TestCloseInterruptsEachStageOfConnecting(t *testing.T) {
	for stage, hang := range map[string]func(*Options){
		"dial": func(o *Options) {
			o.Dial = func(ctx context.Context, _, _ string) (net.Conn, error) { <-ctx.Done(); return nil, ctx.Err() }
		},
		"handshake": func(o *Options) { o.TLS = new(tls.Config) },
		"greeting": func(o *Options) {
			o.Greet = func(_ context.Context, nc net.Conn) error { _, err := nc.Read(make([]byte, 1)); return err }
		},
	} {
		withPeer(t, hang, func(t *testing.T, s *peer, p *Pool) {
			s.silent.Store(true)
			start, result := time.Now(), make(chan error, 1)
			go func() { _, err := p.Call(t.Context(), "peer:1", p.ping); result <- err }()
			synctest.Wait()
			p.Close()
			err := <-result
			require.ErrorIs(t, err, ErrClosed, stage)
			require.ErrorIs(t, err, ErrNotSent, stage)
			require.Zero(t, time.Since(start), stage)
		})
	}
}

func TestEachServerIsAskedForItsOwnCertificate(t *testing.T) {
	names := make(chan string, 1)
	listener := &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		names <- hello.ServerName
		return nil, io.EOF
	}}
	withPeer(t, func(o *Options) {
		o.TLS = new(tls.Config)
		o.Dial = func(context.Context, string, string) (net.Conn, error) {
			near, far := net.Pipe()
			go func() { _ = tls.Server(far, listener).Handshake() }()
			return near, nil
		}
	}, func(t *testing.T, _ *peer, p *Pool) {
		for _, host := range []string{"one", "two"} {
			_, _, err := p.Dial(t.Context(), host+":1")
			require.Error(t, err)
			require.Equal(t, host, <-names)
		}
		nc, _, err := p.Dial(t.Context(), Local+"/socket")
		require.NoError(t, err, "there is no handshake on a Unix socket")
		nc.Close()
	})
}

func TestOnewayRequestNeitherWaitsNorTakesAPlace(t *testing.T) {
	withPeer(t, func(o *Options) { o.MaxPending = 1 }, func(t *testing.T, s *peer, p *Pool) {
		c, err := p.Node("peer:1").Conn(0)
		require.NoError(t, err)
		c.SendOneway(p.ping)
		require.NoError(t, callPeer(p), "the reply that nobody waits for is dropped")
		c.SendOneway(p.ping)
		synctest.Wait()
		c.Abandon()
		c.SendOneway(p.ping)
		synctest.Wait()
		require.EqualValues(t, 3, s.requests.Load())
	})
}

// impatient is told of silence.
type impatient struct {
	collector
	told chan time.Time
}

func (s *impatient) OnSilent(uint32) { s.told <- time.Now() }

func TestSilenceCountsFromTheRequest(t *testing.T) {
	withPeer(t, func(*Options) {}, func(t *testing.T, s *peer, p *Pool) {
		c, err := p.Connect(t.Context(), "peer:1")
		require.NoError(t, err)
		time.Sleep(5*time.Second + checkEvery/2)
		s.silent.Store(true)
		sink, start := &impatient{told: make(chan time.Time, 100)}, time.Now()
		seq, err := c.Send(p.ping, sink, 0, p.wheel.Now())
		require.NoError(t, err)
		for _, want := range []time.Duration{350, 450} { // the first checks after three fifths of PingAfter
			require.Equal(t, want*time.Millisecond, (<-sink.told).Sub(start))
		}
		require.True(t, c.Forget(seq))
		time.Sleep(time.Second)
		c.Abandon()
		require.Empty(t, sink.told)
		require.Empty(t, sink.lost)
	})
}

// Gauges of open connections rest on this pairing, however a connection ends.
func TestEachConnectIsFollowedByOneDisconnect(t *testing.T) {
	for name, beforeItIsUp := range map[string]bool{"in use": false, "while it is dialled": true} {
		var open atomic.Int32
		withPeer(t, func(o *Options) {
			o.OnConnect = func(string, time.Duration, error) { open.Add(1); time.Sleep(time.Second) }
			o.OnDisconnect = func(string, error) { open.Add(-1) }
		}, func(t *testing.T, s *peer, p *Pool) {
			c, err := p.Node("peer:1").Conn(0)
			require.NoError(t, err)
			if !beforeItIsUp {
				require.NoError(t, callPeer(p))
			}
			synctest.Wait()
			require.EqualValues(t, 1, open.Load(), name)
			c.Abandon()
			c.Abandon()
			p.Close()
			synctest.Wait()
			require.Zero(t, open.Load(), name)
			require.EqualValues(t, 1, s.ended.Load(), name)
		})
	}
}

// A request that overtook the login would run without rights. A login may take longer than a dial
// or a ping, and its deadline must not end the connection later.
func TestRequestsWaitForASlowGreeting(t *testing.T) {
	withPeer(t, func(o *Options) {
		o.Greet = func(ctx context.Context, _ net.Conn) error { time.Sleep(greetTimeout - 1); return ctx.Err() }
	}, func(t *testing.T, s *peer, p *Pool) {
		start := time.Now()
		require.NoError(t, callPeer(p))
		require.Equal(t, greetTimeout-1, time.Since(start))
		time.Sleep(time.Second)
		require.NoError(t, callPeer(p))
		require.EqualValues(t, 1, s.dials.Load())
	})
}
