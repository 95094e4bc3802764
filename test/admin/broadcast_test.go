package admin_test

import (
	"context"
	"encoding/json"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/arion/fault"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/test/listing"
)

// server answers text commands, and as a meta server what the cluster is.
type server struct {
	addr string
	mu   sync.Mutex
	says map[string]string // command with its arguments -> text
	told []string
	fact map[string]string
	node []*wire.NodeInfo
}

func start(t *testing.T, says map[string]string) *server {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	s := &server{addr: l.Addr().String(), says: says}
	mux := rpc.NewMux()
	mux.Handle(frame.RPCCLICall, func(req *rpc.Request) {
		q := wire.NewCommand()
		if req.DecodeOrFail(q) {
			req.Reply(&base.String{V: s.answer(strings.Join(append([]string{q.Cmd}, q.Arguments...), " "))})
		}
	})
	mux.Handle(frame.RPCClusterInfo, func(req *rpc.Request) {
		r := &wire.ConfigurationClusterInfoResponse{Err: base.ErrorCodeOf(code.OK)}
		for k, v := range s.fact {
			r.Keys, r.Values = append(r.Keys, k), append(r.Values, v)
		}
		req.Reply(r)
	})
	mux.Handle(frame.RPCListNodes, func(req *rpc.Request) {
		req.Reply(&wire.ConfigurationListNodesResponse{Err: base.ErrorCodeOf(code.OK), Infos: s.node})
	})
	port := rpc.NewPort(rpc.Options{Mux: mux})
	served := make(chan error, 1)
	go func() { served <- port.Serve(l) }()
	t.Cleanup(func() {
		require.NoError(t, port.Close(context.Background()))
		<-served
	})
	return s
}

func (s *server) answer(command string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.told = append(s.told, command)
	if text, ok := s.says[command]; ok {
		return listing.Typed(command, text)
	}
	return "unknown command '" + command + "'"
}

func (s *server) knows(alive bool, nodes ...string) {
	for _, n := range nodes {
		a, _ := base.ParseRPCAddress(n)
		status := wire.NodeStatus_NS_ALIVE
		if !alive {
			status = wire.NodeStatus_NS_UNALIVE
		}
		s.node = append(s.node, &wire.NodeInfo{Status: status, Node: &a})
	}
}

// clusterOf knows one meta server at first.
func clusterOf(t *testing.T, meta string) *admin.Admin {
	c, err := client.Open(t.Context(), []string{meta})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.Close()) })
	return admin.New(c).With(admin.Options{Metas: []string{meta}, Timeout: 10 * time.Second})
}

// nowhere is an address at which nobody listens.
func nowhere(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	return l.Addr().String()
}

// The leader is asked first; one that is gone is passed over, and a refusal is the answer of all.
func TestMetaCommand(t *testing.T) {
	says := map[string]string{"a": "yes", "b": "error: no"}
	leader, other := start(t, says), start(t, says)
	c := clusterOf(t, other.addr)
	other.fact = map[string]string{"primary_meta_server": leader.addr, "meta_servers": leader.addr + "," + other.addr}
	text, err := c.MetaCommand(t.Context(), "a")
	require.NoError(t, err)
	require.Equal(t, "yes", text)
	_, err = c.MetaCommand(t.Context(), "b")
	require.EqualError(t, err, "no")
	require.Equal(t, []string{"a", "b"}, leader.told)
	require.Empty(t, other.told)

	other.fact["primary_meta_server"] = nowhere(t)
	text, err = c.MetaCommand(t.Context(), "a")
	require.NoError(t, err)
	require.Equal(t, "yes", text)
	require.Equal(t, []string{"a"}, other.told)
}

// Members that vote decide whether there is a majority; without a list of them all servers count.
func TestVotingMetas(t *testing.T) {
	m := start(t, map[string]string{"meta.list": "address  replica  node  state    role\na:1      1        01    voting   leader\nb:1      2        02    joining  -\nc:1      3        03    voting   follower\n"})
	m.fact = map[string]string{"meta_servers": "a:1,b:1"}
	c := clusterOf(t, m.addr)
	require.Equal(t, []string{"a:1", "c:1"}, c.VotingMetas(t.Context()))
	m.says = nil
	require.Equal(t, []string{"a:1", "b:1"}, c.VotingMetas(t.Context()))
	m.fact = nil
	require.Equal(t, []string{m.addr}, c.VotingMetas(t.Context()))
}

// The maps of all nodes are added up by table; nodes that do not answer are missing, and matter only if all do not.
func TestHeat(t *testing.T) {
	minute := time.Now().Unix() / 60
	heat := func(table string, reads float64) *ops.Heat {
		h := ops.NewHeat(table, minute, 60, 1)
		h.Add(minute-5, 0, reads, 1)
		return h
	}
	says := func(maps ...*ops.Heat) map[string]string {
		text, err := json.Marshal(maps)
		require.NoError(t, err)
		return map[string]string{"replica.heat 60": string(text)}
	}
	a, b, old := start(t, says(heat("users", 10), heat("orders", 2))), start(t, says(heat("users", 5))), start(t, nil)
	a.knows(true, a.addr, b.addr, old.addr)
	a.knows(false, nowhere(t))
	c := clusterOf(t, a.addr)
	maps, err := c.Heat(t.Context(), 60, "")
	require.NoError(t, err)
	requests := map[string]float64{}
	for _, m := range maps {
		requests[m.Table] = m.Requests()
	}
	require.Equal(t, map[string]float64{"users": 17, "orders": 3}, requests)
	require.True(t, slices.IsSortedFunc(maps, func(a, b *ops.Heat) int { return strings.Compare(a.Table, b.Table) }))

	_, err = c.Heat(t.Context(), 60, "users")
	require.ErrorContains(t, err, "not active on this server")
}

func TestBroadcastKeepsTheOrderOfTheServers(t *testing.T) {
	yes, no, gone := start(t, map[string]string{"ping 1": "pong"}), start(t, map[string]string{"ping 1": "error: busy"}), nowhere(t)
	answers := clusterOf(t, yes.addr).Broadcast(t.Context(), []string{gone, yes.addr, no.addr}, "ping", "1")
	require.ErrorIs(t, answers[0].Err, client.ErrUnavailable)
	busy := &admin.Refusal{Text: "busy", Code: fault.Unknown}
	require.Equal(t, []admin.Answer{{Addr: yes.addr, Text: "pong"}, {Addr: no.addr, Err: busy}}, answers[1:])
}

func TestZonesLeaveOutReplacedNodes(t *testing.T) {
	m := start(t, map[string]string{"node.list": "address id alive state zone\na:1 01 true active east\na:1 02 false replaced west\nb:1 03 true active -\n"})
	zones, err := clusterOf(t, m.addr).Zones(t.Context())
	require.NoError(t, err)
	require.Equal(t, map[string]string{"a:1": "east"}, zones)
}
