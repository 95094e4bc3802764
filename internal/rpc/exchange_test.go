package rpc

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/idl/pegasus/code"
)

// outcomes is a Receiver that keeps the errors.
type outcomes chan error

func (o outcomes) Receive(_ []byte, err error) { o <- err }
func (outcomes) Abandon() bool                 { return false }

func TestExchangesAreBusyOnlyWhenTheirClassIsFull(t *testing.T) {
	const perLane, room = 2, 2 * lanesPerClass
	r := newRig(t, nil)
	p := newTestPool(t, func(o *PoolOptions) { o.maxCalls = perLane })
	ended := make(outcomes, room)
	start := func(name string, class Class) {
		p.NewExchange(ended).Start(r.addr, name, class, text("x"), time.Minute)
	}

	for range room {
		start(rpcEcho, Writes)
		require.NoError(t, <-ended)
	}
	require.EqualValues(t, 1, r.metric(t, "arion_connections"), "one is enough while calls are answered")

	for range room {
		start(rpcHold, Writes)
	}
	eventually(t, "all have arrived", func() bool { return r.heldCount() == room })
	start(rpcEcho, Writes)
	refusal := <-ended
	require.Equal(t, code.Busy, code.Of(refusal))
	require.NotErrorIs(t, refusal, ErrUnreachable)
	start(rpcEcho, Reads)
	require.NoError(t, <-ended)

	r.release()
	for range room {
		require.NoError(t, <-ended)
	}
}

func TestAFullConnectionHasRoomForAPing(t *testing.T) {
	require.Less(t, defaultMaxCalls, config.Default().RPC.MaxInFlight)
}
