package service

import (
	"context"
	"sync"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/internal/whereabouts"
	"github.com/arionkv/arion/meta/catalog"
)

// inviteEvery is how often the leader tells silent replica servers where the meta servers are, and
// how long it waits for them.
const inviteEvery = 2 * time.Second

// tellMetas serves RPC_ARION_METAS from the local catalog, so that it works without a leader.
func (s *Service) tellMetas(req *rpc.Request) {
	whereabouts.Serve(req, s.o.Guard, func([]int32) *arion.MetasResponse {
		if s.o.Group.Removed() { // its catalog has stopped
			return &arion.MetasResponse{}
		}
		state := s.o.Group.State()
		return &arion.MetasResponse{
			ClusterID: state.Settings.ClusterID, Metas: s.metaServers(), Servers: addresses(state, func(*catalog.Node) bool { return true }),
		}
	})
}

// InviteNodes starts to tell replica servers that do not report where the meta servers are, whenever
// this one leads and until Close. After `meta rebuild` at a new address they have no other way to
// find out.
func (s *Service) InviteNodes() {
	s.done.Go(func() {
		for wait.Sleep(s.ctx, inviteEvery); s.ctx.Err() == nil; wait.Sleep(s.ctx, inviteEvery) {
			if s.o.Group.IsLeader() {
				s.inviteSilent(s.ctx)
			}
		}
	})
}

func (s *Service) inviteSilent(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, inviteEvery)
	defer cancel()
	state := s.o.Group.State()
	q := &arion.PokeRequest{Metas: s.metaServers(), ClusterID: new(state.Settings.ClusterID)}
	var calls sync.WaitGroup
	for _, addr := range addresses(state, func(n *catalog.Node) bool { return !s.o.Tracker.Alive(n.ID) }) {
		calls.Go(func() { _ = s.o.Caller.Call(ctx, addr, frame.RPCArionPoke, q, arion.NewPokeResponse()) }) // most are down
	}
	calls.Wait()
}

// addresses returns those of the replica servers that are wanted and not replaced.
func addresses(state *catalog.State, wanted func(*catalog.Node) bool) (all []string) {
	for _, n := range state.Nodes() {
		if n.State != catalog.NodeReplaced && wanted(n) {
			all = append(all, n.RPCAddress)
		}
	}
	return all
}
