package rpc

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/listen"
	"github.com/arionkv/arion/test/skip"
)

// Idle connections, framed, silent or of HTTP, make room for new ones, and busy ones do
// not.
func TestRestingConnectionsMakeRoom(t *testing.T) {
	skip.IfShort(t)
	const room = 20
	r := newRig(t, func(o *Options) { o.MaxConns = 2 * room }) // half of them for one address
	busy := r.dial(t)
	busy.send(request(rpcHold, 1, text("x")))
	eventually(t, "held", func() bool { return r.heldCount() == 1 })
	for i := range room - 1 {
		switch p := r.dial(t); i % 3 {
		case 0:
			p.send(request(rpcEcho, 1, text("x")))
			p.reply()
		case 1:
			p.send([]byte("GET /x HTTP/1.1\r\nHost: x\r\n\r\n"))
		}
	}
	eventually(t, "all are in", func() bool { return r.metric(t, "arion_connections") == room })
	for range 2 * room {
		eventually(t, "an operator gets through", func() bool {
			resp, err := http.Get("http://" + r.addr + "/readyz") // keeps its connection when it can
			if err != nil {
				return false
			}
			defer resp.Body.Close()
			return resp.StatusCode == http.StatusOK
		})
		http.DefaultClient.CloseIdleConnections()
		r.dial(t)
	}
	require.Positive(t, r.closed(t, closeReason(listen.MadeRoom)))
	r.release()
	busy.reply()
}
