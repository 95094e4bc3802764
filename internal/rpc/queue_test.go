package rpc

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/skip"
)

func TestQueueKeepsItsOrderThroughPanics(t *testing.T) {
	const name, n = "RPC_TEST_QUEUE", 3 * maxQueue
	r := newRig(t, func(o *Options) {
		o.Mux.Handle(name, func(q *Request) {
			q.Queue(func() {
				if q.Seq%50 == 0 {
					panic("asked for")
				}
				echo(q)
			})
		})
	})
	p := r.dial(t)
	for seq := range int32(n) {
		p.send(request(name, seq, text("")))
	}
	for seq := range int32(n) {
		h, _ := p.reply()
		require.Equal(t, seq, h.Seq)
		require.Equal(t, seq%50 != 0, h.Error == "ERR_OK")
	}
}

// A connection that its peer has reset still runs its queued work. Close must wait for that work,
// which holds memory and may use what the caller closes next.
func TestCloseWaitsForQueuedWorkOfAClosedConnection(t *testing.T) {
	skip.IfShort(t)
	const name = "RPC_TEST_QUEUE"
	begun, proceed := make(chan struct{}), make(chan struct{})
	r := newRig(t, func(o *Options) {
		o.Mux.Handle(name, func(q *Request) {
			q.Queue(func() {
				q.conn.abort(closePeer)
				close(begun)
				<-proceed
				echo(q)
			})
		})
	})
	r.dial(t).send(request(name, 1, text("")))
	<-begun
	ended, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	err := r.port.Close(ended)
	close(proceed)
	require.ErrorIs(t, err, context.DeadlineExceeded, "Close succeeded while work was running")
}
