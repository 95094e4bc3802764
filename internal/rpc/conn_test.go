package rpc

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/listen"
)

// Abort holds the mutex that every reply needs, and replies are made by the goroutine that applies
// a shard's log. It must not wait for the peer to take the closing alert of TLS.
func TestAbortDoesNotWaitForADeafPeer(t *testing.T) {
	piped(t, func(t *testing.T, r *rig, p *peer) {
		q, start := r.kept(p), time.Now()
		q.conn.Abort(listen.MadeRoom)
		q.Reply(text("too late"))
		require.Zero(t, time.Since(start))
		require.Empty(t, p.expectClosed())
	})
}

// Only a connection that rests may be evicted, so this decides whether a client loses a reply.
func TestConnectionRestsOnlyWhenItOwesNothing(t *testing.T) {
	piped(t, func(t *testing.T, r *rig, p *peer) {
		q := r.kept(p)
		time.Sleep(time.Second)
		require.Zero(t, q.conn.Resting())
		q.Reply(text("unread"))
		time.Sleep(time.Second)
		require.Zero(t, q.conn.Resting())
		p.reply()
		r.kept(p).Ignore()
		time.Sleep(time.Second)
		require.Equal(t, time.Second, q.conn.Resting())
	})
}

func TestUnansweredRequestKeepsADeadConnectionOnlySoLong(t *testing.T) {
	piped(t, func(t *testing.T, r *rig, p *peer) {
		q := r.kept(p)
		defer q.Reply(text("too late"))
		require.NoError(t, p.Close())
		time.Sleep(lingerTimeout - 1)
		require.False(t, q.Overdrawn())
		time.Sleep(2)
		require.True(t, q.Overdrawn())
		require.EqualValues(t, 1, r.closed(t, closePeer))
	})
}

func TestFramesMayBeCutAnywhere(t *testing.T) {
	piped(t, func(t *testing.T, _ *rig, p *peer) {
		both := append(request(rpcEcho, 1, text("one")), request(rpcEcho, 2, text("two"))...)
		for cut := 1; cut < len(both); cut++ {
			p.send(both[:cut])
			p.send(both[cut:])
			for _, want := range []string{"one", "two"} {
				_, got := p.reply()
				require.Equal(t, want, got, "cut at %d", cut)
			}
		}
	})
}
