package apply

import (
	"crypto/sha256"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/test/skip"
)

// Large writes take shortcuts that small ones do not. The digest is that of a release which had none, and must never
// change: replicas of different releases apply the same entries.
func TestLargeWritesKeepTheirResults(t *testing.T) {
	skip.IfShort(t)
	digest := sha256.New()
	for seed := range uint64(12) {
		h, r := &history{Rand: rand.New(rand.NewPCG(seed, 0)), ms: stampAt(now)}, newReplica(t)
		r.limits = Limits{Records: 300 + 3000*int(seed%2), Expiries: 100}
		for range 12 {
			var batch engine.Batch
			for range 3 {
				h.ms += h.Uint64N(400)
				e, err := command.Decode(entry(command.Header{StampMS: h.ms, Follow: seed%4 == 1}, h.largeWrites()...))
				require.NoError(t, err)
				outcomes, err := r.Apply(r.engine, e, r.State().AppliedIndex+1, &batch, nil)
				require.NoError(t, err)
				for _, out := range outcomes {
					digest.Write(append(fmt.Append(nil, int(out.Status), out.Version, out.Waits, out.Postponed), out.Results...))
				}
			}
			digest.Write(batch.Repr())
			r.AppendState(&batch)
			require.NoError(t, r.engine.Apply(&batch))
		}
	}
	require.Equal(t, "aec5d739db92c56013ee1aed", fmt.Sprintf("%.12x", digest.Sum(nil)))
}

func (h *history) largeWrites() []kv.Write {
	hashKey := oneOf(h, "a", "a", "b")
	var ops []byte
	for range 1 + h.IntN(8) {
		names := oneOf(h, fieldNames, shuffledNames)(oneOf(h, 0, h.IntN(600)), 1+h.IntN(oneOf(h, 3, 600)))
		expiry := h.Int64N(3000)
		ops = append(ops, oneOf(h, settingAll(names), settingAll(names), settingEach(names), deleting(names), deleting(names),
			bareOp(object.AllFields), bareOp(object.Fingerprint), object.AppendOp(nil, object.ScanFields, 0, 5, names[0]),
			object.AppendOp(nil, object.GetFields, 0, 0, names...), object.AppendOp(nil, object.ExpireFields, object.Timed, expiry, names...),
			oneOf(h, bareOp(object.Delete), object.AppendOp(nil, object.Expire, object.Timed, expiry), object.AppendOp(nil, object.Expire, object.Persist, 0)))...)
	}
	records := mutating(hashKey, oneOf(h, kv.KindPut, kv.KindAdd, kv.KindGet, kv.KindRemove), 1+h.IntN(600))
	bounds := fieldNames(h.IntN(100), 200)
	records.Do[h.IntN(len(records.Do))] = kv.Mutation{Kind: kv.KindRemoveRange, SortKey: bounds[0], Value: oneOf(h, bounds...)}
	part := oneOf(h, partOf(hashKey, ops), partOf(hashKey, ops), records)
	return oneOf(h, editOf(hashKey, ops), commitOf(part, partOf("c", ops)), lockAndRoll(part))
}

// fieldNames returns n names in ascending order.
func fieldNames(from, n int) (names [][]byte) {
	for i := range n {
		names = append(names, fmt.Appendf(nil, "f%06d", from+i))
	}
	return names
}

func shuffledNames(from, n int) [][]byte {
	names := fieldNames(from, n)
	rand.New(rand.NewPCG(1, 1)).Shuffle(n, func(i, j int) { names[i], names[j] = names[j], names[i] })
	return names
}

func (r *replica) fill(hashKey string, fields int) {
	for names := range slices.Chunk(fieldNames(0, fields), 1000) {
		var puts []kv.Mutation
		for _, name := range names {
			puts = append(puts, kv.Mutation{Kind: kv.KindPut, SortKey: name, Value: name[1:2]})
		}
		r.do(mutate(hashKey, puts...))
	}
}

func bareOp(code object.Code) []byte { return object.AppendOp(nil, code, 0, 0) }

func settingAll(names [][]byte) []byte {
	var args [][]byte
	for i, name := range names {
		args = append(args, name, fmt.Append(nil, i%100))
	}
	return object.AppendOp(nil, object.SetFields, 0, 0, args...)
}

func settingEach(names [][]byte) (ops []byte) {
	for one := range slices.Chunk(names, 1) {
		ops = append(ops, settingAll(one)...)
	}
	return ops
}

func deleting(names [][]byte) []byte {
	return object.AppendOp(nil, object.TakeFields, object.Remove|object.Lengths, 0, names...)
}

func mutating(hashKey string, kind kv.Kind, n int) kv.Part {
	p := kv.Part{HashKey: []byte(hashKey)}
	for _, name := range shuffledNames(0, n) {
		m := kv.Mutation{Kind: kind, SortKey: name, Delta: 1}
		if kind == kv.KindPut {
			m.Value = []byte("1")
		}
		p.Do = append(p.Do, m)
	}
	return p
}

func partOf(hashKey string, ops []byte) kv.Part { return kv.Part{HashKey: []byte(hashKey), Ops: ops} }

func editOf(hashKey string, ops []byte) []kv.Write {
	return []kv.Write{&kv.Edit{HashKey: []byte(hashKey), Ops: ops, MaxValue: 100, Lazy: true}}
}

func keyStepOf(do kv.KeyAction, parts ...kv.Part) *kv.KeyStep {
	return &kv.KeyStep{
		Do: do, ID: 1, Alone: do == kv.KeyCommit, Metered: true, Deadline: math.MaxUint32, MaxValue: 100, MaxResults: kv.MaxTransactionResults,
		Parts: parts, Places: make([]uint16, len(parts)),
	}
}

func commitOf(parts ...kv.Part) []kv.Write { return []kv.Write{keyStepOf(kv.KeyCommit, parts...)} }

func lockAndRoll(p kv.Part) []kv.Write {
	return []kv.Write{keyStepOf(kv.KeyLock, p), keyStepOf(kv.KeyRollForward, kv.Part{HashKey: p.HashKey})}
}
