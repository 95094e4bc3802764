package arion

import (
	"context"
	"encoding/binary"
	"errors"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/test/gatetest"
)

const testRules = `{"users": {"ada": {"grants": [{"role": "writer", "tables": "t", "part": "a*"}]}}}`

// peer is a client's connection. Its requests go to the first partition unless that is changed.
type peer struct {
	*gatetest.Node
	frame.Header
	t    *testing.T
	pool *rpc.Pool
	addr string
}

// connect starts a node that keeps changes, and returns root and a user with the hash keys a*.
func connect(t *testing.T, o gatetest.Options) (root, ada peer) {
	t.Parallel()
	o.Rules, o.Envs = testRules, map[string]string{setting.KeepChanges: "3600"}
	n, mux, pool := gatetest.Start(t, o), rpc.NewMux(), rpc.NewPool(rpc.PoolOptions{})
	New(n.Gate, n.Inventory, n.Inbound).Register(mux)
	RegisterTransactions(mux, n.Router)
	port, h := n.Port(mux), frame.Header{AppID: gatetest.Table}
	t.Cleanup(pool.Close)
	return peer{n, h, t, pool, n.Listen(port, "root")}, peer{n, h, t, pool, n.Listen(port, "ada")}
}

func (p peer) try(name string, arg, result frame.Message) code.Code {
	ctx, cancel := context.WithTimeout(p.t.Context(), gatetest.Patience)
	defer cancel()
	p.Name = name
	return code.Of(p.pool.CallPartition(ctx, p.addr, p.Header, arg, result))
}

// ask returns result, of a call that must be answered.
func ask[T frame.Message](p peer, name string, arg frame.Message, result T) T {
	p.t.Helper()
	require.Equal(p.t, code.OK, p.try(name, arg, result))
	return result
}

func (p peer) at(partition int32) peer {
	p.PartitionIndex = partition
	return p
}

func (p peer) txn(w kv.Txn) *arion.TxnResponse {
	return ask(p, frame.RPCArionTxn, &arion.TxnRequest{Txn: w.AppendTo(nil)}, arion.NewTxnResponse())
}

func putOf(hashKey, value string) kv.Txn {
	return kv.Txn{HashKey: []byte(hashKey), Then: []kv.Mutation{{Kind: kv.KindPut, Value: []byte(value)}}}
}

func (p peer) get(hashKey string) *arion.GetResponse {
	return ask(p, frame.RPCArionGet, &arion.GetRequest{Key: key.Append(nil, []byte(hashKey), nil)}, arion.NewGetResponse())
}

func wipeAll() *arion.WipeRequest {
	return &arion.WipeRequest{Rule: (&kv.WipeRule{What: kv.WipeAll}).AppendTo(nil)}
}

func TestVersionOfAWriteHoldsForOneFurtherWrite(t *testing.T) {
	p, _ := connect(t, gatetest.Options{})
	w := putOf("a", "first")
	w.Then[0].Expire = math.MaxUint32 - 5 // travels as a negative number
	version := p.txn(w).Version
	got := p.get("a").Record
	require.Equal(t, version, got.Version)
	require.Equal(t, w.Then[0].Expire, uint32(got.Expire))

	for _, value := range []string{"wins", "loses"} {
		w = putOf("a", value)
		w.If = []kv.Condition{{Test: kv.IfVersion, Operand: binary.BigEndian.AppendUint64(nil, uint64(version))}}
		require.Equal(t, value == "wins", p.txn(w).Held)
	}
	w.If = []kv.Condition{{Test: kv.IfIntEqual, Operand: []byte("1")}}
	require.EqualValues(t, code.StatusInvalidArgument, p.txn(w).Status, "neither branch, as the value is no number")
	require.Equal(t, "wins", string(p.get("a").Record.Value))
}

func TestDiskErrorIsNotAMissingRecord(t *testing.T) {
	faults := new(faulty.Plan)
	p, _ := connect(t, gatetest.Options{Faults: faults})
	p.present() // after which the shard has nothing to apply
	require.Zero(t, p.get("a").Status)
	defer faults.Add(faulty.Fault{Op: faulty.Get, Err: errors.New("input/output error")})()
	require.EqualValues(t, code.StatusIOError, p.get("a").Status)
}

// Of four partitions "a" lies in 0 and "1" in 2, which share a shard; "abc" lies in 3.
func TestWipeCoversItsShardAndNoOther(t *testing.T) {
	p, _ := connect(t, gatetest.Options{Shards: 2})
	p.Change(func(c *arion.TableConfig) {
		c.PartitionCount, c.Routes = 4, append(c.Routes, &arion.TableRoute{ID: 9, PartitionCount: 4})
	})
	p.AppID = 9
	homes := map[string]int32{"a": 0, "1": 2, "abc": 3}
	for hashKey, partition := range homes {
		p.at(partition).txn(putOf(hashKey, "v"))
	}
	require.EqualValues(t, 0x8000, ask(p, frame.RPCArionWipe, wipeAll(), arion.NewWipeResponse()).EndSlot)
	for hashKey, partition := range homes {
		require.Equal(t, partition == 3, p.at(partition).get(hashKey).Record.Exists, hashKey)
	}
}

func TestCallsKeepToTheGrantedPart(t *testing.T) {
	root, ada := connect(t, gatetest.Options{})
	root.txn(putOf("secret", "v"))
	require.True(t, ada.txn(putOf("apple", "v")).Held)
	peek := kv.Txn{HashKey: []byte("secret"), Then: []kv.Mutation{{Kind: kv.KindGet}}}
	for name, arg := range map[string]frame.Message{
		frame.RPCArionGet: &arion.GetRequest{Key: key.Append(nil, peek.HashKey, nil)}, frame.RPCArionTxn: &arion.TxnRequest{Txn: peek.AppendTo(nil)}, frame.RPCArionWipe: wipeAll(),
	} {
		require.Equal(t, code.ACLDeny, ada.try(name, arg, arion.NewGetResponse()), name)
	}
	require.True(t, root.get("secret").Record.Exists)
}

// The client looks for the leader only at an error in the frame, and not at one in the result.
func TestFollowerSendsEveryCallElsewhere(t *testing.T) {
	p, _ := connect(t, gatetest.Options{Follows: true})
	p.SetLeader("leader")
	put := putOf("a", "v")
	for name, arg := range map[string]frame.Message{
		frame.RPCArionGet: &arion.GetRequest{Key: key.Append(nil, put.HashKey, nil)}, frame.RPCArionTxn: &arion.TxnRequest{Txn: put.AppendTo(nil)},
		frame.RPCArionWipe: wipeAll(), frame.RPCArionChanges: &arion.ChangesRequest{}, frame.RPCArionDuplicate: &arion.DuplicateRequest{},
	} {
		elsewhere := p
		elsewhere.AppID = 77
		require.Equal(t, code.InvalidState, p.try(name, arg, arion.NewGetResponse()), name)
		require.Equal(t, code.ObjectNotFound, elsewhere.try(name, arg, arion.NewGetResponse()), name)
		require.Equal(t, code.InvalidParameters, p.try(name, &base.Int64{V: -1}, arion.NewGetResponse()), name)
	}
}
