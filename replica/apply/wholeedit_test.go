package apply

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/test/seed"
)

func wholeEditOf(ops ...[]byte) *kv.Edit {
	return &kv.Edit{HashKey: []byte("h"), Ops: slices.Concat(ops...), MaxValue: mb, Lazy: true, Whole: true}
}

func (r *replica) wholly(w kv.Write) kv.Outcome {
	return r.run(entry(command.Header{Level: release.WholeEdits.Level(), StampMS: stampAt(now)}, w))[0]
}

func (r *replica) requireRefusedWhole(w *kv.Edit) {
	r.t.Helper()
	before := r.dump()
	out := r.wholly(w)
	require.Equal(r.t, kv.Invalid, out.Status)
	require.Equal(r.t, []byte{byte(object.TooMuch)}, out.Results)
	isState := func(row string) bool { return strings.HasPrefix(row, string(stateKey)) }
	require.True(r.t, slices.Equal(slices.DeleteFunc(before, isState), slices.DeleteFunc(r.dump(), isState)))
}

func TestAWholeEditAboveTheLimitChangesNothing(t *testing.T) {
	const size = 500_000
	r := newReplica(t)
	r.do(sized("h", "", size))
	appendOne := object.AppendOp(nil, object.Overwrite, 0, -1, []byte("x"))
	r.requireRefusedWhole(wholeEditOf(bytes.Repeat(appendOne, 200)))
	r.requireRefusedWhole(wholeEditOf(appendOne, bytes.Repeat(bareOp(object.GetString), 40)))

	notInteger := object.AppendOp(nil, object.AddInteger, 0, 1, nil)
	require.Equal(t, kv.OK, r.wholly(wholeEditOf(appendOne, notInteger, appendOne)).Status)
	_, value, _ := r.stored("h", "")
	require.Len(t, value, size+2, "an operation's own failure undoes nothing")
}

func TestAWholeEditIsChargedForTheFieldsThatItSkips(t *testing.T) {
	const fields = 2000
	r := newReplica(t)
	r.fill("h", fields)
	allButFirst, count := deleting(fieldNames(1, fields-1)), bareOp(object.CountFields)
	r.requireRefusedWhole(wholeEditOf(allButFirst, bytes.Repeat(count, maxWholeVisits/fields+1)))
	require.Equal(t, kv.OK, r.wholly(wholeEditOf(allButFirst, bytes.Repeat(count, 10))).Status)
}

func TestAWholeEditAddsManyFieldsAfterALargeOne(t *testing.T) {
	r := newReplica(t)
	large := object.AppendOp(nil, object.SetFields, 0, 0, []byte{0}, make([]byte, 100<<10))
	require.Equal(t, kv.OK, r.wholly(wholeEditOf(large, settingEach(fieldNames(0, 1000)))).Status)
	require.Equal(t, kv.OK, r.wholly(wholeEditOf(settingEach(fieldNames(1000, 1000)))).Status)
	results := object.Results(r.wholly(wholeEditOf(bareOp(object.CountFields))).Results)
	require.EqualValues(t, 2001, results.Next().Int)
}

// The tiny limits make deletes and expiries of the hash lazy.
func TestWholeEditsGiveTheResultsOfPlainOnes(t *testing.T) {
	rnd := seed.Rand(t)
	ops := &lazyTwins{rnd: rnd, ms: stampAt(now)}
	all := wholeEditOf(bareOp(object.GetString), bareOp(object.AllFields), bareOp(object.ExpiryOf),
		object.AppendOp(nil, object.FieldExpiries, 0, 0, times(twinFields, func(int) []byte { return ops.name() })...))
	plain, whole := newReplica(t), newReplica(t)
	plain.limits, whole.limits = tinyLimits, tinyLimits
	for range 400 {
		var list []byte
		for range 1 + rnd.IntN(6) {
			list = ops.op(list)
		}
		ops.ms += uint64(rnd.IntN(700))
		h := command.Header{Level: release.WholeEdits.Level(), StampMS: ops.ms}
		for _, w := range []kv.Edit{*wholeEditOf(list), *all} {
			got := whole.run(entry(h, &w))[0]
			w.Whole = false
			require.Equal(t, plain.run(entry(h, &w))[0].Results, got.Results)
		}
	}
}
