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
