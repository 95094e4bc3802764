package apply

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// withRecords makes a replica of an ordered table whose keys are the numbers below n, in five digits.
func withRecords(t *testing.T, n int) *replica {
	r := newReplica(t)
	var b engine.Batch
	for i := range n {
		k := key.AppendOrdered(key.AppendRow(nil, 0, key.RowRecord), fmt.Sprintf("%05d", i))
		b.PutHeader(k, record.Header{}, (&kv.Stamps{Session: kv.NoSession}).AppendTo(nil))
	}
	require.NoError(t, r.engine.Apply(&b))
	return r
}

func TestRemovalsOfARequestShareOneLimit(t *testing.T) {
	r := withRecords(t, kv.MaxRemoved-1)
	a, b := plainStep(kv.ActPut, "a"), plainStep(kv.ActPut, "b")
	a.Session, b.Session = 7, 7
	r.do(steps(kv.Step{Act: kv.ActOpenSession, Session: 7}, a, b))

	end := kv.Step{Act: kv.ActCloseSession, Session: 7}
	out := r.do(steps(rangeStep("0", "05"), rangeStep("05", "9"), end, plainStep(kv.ActPut, "later"))).Steps
	require.Len(t, out, 3)
	require.Equal(t, []string{"b"}, slices.Collect(maps.Keys(r.oxiaRecords(0))))

	rest, more := end.Rest(&out[2])
	require.True(t, more)
	r.do(steps(rest))
	require.Empty(t, r.oxiaRecords(0))
}

// A request within the limit is atomic, whichever others share its update.
func TestUpdateThatRemovesMuchEndsBetweenRequests(t *testing.T) {
	r, boundary := withRecords(t, kv.MaxRemoved+2), kv.Step{Act: kv.ActBoundary}
	all := []kv.Step{rangeStep("0", "09999"), boundary, rangeStep("09999", "10001"), boundary, rangeStep("10001", "9")}
	out := r.do(steps(all...)).Steps
	require.Len(t, out, 4)
	require.Len(t, r.oxiaRecords(0), 1)
	require.Equal(t, 2, count(r.rows(), key.RowChange))

	rest, more := boundary.Rest(&out[3])
	require.True(t, more)
	require.Len(t, r.do(steps(rest, all[4])).Steps, 2)
	require.Empty(t, r.oxiaRecords(0))
}

func TestRemovalsCountAsMemoryOfTheirEntry(t *testing.T) {
	r, long := newReplica(t), plainStep(kv.ActPut, "a"+megabyte[:maxMade/64])
	for i := range 64 { // each index entry repeats the key
		long.Indexes = append(long.Indexes, kv.IndexKey{Index: []byte{byte(i)}, Key: key.AppendOrdered(nil, "")})
	}
	r.do(steps(long))
	outs := r.at(now, steps(rangeStep("a", "b")), steps(rangeStep("b", "c")), steps(kv.Step{Act: kv.ActCloseSession}), steps(plainStep(kv.ActPut, "c")))
	for i, postponed := range []bool{false, true, true, false} {
		require.Equal(t, postponed, outs[i].Postponed, "update %d", i)
	}
}

// A request that removes exactly as much as it may is complete, and its update ends behind it. If
// the answer is lost, the retry must learn of that end too, or the later requests would be dropped.
func TestRetryLearnsWhereItsUpdateEnded(t *testing.T) {
	r := withRecords(t, kv.MaxRemoved)
	update := &kv.Update{
		Once:  kv.Once{ID: [2]uint64{1, 2}, UntilMS: stampAt(now + 5)},
		Steps: []kv.Step{rangeStep("0", "9"), plainStep(kv.ActPut, "5"), {Act: kv.ActBoundary}, plainStep(kv.ActPut, "later")},
	}
	for _, attempt := range []string{"first", "retry"} {
		out := r.do(update).Steps
		require.Len(t, out, 3, attempt)
		_, more := update.Steps[2].Rest(&out[2])
		require.True(t, more, attempt)
		require.Equal(t, []string{"5"}, slices.Collect(maps.Keys(r.oxiaRecords(0))), attempt)
		r.restart()
	}
}

// Whether a removal is postponed is an outcome, so it must not depend on where a replica's runs
// end. It must not use up the idempotency token either, since the leader proposes it again as it is.
func TestPostponedRemovalLeavesNoTrace(t *testing.T) {
	long := plainStep(kv.ActPut, "a"+megabyte[:maxMade/64])
	for i := range 64 {
		long.Indexes = append(long.Indexes, kv.IndexKey{Index: []byte{byte(i)}, Key: key.AppendOrdered(nil, "")})
	}
	removal := &kv.Update{
		Once:  kv.Once{ID: [2]uint64{1, 2}, UntilMS: stampAt(now + 5)},
		Steps: []kv.Step{plainStep(kv.ActPut, "z"), rangeStep("b", "c")},
	}
	h := command.Header{StampMS: stampAt(now)}
	log := [][]byte{
		entry(h, steps(long, plainStep(kv.ActPut, "b"))),
		entry(h, steps(rangeStep("a", "b")), removal),
		entry(h, removal),
	}
	singly, together := newReplica(t), newReplica(t)

	outs := together.run(log...)
	require.True(t, outs[2].Postponed)
	require.EqualValues(t, 2, outs[3].Steps[0].Stamps.Version, "the postponed put has drawn no version")
	require.Equal(t, []string{"z"}, slices.Collect(maps.Keys(together.oxiaRecords(0))))

	require.Equal(t, outs, slices.Concat(singly.run(log[0]), singly.run(log[1]), singly.run(log[2])))
	require.Equal(t, together.dump(), singly.dump())
}
