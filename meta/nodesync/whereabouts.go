package nodesync

import (
	"context"
	"slices"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/internal/whereabouts"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/peer"
)

// inviteEvery is how often the leader tells silent replica servers where the meta servers are, and
// how long it waits for them.
const inviteEvery = 2 * time.Second

// tellMetas serves RPC_ARION_METAS from the local catalog, so that it works without a leader.
func (s *Server) tellMetas(req *rpc.Request) {
	whereabouts.Serve(req, s.Guard, func([]int32) *arion.MetasResponse {
		if s.Group.Removed() { // its catalog has stopped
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

// InviteNodes tells replica servers that do not report where the meta servers are, whenever this one
// leads and until ctx ends. After `meta rebuild` at a new address they have no other way to find out.
func (s *Server) InviteNodes(ctx context.Context) {
	for wait.Sleep(ctx, inviteEvery); ctx.Err() == nil; wait.Sleep(ctx, inviteEvery) {
		if !s.Group.IsLeader() {
			continue
		}
		state := s.Group.State()
		q := &arion.PokeRequest{Metas: s.MetaServers(), ClusterID: new(state.Settings.ClusterID)}
		silent := slices.DeleteFunc(s.Servers(state), func(n api.Server) bool { return n.Alive })
		peer.Each(ctx, inviteEvery, silent, func(ctx context.Context, n api.Server) error { return peer.Poke(ctx, s.Caller, n.RPCAddress, q) }) // most are down
	}
}
