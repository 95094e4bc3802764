package client_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/fakekv"
)

func TestTxnOnTheWire(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		now := time.Now()
		inAnHour := uint32(now.Unix() + 3600 - key.EpochUnix)
		want := kv.Txn{
			HashKey: b("h"),
			If:      []kv.Condition{{Test: kv.IfVersion, SortKey: b("a"), Operand: []byte{7: 9}}, {Test: kv.IfIntLess, SortKey: b("n"), Operand: b("5")}},
			Then:    []kv.Mutation{{Kind: kv.KindExpire, SortKey: b("a"), Expire: inAnHour}, {Kind: kv.KindRemoveRange, SortKey: b("x"), Value: b("y")}},
			Else:    []kv.Mutation{{Kind: kv.KindGet, SortKey: b("a")}, {Kind: kv.KindGet, SortKey: b("n")}},
		}
		answer(t, s, fakekv.Match{RPC: frame.RPCArionTxn}, func(q *arion.TxnRequest) frame.Message {
			assert.Equal(t, want.AppendTo(nil), q.Txn)
			return &arion.TxnResponse{Got: []*arion.VersionedRecord{{}, {Exists: true, Value: b("6"), Version: 3, Expire: int32(inAnHour), WriteTimeMs: 1000}}}
		})
		r := must(s.tab.Txn(b("h")).
			If(client.HasVersion(b("a"), 9), client.Check{SortKey: b("n"), Type: client.IntLess, Operand: b("5")}).
			Then(client.ExpireMutation(b("a"), time.Hour), client.DeleteRangeMutation(b("x"), b("y"))).
			Else(client.GetMutation(b("a")), client.GetMutation(b("n"))).Commit(t.Context()))
		require.NoError(t, s.tab.Set(t.Context(), b("h"), nil, nil)) // its reply overwrites the connection's buffer
		record := client.Versioned{Value: b("6"), Version: 3, Expires: time.Unix(now.Unix()+3600, 0), Written: time.Unix(1, 0)}
		require.Equal(t, client.TxnResult{Records: []client.Versioned{{}, record}}, r)
	})
}

func TestTxnIsNeverRepeated(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		lost := s.Script(fakekv.Match{RPC: frame.RPCArionTxn}, 0, fakekv.Action{Disconnect: true})
		_, err := s.tab.Txn(b("h")).Then(client.DeleteMutation(nil)).CommitAsync(t.Context()).Wait(t.Context())
		require.True(t, client.IsUnknownOutcome(err))
		require.Equal(t, 1, lost.Hits())
	})
}

func TestInvalidTxnsNeverLeave(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		ctx, h, del := t.Context(), b("h"), client.DeleteMutation(nil)
		for text, err := range map[string]error{
			"empty hash key":   errOf(s.tab.Txn(nil).Then(del).Commit(ctx)),
			"has no mutations": errOf(s.tab.Txn(h).If(client.HasVersion(h, 1)).Commit(ctx)),
			"check type 99":    errOf(s.tab.Txn(h).If(client.Check{Type: 99}).Then(del).Commit(ctx)),
			"time to live -1h": errOf(s.tab.Txn(h).Else(client.PutMutation(h, h, -time.Hour), del).Commit(ctx)),
			"used in a Txn": errOf(s.tab.CheckAndMutate(ctx, h, client.Check{},
				[]client.Mutation{client.DeleteRangeMutation(nil, nil)})),
			"check type": errOf(s.tab.CheckAndSet(ctx, h, client.HasVersion(h, 1), client.Put{})),
		} {
			require.ErrorIs(t, err, client.ErrInvalidArgument)
			require.ErrorContains(t, err, text)
		}
		require.Zero(t, s.Count(""))
	})
}

// Against Pegasus the value travels. One that is written meanwhile must not be replaced by the old one.
func TestExpireKeepsAConcurrentWrite(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.Script(fakekv.Match{RPC: frame.RPCArionTxn}, 0, fakekv.Action{Error: "ERR_HANDLER_NOT_FOUND"}) // as Apache Pegasus answers
		ctx := t.Context()
		require.NoError(t, s.tab.Set(ctx, b("h"), nil, b("old")))
		s.Script(fakekv.Match{RPC: "CHECK_AND_SET"}, 1, fakekv.Action{Delay: time.Second})
		time.AfterFunc(time.Second/2, func() { s.tab.SetAsync(ctx, b("h"), nil, b("new")) })
		require.NoError(t, s.tab.Expire(ctx, b("h"), nil, time.Hour))
		require.Equal(t, b("new"), must(s.tab.Get(ctx, b("h"), nil)))
		require.Equal(t, time.Hour, must(s.tab.TTL(ctx, b("h"), nil)))
	})
}

func TestWipeGoesShardByShard(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		want := kv.WipeRule{What: kv.WipePrefix, Name: b("tmp"), Spare: b("tmp.id"), BeforeMS: 5000}
		for from, to := range map[uint16]int32{0: 0x4000, 0x4000: 0x8000, 0x8000: key.SlotCount} {
			answer(t, s, fakekv.Match{RPC: frame.RPCArionWipe, Partition: 1 + int(key.PartitionAt(from, 8))}, func(q *arion.WipeRequest) frame.Message {
				assert.Equal(t, want.AppendTo(nil), q.Rule)
				return &arion.WipeResponse{EndSlot: to}
			})
		}
		require.NoError(t, s.tab.Wipe(t.Context(), client.Wipe{Prefix: b("tmp"), Spare: b("tmp.id"), Before: time.Unix(5, 0)}))
		require.Equal(t, 3, s.Count(frame.RPCArionWipe))
	})
}

// On the wire the time 0 means "spare nothing".
func TestWipeBefore1970SparesEverything(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		answer(t, s, fakekv.Match{RPC: frame.RPCArionWipe}, func(q *arion.WipeRequest) frame.Message {
			rule := must(kv.DecodeWipeRule(q.Rule))
			assert.False(t, rule.Matches(b("s"), 1000))
			return &arion.WipeResponse{EndSlot: key.SlotCount}
		})
		for _, sec := range []int64{0, -1} {
			require.NoError(t, s.tab.Wipe(t.Context(), client.Wipe{All: true, Before: time.Unix(sec, 0)}))
		}
	})
}

func TestAmbiguousWipeIsRefused(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		x := b("x")
		for _, w := range []client.Wipe{{}, {Spare: x}, {All: true, SortKey: x}, {All: true, Prefix: x}, {SortKey: x, Prefix: x}} {
			require.ErrorIs(t, s.tab.Wipe(t.Context(), w), client.ErrInvalidArgument, "%+v", w)
		}
	})
}
