package meta

import (
	"context"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/node"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/meta/catalog"
)

// Servers ask again every second, so the wait ends when no new one has come, not when all is silent.
func TestGatherEndsWhenNobodyNewAsks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		heard, began := make(chan string, 10), time.Now()
		require.Empty(t, gather(t.Context(), heard))
		require.Equal(t, hearFor, time.Since(began))

		began = time.Now()
		for second, addr := range []string{"b", "b", "a", "b", "a"} {
			time.AfterFunc(time.Duration(second)*time.Second, func() { heard <- addr })
		}
		require.Equal(t, []string{"a", "b"}, gather(t.Context(), heard))
		require.Equal(t, 2*time.Second+hearQuiet, time.Since(began))
	})
}

// answering serves one RPC on loopback with a fixed reply, and returns its address.
func answering(t *testing.T, name string, reply frame.Message) string {
	mux := rpc.NewMux()
	mux.Handle(name, func(req *rpc.Request) { req.Reply(reply) })
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	port := rpc.NewPort(rpc.Options{Mux: mux})
	var served sync.WaitGroup
	served.Go(func() { _ = port.Serve(l) })
	t.Cleanup(func() {
		require.NoError(t, port.Close(context.Background()))
		served.Wait()
	})
	return l.Addr().String()
}

// holdingsOf is the answer of an empty replica server that knows of others.
func holdingsOf(id int64, others ...string) *arion.HoldingsResponse {
	h := &arion.HoldingsResponse{Err: base.ErrorCodeOf(code.OK), Node: &arion.NodeEndpoint{NodeID: id}, ClusterName: "test", Obeyed: &arion.CatalogPosition{ClusterID: 7}}
	for _, addr := range others {
		h.Nodes = append(h.Nodes, &arion.NodeEndpoint{RPCAddress: addr})
	}
	return h
}

func TestCollectFindsServersThroughOthers(t *testing.T) {
	serve := func(h *arion.HoldingsResponse) string { return answering(t, frame.RPCArionHoldings, h) }
	failing, withCopy := holdingsOf(9), holdingsOf(2)
	failing.Err = base.ErrorCodeOf(code.Corruption)
	copied, _ := catalog.New().Apply(1, &catalog.RegisterNode{Node: catalog.Node{ID: 1, RPCAddress: serve(holdingsOf(1))}})
	withCopy.Catalog = copied.Snapshot()
	first := serve(holdingsOf(3, serve(withCopy), serve(failing), "127.0.0.1:1", serve(holdingsOf(3))))
	var ids []int64
	for _, h := range collect(t.Context(), node.Trust{}, []string{first}) {
		ids = append(ids, h.Node.NodeID)
	}
	require.Equal(t, []int64{1, 2, 3}, ids, "each once, also one with two addresses")
}

func TestRunningPrefersTheLeader(t *testing.T) {
	withMetas(t, 3, func(t *testing.T, c *scene) {
		c.peer(1).report.ReplicaID = 0 // knows neither itself nor a leader
		c.peer(2).report.LeaderReplicaID, c.peer(3).report.LeaderReplicaID = 3, 3
		for _, id := range []uint64{3, 1, 2} {
			require.Equal(t, metaAt(id), running(t.Context(), c, c.s.cfg.Meta.Servers))
			c.stop(id)
		}
		require.Empty(t, running(t.Context(), c, c.s.cfg.Meta.Servers))
	})
}
