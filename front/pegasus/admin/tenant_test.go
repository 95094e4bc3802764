package admin

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/auth/needs"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/remotecmd"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/dispatch"
	"github.com/arionkv/arion/test/metatest"
)

type envs = map[string]string

// tenant is the user ann, who calls a follower. The leader knows her only from the forwarded requests.
type tenant struct {
	*leader
	send  func(name string, arg, result frame.Message)
	empty *catalog.State
	lines []auth.Event // of the leader's audit log
}

// newTenant takes the grants as JSON objects. They may name the role deployer.
func newTenant(t *testing.T, grants string) *tenant {
	rules, err := acl.ParseRules(`{"roles": {"deployer": {"rights": "create,drop,metadata"}},
		"users": {"ann": {"from": ["127.0.0.0/8"], "grants": [` + grants + `]}}}`)
	require.NoError(t, err)
	l, follower := newLeader(t, 0), newLeader(t, 0)
	for _, m := range []*leader{l, follower} {
		m.Must(&catalog.RaiseRelease{Level: release.Latest})
		m.Guard = auth.NewGuard(true, func() *acl.Rules { return rules })
	}
	l.Must(&catalog.RegisterNode{Node: catalog.Node{
		ID: 1, Boot: 1, RPCAddress: metatest.Address(1), Zone: "z", ReleaseLevel: release.Latest,
	}})
	ann := &tenant{leader: l, empty: l.Catalog}
	l.Guard.Peer = func(net.Conn) cert.Peer { return cert.Peer{Name: "follower", Node: true} }
	l.Guard.Record = func(e auth.Event) { ann.lines = append(ann.lines, e) }

	pool, addr := rpc.NewPool(rpc.PoolOptions{}), l.Listen()
	t.Cleanup(pool.Close)
	follower.Leads, follower.Elsewhere = false, 2
	follower.Caller, follower.Address = pool, func(uint64) string { return addr }
	call := follower.Client()
	ann.send = func(name string, arg, result frame.Message) {
		follower.Catalog = l.Catalog
		l.Report()
		call(name, arg, result)
	}
	return ann
}

func (a *tenant) reset() { a.Catalog, a.lines = a.empty, nil }

// given creates a table as the operator.
func (a *tenant) given(name string, settings envs) int32 {
	return a.Must(&catalog.CreateTable{
		Name: name, Number: catalog.DrawNumber(), PartitionCount: 4, ReplicaCount: 1, Placement: [][]int64{{1}},
		Envs: settings,
	}).TableID
}

// do makes a call, and returns its refusal as a *code.Error.
func (a *tenant) do(name string, q frame.Message) error {
	var r reply
	for _, m := range a.methods() {
		if m.name == name {
			r = m.newReply()
		}
	}
	a.send(name, q, r)
	if r.GetErr().Code() == code.OK {
		return nil
	}
	e := &code.Error{Code: r.GetErr().Code()}
	if hinted, ok := r.(interface{ GetHintMessage() string }); ok {
		e.Hint = hinted.GetHintMessage()
	}
	return e
}

func (a *tenant) create(table string, settings envs) error {
	return a.do(frame.RPCCreateApp, &admin.ConfigurationCreateAppRequest{AppName: table, Options: &admin.CreateAppOptions{
		PartitionCount: 4, ReplicaCount: 1, IsStateful: true, Envs: settings,
	}})
}

func (a *tenant) set(table, name, value string, were ...string) error {
	return a.do(frame.RPCUpdateAppEnv, &admin.ConfigurationUpdateAppEnvRequest{
		AppName: table, Op: admin.AppEnvOperation_APP_ENV_OP_SET, Keys: []string{name}, Values: []string{value}, Were: were,
	})
}

func (a *tenant) unset(table, name string) error {
	return a.do(frame.RPCUpdateAppEnv, &admin.ConfigurationUpdateAppEnvRequest{
		AppName: table, Op: admin.AppEnvOperation_APP_ENV_OP_DEL, Keys: []string{name},
	})
}

// clearAll skips narrowClear, as a request of Arion's own client does.
func (a *tenant) clearAll(table string) error {
	who := auth.NewGuard(true, nil).Connected(from{ip: "127.0.0.1"})
	q := &admin.ConfigurationUpdateAppEnvRequest{
		AppName: table, Op: admin.AppEnvOperation_APP_ENV_OP_CLEAR, ClearPrefix: new(""),
	}
	if err := a.refusal(who, needs.Calls[frame.RPCUpdateAppEnv], q); err != nil {
		return &code.Error{Code: code.ACLDeny, Hint: err.Error()}
	}
	a.Report()
	ctx := auth.WithCaller(a.Context(), who)
	if err := a.updateEnvs(ctx, a.Catalog, q, new(admin.ConfigurationUpdateAppEnvResponse)); err != nil {
		return dispatch.WireError(err)
	}
	return nil
}

func (a *tenant) rename(table, name string) error {
	return a.do(frame.RPCRenameApp, &admin.ConfigurationRenameAppRequest{OldAppName: table, NewAppName_: name})
}

func (a *tenant) recall(id int32, name string) error {
	return a.do(frame.RPCRecallApp, &admin.ConfigurationRecallAppRequest{AppID: id, NewAppName_: name})
}

// swap takes its token from the operator, so that the swap itself is judged and not only its plan.
func (a *tenant) swap(table, other string) error {
	plan, err := a.PlanSwap(a.Context(), a.Catalog, [2]string{table, other}, "")
	require.NoError(a.T, err)
	var answer base.String
	command := &admin.Command{Cmd: "table.swap", Arguments: []string{table, other, plan.Token}}
	a.send(frame.RPCCLICall, &dispatch.Envelope{Request: command, Codes: true}, &answer)
	if _, err := remotecmd.Unwrap(answer.V); err != nil {
		return dispatch.WireError(fault.Parse(err.Error()))
	}
	return nil
}
