package redis

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/object"
	evaluator "github.com/arionkv/arion/replica/eval"
	"github.com/arionkv/arion/test/seed"
)

func TestADelayedCommitStoresWhatTheViewShows(t *testing.T) {
	const startMS, spanMS = 1_800_000_000_000, 40
	random, one := seed.Rand(t), []byte("1")
	names := [][]byte{[]byte("a"), []byte("b"), []byte("c")}
	operation := func() []byte {
		at, name := startMS+random.Int64N(spanMS), names[random.IntN(len(names))]
		condition := []object.Flags{0, object.IfAbsent, object.IfLater, object.IfEarlier}[random.IntN(4)]
		all := [][]byte{
			object.AppendOp(nil, object.SetString, unixMillis.flags, at, one),
			object.AppendOp(nil, object.TakeString, unixMillis.flags, at),
			object.AppendOp(nil, object.AddInteger, 0, 1, nil),
			object.AppendOp(nil, object.Delete, 0, 0),
			object.AppendOp(nil, object.Expire, unixMillis.flags|condition, at),
			object.AppendOp(nil, object.Expire, object.Persist, 0),
			object.AppendOp(nil, object.SetFields, 0, 0, name, one),
			object.AppendOp(nil, object.SetFields, unixMillis.flags, at, name, one, names[0], one),
			object.AppendOp(nil, object.AddInteger, object.OfField, 1, name),
			object.AppendOp(nil, object.TakeFields, unixMillis.flags, at, name),
			object.AppendOp(nil, object.ExpireFields, unixMillis.flags|condition, at, name, names[1]),
			object.AppendOp(nil, object.ExpireFields, object.Persist, 0, name),
		}
		return all[random.IntN(len(all))]
	}
	everything := slices.Concat(headOps, object.AppendOp(nil, object.AllFields, 0, 0),
		object.AppendOp(nil, object.FieldExpiries, object.Absolute, 0, names...))
	run := func(records object.Source, ops []byte, env object.Env) []byte {
		results, _, err := object.Run(nil, records, ops, env)
		require.NoError(t, err)
		return results
	}
	for range 5000 {
		env := object.Env{NowMS: startMS, KeyLen: 1, MaxValue: 100}
		v := &view{fingerprint: object.EmptyFingerprint, env: env, work: new(int)}
		v.records = evaluator.NewBuffer(viewBase{new(object.Copy)}, startMS)
		for range 1 + random.IntN(6) {
			_, err := v.run(operation())
			require.NoError(t, err)
		}
		env.NowMS += random.Uint64N(spanMS)
		stored := evaluator.NewBuffer(viewBase{new(object.Copy)}, env.NowMS)
		run(stored, v.commitOps(), env)
		env.NowMS++ // setting an expiry to the current millisecond deletes the record
		require.Equal(t, run(v.records, everything, env), run(stored, everything, env), "%q", v.ops)
	}
}
