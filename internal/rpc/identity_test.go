package rpc

import (
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

func (p *peer) expectCode(name string, want code.Code) {
	p.t.Helper()
	p.send(request(name, 1, text("")))
	h, _ := p.reply()
	require.Equal(p.t, want.String(), h.Error, name)
}

func TestConnectionEndsWhenTheServersClusterChanges(t *testing.T) {
	var cluster atomic.Int64
	serveIdentity := func(o *Options) {
		o.Mux.Handle(frame.RPCArionMetas, func(r *Request) {
			r.BindToCluster(cluster.Load)
			echo(r)
		})
	}
	simulate(t, serveIdentity, func(t *testing.T, r *rig) {
		neverAsks := r.dial(t)
		for range 2 { // the server joins a cluster, and then moves to another one
			writes, asksAgain := r.dial(t), r.dial(t)
			for _, p := range []*peer{writes, asksAgain} {
				p.expectCode(frame.RPCArionMetas, code.OK)
				p.expectCode(frame.RPCArionMetas, code.OK)
				p.expectCode(rpcEcho, code.OK)
			}
			neverAsks.expectCode(rpcEcho, code.OK)
			cluster.Add(1)

			neverAsks.expectCode(rpcEcho, code.OK)
			writes.expectCode(frame.RPCArionPing, code.HandlerNotFound)
			writes.expectCode(rpcEcho, code.ServiceNotActive)
			require.Empty(t, writes.expectClosed())

			// A client does not hold its requests back while it asks again.
			asksAgain.send(append(request(frame.RPCArionMetas, 1, text("")), request(rpcEcho, 2, text(""))...))
			for _, want := range []code.Code{code.OK, code.ServiceNotActive} {
				h, _ := asksAgain.reply()
				require.Equal(t, want.String(), h.Error)
			}
			require.Empty(t, asksAgain.expectClosed())
		}
	})
}
