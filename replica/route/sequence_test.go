package route_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/route"
	"github.com/arionkv/arion/test/gatetest"
)

// forwarder returns a node that forwards all calls, its links, and the leader.
func forwarder(t *testing.T) (*gatetest.Node, *gatetest.Links, *gatetest.Node) {
	t.Parallel()
	leader, links := gatetest.Start(t, gatetest.Options{}), gatetest.NewLinks(t)
	n := gatetest.Start(t, gatetest.Options{Follows: true, Peers: links})
	n.SetLeader(leader.Listen(leader.Port(leader.Mux()), gatetest.Server))
	return n, links, leader
}

// increments returns calls that count one record up, so that their results show their order.
func increments(n int) (calls []*route.Call) {
	for range n {
		c := gatetest.PutCall("", "k", "")
		c.Write = &kv.Add{Key: stored("k"), Delta: 1}
		calls = append(calls, c)
	}
	return calls
}

func requireCount(t *testing.T, n *gatetest.Node, want string) {
	require.Equal(t, want, string(n.Must(t, gatetest.GetCall("", "k")).Record.Value))
}

func TestASequenceIsOneMessage(t *testing.T) {
	n, links, leader := forwarder(t)
	require.Equal(t, []int{256, 44}, slices.Collect(n.Router.InOrder(increments(300))))
	require.EqualValues(t, 2, links.Sent.Load())
	requireCount(t, leader, "300")
}

func TestASequenceThatWasNotRunGoesOnSingly(t *testing.T) {
	for name, refusal := range map[string]error{"an earlier release": kv.ErrInvalid, "no leader": kv.ErrNotLeader} {
		t.Run(name, func(t *testing.T) {
			n, links, leader := forwarder(t)
			links.Intercept.Store(new(func(func() error) error {
				links.Intercept.Store(nil)
				return refusal
			}))
			calls := increments(10)
			require.Equal(t, []int{1, 1, 2, 4, 2}, slices.Collect(n.Router.InOrder(calls)))
			for _, c := range calls {
				require.NoError(t, c.Err)
			}
			requireCount(t, leader, "10")
		})
	}
}

func TestASequenceWithoutAnswerIsNotRepeated(t *testing.T) {
	n, links, leader := forwarder(t)
	links.Intercept.Store(new(func(send func() error) error {
		_ = send() // its reply is lost
		return kv.ErrTimeout
	}))
	calls := increments(10)
	require.Equal(t, []int{10}, slices.Collect(n.Router.InOrder(calls)))
	for _, c := range calls {
		require.ErrorIs(t, c.Err, kv.ErrTimeout)
	}
	requireCount(t, leader, "10")
}

func TestASequenceAtAFollowerIsRetriedAtTheLeader(t *testing.T) {
	n, links, leader := forwarder(t)
	address, follower := n.Address(0), gatetest.Start(t, gatetest.Options{Follows: true})
	n.SetLeader(follower.Listen(follower.Port(follower.Mux()), gatetest.Server))
	links.Intercept.Store(new(func(send func() error) error {
		links.Intercept.Store(nil)
		defer n.SetLeader(address)
		return send()
	}))
	calls := increments(10)
	require.Equal(t, 1, slices.Collect(n.Router.InOrder(calls))[0])
	for _, c := range calls {
		require.NoError(t, c.Err)
	}
	requireCount(t, leader, "10")
}
