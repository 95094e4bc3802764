package admin

import (
	"context"
	"testing"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/dispatch"
	"github.com/arionkv/arion/meta/nodesync"
	"github.com/arionkv/arion/test/metatest"
)

// leader is a meta server with the front. Its dispatcher is named once more, since both others embed it.
type leader struct {
	*metatest.Fake
	*dispatch.Dispatcher
	*front
	nodes *nodesync.Server
}

func newLeader(t *testing.T, nodes int64) *leader { return leaderOf(metatest.New(t, nodes)) }

func leaderOf(m *metatest.Fake) *leader {
	l := &leader{m, m.Dispatcher, newFront(m.Dispatcher), nodesync.New(m.Dispatcher, nodesync.Options{Cluster: "c", Self: &arion.NodeEndpoint{NodeID: 100, RPCAddress: "10.0.1.1:9000"}})}
	l.Register = func(mux *rpc.Mux) {
		l.serve(mux, obs.NewHTTP(obs.HTTPOptions{}))
		l.nodes.Register(mux)
	}
	return l
}

// handle runs a handler on l, and returns its reply. The error is set if there is none, or if the
// outcome is unknown.
func handle[Q, R any](ctx context.Context, l *leader, handler func(context.Context, *catalog.State, *Q, *R) error, q *Q) (*R, error) {
	m := methodOf("", kind{}, handler)
	r := m.newReply()
	err := l.Here(ctx, func(ctx context.Context, state *catalog.State) error { return handler(ctx, state, q, any(r).(*R)) })
	if err != nil && dispatch.WireError(err) == nil {
		return nil, err
	}
	return any(l.finish(m, r, err)).(*R), nil
}

// routes answers a client's routing query.
func (l *leader) routes(ctx context.Context, q *admin.QueryCfgRequest) *admin.QueryCfgResponse {
	return l.answer(ctx, methodOf(frame.RPCQueryConfig, kind{}, l.queryConfig), q).(*admin.QueryCfgResponse)
}

// referral is the reply to a routing query that sends the client to the leader.
func (l *leader) referral() *admin.QueryCfgResponse {
	return l.finish(nil, admin.NewQueryCfgResponse(), dispatch.ErrUnreachable).(*admin.QueryCfgResponse)
}

// codeOf is the code that a client gets for what a handler returns.
func codeOf[R interface{ GetErr() *base.ErrorCode }](r R, err error) code.Code {
	if err != nil {
		return code.Of(err)
	}
	return r.GetErr().Code()
}

// at is the packed form of a node's address.
func at(node int64) *base.RPCAddress {
	a, _ := base.ParseRPCAddress(metatest.Address(node))
	return &a
}
