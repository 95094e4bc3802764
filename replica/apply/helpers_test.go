package apply

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/replica/record"
)

// now is the second at which tests start; it is also the first stamp.
const now = 1000

func stampAt(sec uint32) uint64 { return (uint64(sec) + record.EpochUnix) * 1000 }

func enc(hashKey, sortKey string) []byte {
	return key.AppendStored(nil, []byte(hashKey), []byte(sortKey))
}

func put(hashKey, sortKey, value string, expire uint32) kv.Write {
	return &kv.Put{Key: enc(hashKey, sortKey), Value: []byte(value), Expire: expire}
}

func remove(hashKey, sortKey string) kv.Write { return &kv.Remove{Key: enc(hashKey, sortKey)} }

// incr adds to a record, which keeps its expiry if expire is 0 and loses it if that is
// less.
func incr(hashKey, sortKey string, by int64, expire int32) kv.Write {
	return &kv.Add{Key: enc(hashKey, sortKey), Delta: by, Expire: uint32(max(expire, 0)), KeepExpire: expire == 0}
}

func set(sortKey, value string, expire uint32) kv.Mutation {
	return kv.Mutation{Kind: kv.KindPut, SortKey: []byte(sortKey), Value: []byte(value), Expire: expire}
}

func drop(sortKey string) kv.Mutation {
	return kv.Mutation{Kind: kv.KindRemove, SortKey: []byte(sortKey)}
}

func mutate(hashKey string, list ...kv.Mutation) kv.Write {
	return mutateIf(hashKey, kv.Condition{}, list...)
}

func mutateIf(hashKey string, c kv.Condition, list ...kv.Mutation) kv.Write {
	return &kv.Mutate{HashKey: []byte(hashKey), If: c, Mutations: list}
}

func when(t kv.Test, sortKey, operand string, show bool) kv.Condition {
	return kv.Condition{Test: t, SortKey: []byte(sortKey), Operand: []byte(operand), Show: show}
}

// replica is a shard without raft.
type replica struct {
	t testing.TB
	*Applier
	engine engine.Engine
}

func newReplica(t testing.TB) *replica {
	e, err := mem.Opener{}.Open(t.TempDir()+"/p", engine.Options{})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, e.Close()) })
	return &replica{t: t, Applier: New(Identity{TableID: 2, Shard: 3}, State{Slots: key.AllSlots}), engine: e}
}

func entry(h command.Header, writes ...kv.Write) []byte {
	h.Kind = command.KindWrites
	b := command.AppendHeader(nil, h)
	for _, w := range writes {
		b = command.AppendWrite(b, w, nil)
	}
	return b
}

// other is an entry of another kind.
func other(k command.Kind, sec uint32, body []byte) []byte {
	return append(command.AppendHeader(nil, command.Header{Kind: k, StampMS: stampAt(sec)}), body...)
}

// run applies entries as one run, from the next index on.
func (r *replica) run(entries ...[]byte) (outcomes []kv.Outcome) {
	var b engine.Batch
	for _, raw := range entries {
		e, err := command.Decode(raw)
		require.NoError(r.t, err)
		outcomes, err = r.Apply(r.engine, e, r.State().AppliedIndex+1, &b, outcomes)
		require.NoError(r.t, err)
	}
	r.AppendState(&b)
	require.NoError(r.t, r.engine.Apply(&b))
	return outcomes
}

// at carries out writes in one entry stamped sec.
func (r *replica) at(sec uint32, writes ...kv.Write) []kv.Outcome {
	return r.run(entry(command.Header{StampMS: stampAt(sec)}, writes...))
}

// do carries out one write at second now.
func (r *replica) do(w kv.Write) kv.Outcome { return r.at(now, w)[0] }

// stored returns what is stored of a key, expired or not.
func (r *replica) stored(hashKey, sortKey string) (h record.Header, value string, ok bool) {
	b, ok, err := r.engine.Get(enc(hashKey, sortKey), nil)
	require.NoError(r.t, err)
	if !ok {
		return h, "", false
	}
	h, v, err := record.Decode(b)
	require.NoError(r.t, err)
	return h, string(v), true
}

func (r *replica) requireStored(hashKey, sortKey, value string, expire uint32) {
	r.t.Helper()
	h, got, ok := r.stored(hashKey, sortKey)
	require.True(r.t, ok, "%s/%s is absent", hashKey, sortKey)
	require.Equal(r.t, value, got)
	require.Equal(r.t, expire, h.Expire)
}

func (r *replica) requireAbsent(hashKey, sortKey string) {
	r.t.Helper()
	_, v, ok := r.stored(hashKey, sortKey)
	require.False(r.t, ok, "%s/%s holds %q", hashKey, sortKey, v)
}

// dump is the whole content of the engine.
func (r *replica) dump() (rows []string) {
	it, err := r.engine.NewIter(engine.IterOptions{})
	require.NoError(r.t, err)
	defer it.Close()
	var p engine.Page
	for {
		require.NoError(r.t, it.Next(1000, 1<<20, &p))
		if p.Len() == 0 {
			return rows
		}
		for i := range p.Len() {
			rows = append(rows, string(p.Key(i))+" = "+string(p.Value(i)))
		}
	}
}
