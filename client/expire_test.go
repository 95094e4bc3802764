package client_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/fakekv"
)

func TestExpire(t *testing.T) {
	c, tab := setup(t)
	c.Script(fakekv.Match{RPC: frame.RPCArionTxn}, 0, fakekv.Action{Error: "ERR_HANDLER_NOT_FOUND"}) // as Apache Pegasus answers
	ctx := background(t)
	require.ErrorIs(t, tab.Expire(ctx, b("h"), b("s"), time.Hour), client.ErrNotFound)
	for _, value := range []string{"v", ""} {
		require.NoError(t, tab.Set(ctx, b("h"), b("s"), b(value)))
		require.NoError(t, tab.Expire(ctx, b("h"), b("s"), time.Hour))
		left, err := tab.TTL(ctx, b("h"), b("s"))
		require.NoError(t, err)
		require.InDelta(t, time.Hour.Seconds(), left.Seconds(), time.Minute.Seconds())
		require.NoError(t, tab.Expire(ctx, b("h"), b("s"), 0))
		left, err = tab.TTL(ctx, b("h"), b("s"))
		require.NoError(t, err)
		require.Equal(t, client.NoTTL, left)
		got, err := tab.Get(ctx, b("h"), b("s"))
		require.NoError(t, err)
		require.Equal(t, value, string(got))
	}
}

func TestExpireIsOneStepOnArion(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		answer(t, s, fakekv.Match{RPC: frame.RPCArionTxn}, func(q *arion.TxnRequest) frame.Message {
			want := kv.Txn{
				HashKey: b("h"), If: []kv.Condition{{Test: kv.IfExists, SortKey: b("there")}},
				Then: []kv.Mutation{{Kind: kv.KindExpire, SortKey: b("there"), Expire: uint32(time.Now().Unix() + 60 - key.EpochUnix)}},
			}
			return &arion.TxnResponse{Held: bytes.Equal(want.AppendTo(nil), q.Txn)}
		})
		require.NoError(t, s.tab.Expire(t.Context(), b("h"), b("there"), time.Minute))
		require.ErrorIs(t, s.tab.Expire(t.Context(), b("h"), b("absent"), time.Minute), client.ErrNotFound)
		require.Zero(t, s.Count("GET"), "the value does not travel")
	})
}
