package client_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/memnet"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// setup makes a cluster with table "temp" of 8 partitions and a client on it.
func setup(t testing.TB, opts ...client.Option) (*fakekv.Cluster, *client.Table) {
	t.Helper()
	c := fakekv.Start(t, fakekv.Options{})
	c.CreateTable("temp", 8)
	return c, open(t, c, opts...).Table("temp")
}

func open(t testing.TB, c *fakekv.Cluster, opts ...client.Option) *client.Client {
	t.Helper()
	cl, err := client.Open(background(t), c.Metas(), opts...)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, cl.Close()) })
	return cl
}

// background bounds a test: nothing in it should take long.
func background(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	t.Cleanup(cancel)
	return ctx
}

func b(s string) []byte { return []byte(s) }

// sim is the cluster of setup on a simulated clock: time passes only when every goroutine waits,
// so it costs nothing and durations are exact.
type sim struct {
	*fakekv.Cluster
	net *memnet.Network
	tab *client.Table
}

func simulate(t *testing.T, test func(*testing.T, *sim), opts ...client.Option) {
	t.Helper()
	memnet.Run(t, func(t *testing.T, n *memnet.Network) {
		s := &sim{Cluster: fakekv.Start(t, fakekv.Options{Metas: 3, Listen: n.Listen}), net: n}
		s.CreateTable("temp", 8)
		s.tab = s.open(t, opts...)
		test(t, s)
	})
}

// open gives table "temp" of a further client.
func (s *sim) open(t *testing.T, opts ...client.Option) *client.Table {
	return open(t, s.Cluster, append([]client.Option{client.WithDialer(s.net.Dial)}, opts...)...).Table("temp")
}

// reply answers all calls of a name with a result.
func (s *sim) reply(rpc string, result frame.Message) *fakekv.Rule {
	return s.Script(fakekv.Match{RPC: rpc}, 0, fakekv.Action{Reply: result})
}

// refuse answers so many calls of a name with a code; 0 = all.
func (s *sim) refuse(rpc string, times int, c code.Code) *fakekv.Rule {
	return s.Script(fakekv.Match{RPC: rpc}, times, fakekv.Action{Error: c.String()})
}

// answer lets f answer the calls that match, given their decoded argument.
func answer[A any, P interface {
	*A
	frame.Message
}](t *testing.T, s *sim, m fakekv.Match, f func(P) frame.Message) {
	s.Script(m, 0, fakekv.Action{Answer: func(_ *fakekv.Node, args []byte) frame.Message {
		arg := P(new(A))
		assert.NoError(t, frame.Decode(args, arg))
		return f(arg)
	}})
}

// leadAll gives all partitions of "temp" to a node.
func (s *sim) leadAll(node int) {
	for p := range 8 {
		s.SetLeader("temp", p, node)
	}
}

func within(t *testing.T, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

// errOf drops a result.
func errOf[T any](_ T, err error) error { return err }

// must is a result that a test takes for granted.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
