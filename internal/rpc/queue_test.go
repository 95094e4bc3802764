package rpc

import (
	"testing"

	"github.com/stretchr/testify/require"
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
