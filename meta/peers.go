package meta

import (
	"context"
	"slices"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/node"
	"github.com/arionkv/arion/meta/peer"
)

// Before a meta server may join its raft group, and while the group has no leader, it can learn
// about the others only by calling them. They answer from their local state, which may be stale, so
// each caller of these functions has to say what an old answer, or none, means for it.

// askTimeout bounds a question to other meta servers. One that hangs delays a start by this much.
const askTimeout = time.Second

// dialer makes each call on a connection of its own. A lasting pool would pause its attempts to
// connect after a few failures, and log them, though peers are expected to be down at a cold start.
type dialer struct{ trust node.Trust }

// Call is rpc.Pool.Call.
func (d dialer) Call(ctx context.Context, addr, name string, arg, result frame.Message) error {
	pool := d.trust.Pool()
	defer pool.Close()
	return pool.Call(ctx, addr, name, arg, result)
}

// askAll sends q to all addrs at once and returns the replies in the same order. A reply is nil if
// the call failed or took longer than timeout.
func askAll[R any, P interface {
	*R
	frame.Message
}](ctx context.Context, c peer.Caller, timeout time.Duration, addrs []string, name string, q frame.Message) []*R {
	return peer.Each(ctx, timeout, addrs, func(ctx context.Context, addr string) *R {
		if r := new(R); c.Call(ctx, addr, name, q, P(r)) == nil {
			return r
		}
		return nil
	})
}

// catalogReports asks meta servers about their replicas of the catalog, which they report as table
// 0. The report of a server that does not answer is the zero value.
func catalogReports(ctx context.Context, c peer.Caller, addrs ...string) []arion.ReplicaReport {
	reports := make([]arion.ReplicaReport, len(addrs))
	for i, r := range askAll[arion.StatusResponse](ctx, c, askTimeout, addrs, frame.RPCArionStatus, arion.NewStatusRequest()) {
		if r != nil && len(r.Replicas) > 0 && r.Replicas[0].TableID == 0 {
			reports[i] = *r.Replicas[0]
		}
	}
	return reports
}

// findMember asks the other meta servers at addrs for the members in their catalogs, removed ones
// included. It returns the first that matches and the address that told of it, or nil and "".
func (s *Server) findMember(ctx context.Context, addrs []string, match func(*arion.MetaMember) bool) (m *arion.MetaMember, by string) {
	addrs = without(addrs, s.self.RPCAddress)
	for i, r := range askAll[arion.MetaListResponse](ctx, s.peers, askTimeout, addrs, frame.RPCArionMetaList, arion.NewMetaListRequest()) {
		if r == nil {
			continue
		}
		if at := slices.IndexFunc(r.Metas, match); at >= 0 {
			return r.Metas[at], addrs[i]
		}
	}
	return nil, ""
}

// without returns a copy of addrs that lacks self.
func without(addrs []string, self string) []string {
	return slices.DeleteFunc(slices.Clone(addrs), func(a string) bool { return a == self })
}
