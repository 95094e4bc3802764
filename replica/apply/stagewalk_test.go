package apply

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
)

// commitAlone runs operations on the hash key h as a transaction of one step.
func (r *replica) commitAlone(metered bool, ops []byte) kv.Verdict {
	out := r.do(&kv.KeyStep{
		Do: kv.KeyCommit, ID: 1, Alone: true, Metered: metered, Deadline: math.MaxUint32, MaxValue: 100, MaxResults: 1 << 20,
		Parts: []kv.Part{{HashKey: []byte("h"), Ops: ops}}, Places: []uint16{0},
	})
	v, err := kv.DecodeVerdict(out.Results)
	require.NoError(r.t, err)
	return v
}

// Replicas of different releases apply the same entries, so a step that is not metered keeps its outcome.
func TestOnlyAMeteredStepAddsThousandsOfFieldsOneByOne(t *testing.T) {
	adding := func(fields int) (ops []byte) {
		for i := range fields {
			ops = object.AppendOp(ops, object.SetFields, 0, 0, fmt.Append(nil, i), []byte("v"))
		}
		return ops
	}
	require.Equal(t, kv.OK, newReplica(t).commitAlone(false, adding(1400)).Status)
	require.Equal(t, object.TooMuch, newReplica(t).commitAlone(false, adding(1500)).Fault)
	r := newReplica(t)
	require.Equal(t, kv.OK, r.commitAlone(true, adding(20_000)).Status)
	r.requireStored("h", "19999", "v", 0)
}

func TestAMeteredWalkCountsTheRecordsThatItStepsOver(t *testing.T) {
	const fields = 2000
	var fill, ops []byte
	for i := range fields {
		name := fmt.Appendf(nil, "%04d", i)
		fill = object.AppendOp(fill, object.SetFields, 0, 0, name, name)
		ops = object.AppendOp(object.AppendOp(ops, object.TakeFields, object.Remove, 0, name), object.SetFields, 0, 0, append([]byte("new"), name...), name)
	}
	r := newReplica(t)
	require.Equal(t, kv.OK, r.commitAlone(true, fill).Status)
	require.Equal(t, object.TooMuch, r.commitAlone(true, ops).Fault)
}

func TestAStageShowsWhatAnEditShows(t *testing.T) {
	for seed := range uint64(50) {
		h, staged, edited := &history{Rand: rand.New(rand.NewPCG(seed, 0))}, newReplica(t), newReplica(t)
		for round := range 4 {
			var ops []byte
			for range 12 {
				name := []byte{byte('a' + h.IntN(8))}
				set := object.AppendOp(nil, object.SetFields, 0, 0, name, fmt.Append(nil, round))
				ops = append(ops, oneOf(h, set, set, set, set, object.AppendOp(nil, object.TakeFields, object.Remove, 0, name),
					oneOf(h, set, object.AppendOp(nil, object.Delete, 0, 0), object.AppendOp(nil, object.SetString, 0, 0, name)))...)
				ops = object.AppendOp(ops, object.AllFields, 0, 0)
			}
			want := edited.do(&kv.Edit{HashKey: []byte("h"), Ops: ops, MaxValue: 100}).Results
			require.EqualValues(t, want, staged.commitAlone(seed%2 == 0, ops).Results[0].Results, "seed %d", seed)
		}
	}
}
