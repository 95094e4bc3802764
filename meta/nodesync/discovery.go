package nodesync

import (
	"context"
	"slices"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/discovery"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/peer"
)

// inviteEvery is the interval at which the leader sends the meta servers' addresses to replica servers that
// are not reporting. It is also the timeout for those calls.
const inviteEvery = 2 * time.Second

// serveMetaAddresses serves RPC_ARION_METAS from the local catalog, so that it works without a leader.
func (s *Server) serveMetaAddresses(req *rpc.Request) {
	cluster := func() int64 { return s.Group.State().Settings.ClusterID }
	discovery.Serve(req, s.Guard, cluster, func([]int32) *arion.MetasResponse {
		if s.Group.Removed() { // its catalog is no longer updated
			return &arion.MetasResponse{}
		}
		state := s.Group.State()
		r := &arion.MetasResponse{ClusterID: state.Settings.ClusterID, Metas: s.MetaServers()}
		for _, n := range s.Servers(state) {
			r.Servers = append(r.Servers, n.RPCAddress)
		}
		return r
	})
}

// InviteNodes periodically sends the meta servers' addresses to replica servers that are not reporting, while
// this server is the leader and until ctx is done. After `meta rebuild` at a new address, they have no other
// way to find the meta servers.
func (s *Server) InviteNodes(ctx context.Context) {
	for wait.Sleep(ctx, inviteEvery); ctx.Err() == nil; wait.Sleep(ctx, inviteEvery) {
		if !s.Group.IsLeader() {
			continue
		}
		state := s.Group.State()
		q := &arion.PokeRequest{Metas: s.MetaServers(), ClusterID: new(state.Settings.ClusterID)}
		silent := slices.DeleteFunc(s.Servers(state), func(n api.Server) bool { return n.Alive })
		// ignore errors: most of these nodes are down
		peer.Each(ctx, inviteEvery, silent,
			func(ctx context.Context, n api.Server) error { return peer.Poke(ctx, s.Caller, n.RPCAddress, q) })
	}
}
