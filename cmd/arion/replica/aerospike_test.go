package replica

import (
	"context"
	"fmt"
	"net"
	"os"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/peer"
)

// fakeMeta has the indexes of the namespace t, and changes them only for who knows what they were.
type fakeMeta struct {
	mu      sync.Mutex
	indexes string
	updates int
}

func (m *fakeMeta) list(r *rpc.Request) {
	m.mu.Lock()
	defer m.mu.Unlock()
	r.Reply(&admin.ConfigurationListAppsResponse{Err: base.ErrorCodeOf(code.OK), Infos: []*admin.AppInfo{
		{AppName: "plain"}, {AppName: "t", Envs: map[string]string{setting.ModelName: "bins", setting.IndexesName: m.indexes}},
	}})
}

func (m *fakeMeta) update(r *rpc.Request) {
	m.mu.Lock()
	defer m.mu.Unlock()
	q, verdict := admin.NewConfigurationUpdateAppEnvRequest(), code.VersionOutdated
	if r.Decode(q) == nil && q.Were[0] == m.indexes {
		m.indexes, m.updates, verdict = q.Values[0], m.updates+1, code.OK
	}
	r.Reply(&admin.ConfigurationUpdateAppEnvResponse{Err: base.ErrorCodeOf(verdict)})
}

// server returns one whose first meta server is down.
func (m *fakeMeta) server(t *testing.T) *Server {
	mux := rpc.NewMux()
	mux.Handle(frame.RPCListApps, m.list)
	mux.Handle(frame.RPCUpdateAppEnv, m.update)
	mux.Handle(frame.RPCCLICall, func(r *rpc.Request) { r.Reply(&base.String{V: "error: no majority"}) })
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	port, s := rpc.NewPort(rpc.Options{Mux: mux}), &Server{pool: rpc.NewPool(rpc.PoolOptions{})}
	go func() { _ = port.Serve(l) }()
	t.Cleanup(func() {
		s.pool.Close()
		require.NoError(t, port.Close(context.Background()))
	})
	s.metas = peer.New(s.pool, func() []string { return []string{"127.0.0.1:1", l.Addr().String()} })
	s.metas.MetaTimeout = changeTimeout
	return s
}

func adding(name string) func([]setting.Index) ([]setting.Index, error) {
	return func(all []setting.Index) ([]setting.Index, error) {
		x, err := setting.IndexText{Name: name, Bin: name, Type: "numeric"}.Parse()
		return append(all, x), err
	}
}

func TestEditOfIndexesDoesNotUndoAnother(t *testing.T) {
	var m fakeMeta
	s := m.server(t)
	interfere := sync.OnceValue(func() error { return m.server(t).editIndexes(auth.Server, "t", adding("quick")) })
	require.NoError(t, s.editIndexes(auth.Server, "t", func(all []setting.Index) ([]setting.Index, error) {
		require.NoError(t, interfere())
		return adding("slow")(all)
	}))
	require.NoError(t, s.editIndexes(auth.Server, "t", func(all []setting.Index) ([]setting.Index, error) {
		require.Len(t, all, 2)
		return all, nil
	}))
	require.Equal(t, 2, m.updates, "none for an edit that changes nothing")
}

func TestWhatTheMetasRefuse(t *testing.T) {
	s := new(fakeMeta).server(t)
	for _, name := range []string{"none", "plain"} {
		require.ErrorContains(t, s.editIndexes(auth.Server, name, adding("x")), "no namespace")
	}
	require.ErrorContains(t, s.changeAccess(acl.Change{}), "no majority")
	_, err := s.latestRules()
	require.Error(t, err, "a refusal is not taken for rules without users")
}

// The client waits for the answer, so losing every race must end in an error.
func TestEditOfIndexesGivesUpInTheEnd(t *testing.T) {
	var m fakeMeta
	tries := 0
	err := m.server(t).editIndexes(auth.Server, "t", func(all []setting.Index) ([]setting.Index, error) {
		tries++
		others, _ := adding(fmt.Sprint("other", tries))(nil)
		m.mu.Lock()
		defer m.mu.Unlock()
		m.indexes = setting.IndexesText(others)
		return adding("mine")(all)
	})
	require.ErrorContains(t, err, "try again")
	require.Equal(t, editTries, tries)
}

// The front turns the error of its own edit into a result code, so it must come back unchanged.
func TestRefusedEditChangesNothing(t *testing.T) {
	var m fakeMeta
	err := m.server(t).editIndexes(auth.Server, "t", func(all []setting.Index) ([]setting.Index, error) {
		all, _ = adding("x")(all)
		return all, os.ErrExist
	})
	require.Equal(t, os.ErrExist, err)
	require.Zero(t, m.updates)
}
