package service

import (
	"context"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/remotecmd"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/saver"
	"github.com/arionkv/arion/test/gatetest"
)

const testRules = `{"users": {
	"vera": {"grants": [{"role": "viewer", "tables": "*"}]},
	"olga": {"grants": [{"role": "operator", "tables": "*"}]},
	"otto": {"grants": [{"role": "admin", "tables": "t"}]}}}`

// server is the service of a node with two shards.
type server struct {
	*gatetest.Node
	Options
	t       *testing.T
	pool    *rpc.Pool
	address map[string]string // at which a caller is that user

	mu     sync.Mutex
	events []auth.Event
}

func serve(t *testing.T, o gatetest.Options) *server {
	t.Parallel()
	o.Shards, o.Rules = 2, testRules
	n, stores := gatetest.Start(t, o), store.Options{Dir: t.TempDir()}
	s := &server{Node: n, t: t, pool: rpc.NewPool(rpc.PoolOptions{}), address: map[string]string{}, Options: Options{
		Host: n.Host, Guard: n.Guard, Endpoint: &arion.NodeEndpoint{NodeID: 1}, Commands: remotecmd.New(), Stores: stores,
		Saver: saver.New(saver.Options{Open: stores.Open, Node: "here", Jobs: n.Host.Jobs(), Log: obs.Discard()}),
	}}
	t.Cleanup(s.Saver.Close)
	n.Guard.Record = func(e auth.Event) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.events = append(s.events, e)
	}
	mux := rpc.NewMux()
	New(s.Options).Register(mux)
	port := n.Port(mux)
	t.Cleanup(s.pool.Close)
	for _, user := range []string{gatetest.Server, "vera", "olga", "otto"} {
		s.address[user] = n.Listen(port, user)
	}
	return s
}

func (s *server) callAs(user, name string, arg, result frame.Message) error {
	ctx, cancel := context.WithTimeout(s.t.Context(), gatetest.Patience)
	defer cancel()
	return s.pool.Call(ctx, s.address[user], name, arg, result)
}

// ask makes a call as a meta server, and returns result.
func ask[T frame.Message](s *server, name string, arg frame.Message, result T) T {
	s.t.Helper()
	require.NoError(s.t, s.callAs(gatetest.Server, name, arg, result))
	return result
}

func (s *server) replica(shard int32) *host.Replica {
	r, ok := s.Node.Host.Lookup(gatetest.Table, shard)
	require.True(s.t, ok)
	return r
}

// Several handlers work on goroutines of their own, where a panic would end the process.
func TestArgumentsThatDoNotDecode(t *testing.T) {
	s := serve(t, gatetest.Options{})
	garbage := &base.Int64{V: -1}
	for _, name := range []string{frame.RPCArionStatus, frame.RPCArionChangeMember, frame.RPCArionBackup, frame.RPCCLICall, frame.RPCQueryDiskInfo, frame.RPCDetectHotkey} {
		require.Equal(t, code.InvalidParameters, code.Of(s.callAs(gatetest.Server, name, garbage, new(base.String))), name)
	}
}
