package route_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/route"
	"github.com/arionkv/arion/test/gatetest"
)

func TestWaitingWritesHoldUpNoOtherForwardedCall(t *testing.T) {
	const writes = 1500 // more than a connection takes
	t.Parallel()
	p := twoNodes(t, gatetest.Options{Rules: gatetest.Users})
	arrived, slowed := make(chan *rpc.Request, writes+1), rpc.NewMux()
	slowed.Handle(frame.RPCArionForward, func(r *rpc.Request) { arrived <- r })
	address := p.leader.Listen(p.leader.Port(slowed), gatetest.Server)
	p.origin.SetLeader(address)
	p.origin.Await("the leader is known", func() bool { return p.origin.Router.ShardAt(gatetest.Table, 0).Leader == address })

	var waits []func() *route.Call
	for range writes {
		waits = append(waits, p.origin.Begin(gatetest.PutCall("root", "a", "1")))
	}
	p.origin.Await("all writes reach the leader", func() bool { return len(arrived) == writes })
	waits = append(waits, p.origin.Begin(gatetest.GetCall("root", "a")))
	p.origin.Await("the get reaches it too", func() bool { return len(arrived) > writes })

	byConnection, last := map[string]int{}, ""
	for range waits {
		r := <-arrived
		last = r.Remote
		byConnection[last]++
		r.Fail(code.Busy)
	}
	require.Equal(t, 1, byConnection[last], "the get shares no connection with writes")
	for _, wait := range waits {
		require.ErrorIs(t, wait().Err, kv.ErrBusy)
	}
}
