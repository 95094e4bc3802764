package mux

import (
	"context"
	"testing"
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
