package mux

import (
	"context"
	"fmt"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/frame"
)

// callWithTimeout makes calls that give up after timeout, for three seconds at most, and returns their connection.
func callWithTimeout(t *testing.T, serve func(net.Conn), timeout, pause time.Duration) *Conn {
	near, far := net.Pipe()
	go serve(far)
	p := testPool(t, func(o *Options) {
		o.Dial = func(context.Context, string, string) (net.Conn, error) { return near, nil }
	})
	c, err := p.Node("peer:1").Conn(0)
	require.NoError(t, err)
	for began := time.Now(); time.Since(began) < 3*time.Second && !c.dead.Load(); time.Sleep(pause) {
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		_, err := c.Call(ctx, request("RPC_X", 10))
		cancel()
		require.Error(t, err)
	}
	return c
}

func TestSilenceOutlastsTheCallers(t *testing.T) {
	for _, timeout := range []time.Duration{20 * time.Millisecond, 200 * time.Millisecond, 450 * time.Millisecond} {
		for _, pause := range []time.Duration{0, 50 * time.Millisecond, 3 * time.Second} {
			t.Run(fmt.Sprintf("timeout %v, pause %v", timeout, pause), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := callWithTimeout(t, func(nc net.Conn) { _, _ = io.Copy(io.Discard, nc) }, timeout, pause)
					require.True(t, c.dead.Load())
					require.ErrorIs(t, c.err, ErrSilent)
				})
			})
		}
	}
}

func TestServerThatAnswersOnlyPingsIsKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := callWithTimeout(t, func(nc net.Conn) {
			eachRequest(nc, 4096, func(h frame.Header) {
				if h.Name == frame.RPCArionPing {
					_, _ = nc.Write(frame.AppendReply(nil, &h, "ERR_OK", nil)) // a failure ends the reading too
				}
			})
		}, 200*time.Millisecond, 0)
		require.False(t, c.dead.Load())
	})
}
