//go:build cgo

package apply_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/record"
)

// This file builds the writes that are timed.

const stampMS = (record.EpochUnix + 1000) * 1000

func storedKey(hashKey string) []byte { return key.AppendStored(nil, []byte(hashKey), nil) }

func entry(h command.Header, writes ...kv.Write) []byte {
	h.Kind = command.KindWrites
	b := command.AppendHeader(nil, h)
	for _, w := range writes {
		b = command.AppendWrite(b, w, nil)
	}
	return b
}

func keyStepOf(do kv.KeyAction, parts ...kv.Part) *kv.KeyStep {
	return &kv.KeyStep{
		Do: do, ID: 1, Alone: do == kv.KeyCommit, Metered: true, Deadline: math.MaxUint32, MaxValue: 100,
		MaxResults: kv.MaxTransactionResults, Parts: parts, Places: make([]uint16, len(parts)),
	}
}

func commitOf(parts ...kv.Part) []kv.Write { return []kv.Write{keyStepOf(kv.KeyCommit, parts...)} }

func lockAndRoll(p kv.Part) []kv.Write {
	return []kv.Write{keyStepOf(kv.KeyLock, p), keyStepOf(kv.KeyRollForward, kv.Part{HashKey: p.HashKey})}
}

func editOf(hashKey string, ops []byte) []kv.Write {
	return []kv.Write{&kv.Edit{HashKey: []byte(hashKey), Ops: ops, MaxValue: 100, Lazy: true}}
}

func partOf(hashKey string, ops []byte) kv.Part { return kv.Part{HashKey: []byte(hashKey), Ops: ops} }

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

// refilling deletes the first n fields, and adds as many behind them. Each of those looks for the first live one.
func refilling(n int) []byte {
	return append(deleting(fieldNames(0, n)), settingEach(fieldNames(n, n))...)
}

// copying is what Redis's RENAME and COPY do to their destination.
func copying(fields int) []byte {
	all, persist := fieldNames(0, fields), object.AppendOp(nil, object.Expire, object.Persist, 0)
	return slices.Concat(bareOp(object.Delete), settingAll(all[:1]), persist, settingAll(all[1:]), persist)
}

func settingAndCounting() []byte {
	return append(settingAll(fieldNames(0, 1)), bareOp(object.CountFields)...)
}

// arrayIndexes returns the steps that make so many indexes on the array of withIDs.
func arrayIndexes(t testing.TB, n int) (steps []kv.Write) {
	for i := range n {
		paths, err := expr.ParsePaths("ids[*]", fmt.Sprint("f", i))
		require.NoError(t, err)
		x, err := fieldindex.New(paths, nil)
		require.NoError(t, err)
		for _, do := range []kv.IndexStep{kv.IndexAdd, kv.IndexBuild} {
			steps = append(steps, &kv.Index{Slots: key.AllSlots, Do: do, Fields: x})
		}
	}
	return steps
}

// documents returns the puts of n documents, each with an array of so many ids.
func documents(n, ids int) (puts []kv.Mutation) {
	value := []byte(`{"ids":[0`)
	for id := 1; id < ids; id++ {
		value = fmt.Append(value, ",", id)
	}
	value = append(value, "]}"...)
	for i := range n {
		puts = append(puts, kv.Mutation{Kind: kv.KindPut, SortKey: fmt.Appendf(nil, "%04d", i), Value: value})
	}
	return puts
}
