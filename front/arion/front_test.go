package arion_test

import (
	"context"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/test/cluster"
)

// server is one replica server with a table, asked without the checks of the client.
type server struct {
	pool  *rpc.Pool
	addr  string
	id    int32
	admin *admin.Admin
}

var hashKey, sortKey = []byte("h"), []byte("s")

func (s *server) call(t *testing.T, name string, arg, result frame.Message) code.Code {
	hash := key.Hash(hashKey, nil)
	h := frame.Header{Name: name, AppID: s.id, PartitionIndex: key.PartitionIndex(hash, 2), PartitionHash: hash}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	return code.Of(s.pool.CallPartition(ctx, s.addr, h, arg, result))
}

func (s *server) get(t *testing.T) *arion.VersionedRecord {
	r := arion.NewGetResponse()
	require.Equal(t, code.OK, s.call(t, frame.RPCArionGet, &arion.GetRequest{Key: key.Append(nil, hashKey, sortKey)}, r))
	return r.Record
}

func TestFront(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Metas: 1, Replicas: 1, Opener: func(string) engine.Opener { return mem.Opener{} }})
	s := &server{pool: rpc.NewPool(rpc.PoolOptions{Log: obs.Discard()}), addr: c.Addr("replica1"), admin: admin.New(cluster.Connect(t, c.Metas()))}
	defer s.pool.Close()
	var err error
	s.id, err = s.admin.CreateTable(t.Context(), "t", admin.CreateOptions{Partitions: 2, Replicas: 1, Envs: map[string]string{setting.KeepChanges: "3600"}})
	require.NoError(t, err)
	require.NoError(t, s.admin.Client().Table("t").Set(t.Context(), hashKey, sortKey, []byte("v")))

	t.Run("other writes in disguise", s.testDisguise)
	t.Run("malformed arguments", s.testMalformed)
	t.Run("limits of changes", s.testLimits)
	t.Run("failed condition", s.testCondition)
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

// Changes are read on a goroutine of their own, where a panic would end the process.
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
