package arion

import (
	"context"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
)

// server is one replica server with a table, asked without the checks of the client.
var hashKey, sortKey = []byte("h"), []byte("s")

type server struct {
	*gatetest.Node
	pool *rpc.Pool
	addr string
}

func (s *server) call(t *testing.T, name string, arg, result frame.Message) code.Code {
	ctx, cancel := context.WithTimeout(t.Context(), gatetest.Patience)
	defer cancel()
	return code.Of(s.pool.CallPartition(ctx, s.addr, frame.Header{Name: name, AppID: gatetest.Table}, arg, result))
}

func (s *server) put(t *testing.T) code.Code {
	txn := kv.Txn{HashKey: hashKey, Then: []kv.Mutation{{Kind: kv.KindPut, SortKey: sortKey, Value: []byte("v")}}}
	return s.call(t, frame.RPCArionTxn, &arion.TxnRequest{Txn: txn.AppendTo(nil)}, arion.NewTxnResponse())
}

func (s *server) get(t *testing.T) *arion.VersionedRecord {
	r := arion.NewGetResponse()
	require.Equal(t, code.OK, s.call(t, frame.RPCArionGet, &arion.GetRequest{Key: key.Append(nil, hashKey, sortKey)}, r))
	return r.Record
}

func TestFront(t *testing.T) {
	s := &server{Node: gatetest.Start(t, gatetest.Options{Envs: map[string]string{setting.KeepChanges: "3600"}}), pool: rpc.NewPool(rpc.PoolOptions{})}
	defer s.pool.Close()
	mux := rpc.NewMux()
	New(s.Gate, s.Inventory, s.Inbound).Register(mux)
	s.addr = s.Listen(s.Port(mux), "")
	require.Equal(t, code.OK, s.put(t))

	t.Run("other writes in disguise", s.testDisguise)
	t.Run("malformed arguments", s.testMalformed)
	t.Run("limits of changes", s.testLimits)
	t.Run("failed condition", s.testCondition)
	t.Run("wipe", s.testWipe)
	t.Run("refusals", s.testRefusals)
}

// Rights go by the name of a call, so that it must not carry a write of another kind.
func (s *server) testDisguise(t *testing.T) {
	for _, w := range []kv.Write{
		&kv.Wipe{Slots: key.AllSlots, WipeRule: kv.WipeRule{What: kv.WipeAll}}, &kv.Remove{Key: key.AppendStored(nil, hashKey, sortKey)},
	} {
		require.Equal(t, code.InvalidParameters, s.call(t, frame.RPCArionTxn, &arion.TxnRequest{Txn: w.AppendTo(nil)}, arion.NewTxnResponse()))
		r := arion.NewDuplicateResponse()
		require.Equal(t, code.OK, s.call(t, frame.RPCArionDuplicate, &arion.DuplicateRequest{Changes: w.AppendTo(nil)}, r))
		require.Equal(t, code.InvalidParameters, r.Err.Code())
	}
	require.True(t, s.get(t).Exists)
}

func (s *server) testMalformed(t *testing.T) {
	for _, b := range [][]byte{{}, {0}, {byte(kv.KindTxn)}, {0xff, 0xff, 1}} {
		require.Equal(t, code.InvalidParameters, s.call(t, frame.RPCArionTxn, &arion.TxnRequest{Txn: b}, arion.NewTxnResponse()))
		require.Equal(t, code.InvalidParameters, s.call(t, frame.RPCArionWipe, &arion.WipeRequest{Rule: b}, arion.NewWipeResponse()))
		r := arion.NewGetResponse()
		require.Equal(t, code.OK, s.call(t, frame.RPCArionGet, &arion.GetRequest{Key: b}, r))
		require.False(t, r.Record.Exists)
	}
	require.True(t, s.get(t).Exists)
}

func (s *server) testLimits(t *testing.T) {
	for _, n := range []int32{math.MinInt32, -1, 0, math.MaxInt32} {
		for _, from := range [][]byte{nil, {}, {0}, {0xff, 0xff, 0xff, 0xff, 0xff}} {
			q := &arion.ChangesRequest{Slot: n, Version: int64(n), MaxBytes: n, WaitMs: min(n, 1), Copy: from != nil, CopyFrom: from}
			require.NotEqual(t, code.Unknown, s.call(t, frame.RPCArionChanges, q, arion.NewChangesResponse()), q)
		}
	}
	require.True(t, s.get(t).Exists)
}

func (s *server) testCondition(t *testing.T) {
	txn := kv.Txn{
		HashKey: hashKey, If: []kv.Condition{{Test: kv.IfAbsent, SortKey: sortKey}},
		Then: []kv.Mutation{{Kind: kv.KindRemove, SortKey: sortKey}}, Else: []kv.Mutation{{Kind: kv.KindGet}, {Kind: kv.KindGet, SortKey: sortKey}},
	}
	r := arion.NewTxnResponse()
	require.Equal(t, code.OK, s.call(t, frame.RPCArionTxn, &arion.TxnRequest{Txn: txn.AppendTo(nil)}, r))
	require.Zero(t, r.Status, "it is no failure")
	require.False(t, r.Held)
	require.False(t, r.Got[0].Exists)
	require.Equal(t, s.get(t), r.Got[1])
}

func (s *server) testWipe(t *testing.T) {
	before := s.get(t).Version
	for _, rule := range []kv.WipeRule{{What: kv.WipeName, Name: []byte("other")}, {What: kv.WipeAll}} {
		r := arion.NewWipeResponse()
		require.Equal(t, code.OK, s.call(t, frame.RPCArionWipe, &arion.WipeRequest{Rule: rule.AppendTo(nil)}, r))
		require.EqualValues(t, key.SlotCount, r.EndSlot, "the client goes on from there")
		require.Equal(t, rule.What != kv.WipeAll, s.get(t).Exists)
	}
	s.put(t)
	require.Greater(t, s.get(t).Version, before)
}

func (s *server) testRefusals(t *testing.T) {
	r := arion.NewChangesResponse()
	require.Equal(t, code.OK, s.call(t, frame.RPCArionChanges, &arion.ChangesRequest{History: -5, Version: 1}, r))
	require.Equal(t, code.InvalidVersion, r.Err.Code(), "a position of another table")
	require.NotEmpty(t, r.Hint)
	s.Change(func(c *arion.TableConfig) { c.PartitionCount, c.Envs[setting.DenyClients] = 2, "timeout*write" })
	require.Equal(t, code.ObjectNotFound, s.put(t), "once, for the number of partitions")
	require.Equal(t, code.OperationDisabled, s.put(t), "where Pegasus is silent")
}
