package kv

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/key"
)

// After a change of leaders a step may come twice, late, or for an index that was made anew.
func TestStepsOfAnIndex(t *testing.T) {
	def := bins.Index{Set: "users", Bin: "age", Type: bins.ParticleInteger}
	var state *Indexes
	for i, tc := range []struct {
		do       IndexStep
		from, to string
		taken    bool
	}{
		{IndexBuild, "", "m", false}, {IndexDrop, "", "", false},
		{IndexAdd, "", "", true}, {IndexAdd, "", "", false},
		{IndexBuild, "", "m", true}, {IndexBuild, "", "m", false}, {IndexBuild, "n", "", false}, {IndexBuild, "m", "c", false},
		{IndexDrop, "", "", true}, {IndexAdd, "", "", true}, {IndexBuild, "m", "", false},
		{IndexBuild, "", "", true}, {IndexBuild, "", "m", false},
	} {
		step, err := new(Decoder).Decode((&Index{Slots: key.AllSlots, Do: tc.do, Def: def, From: []byte(tc.from), To: []byte(tc.to)}).AppendTo(nil))
		require.NoError(t, err)
		before := state.AppendTo(nil)
		next, taken := state.After(step.(*Index))
		require.Equal(t, tc.taken, taken, "step %d", i)
		require.Equal(t, before, state.AppendTo(nil), "readers hold the former state")
		state, err = DecodeIndexes(next.AppendTo(nil))
		require.NoError(t, err)
	}
	require.True(t, state.Find(def.ID()).Ready)
	stored := state.AppendTo(nil)
	for n := 1; n < len(stored); n++ {
		_, err := DecodeIndexes(stored[:n])
		require.ErrorIs(t, err, ErrMalformed)
	}
}

func TestBuildStepMustAdvance(t *testing.T) {
	state := &Indexes{All: []IndexState{{Index: indexOfB, Next: []byte("m")}}}
	_, taken := state.After(&Index{Do: IndexBuild, Def: indexOfB, From: []byte("m"), To: []byte("m")})
	require.False(t, taken)
}

// Writes skip all work for indexes while these are nil.
func TestShardWithoutIndexesHasNil(t *testing.T) {
	state, _ := (&Indexes{All: []IndexState{{Index: indexOfB}}}).After(&Index{Do: IndexDrop, Def: indexOfB})
	require.Nil(t, state)
	state, err := DecodeIndexes(state.AppendTo(nil))
	require.NoError(t, err)
	require.Nil(t, state)
}

func TestStoredIndexIsValidatedAgain(t *testing.T) {
	_, err := DecodeIndexes((&Indexes{All: []IndexState{{Index: bins.Index{Bin: "b", Type: 99}}}}).AppendTo(nil))
	require.ErrorIs(t, err, ErrMalformed)
}

// Several indexes are built at the same time, each at its own pace. Their progress must outlive
// both the log entry and the buffer from which it was read.
func TestIndexesProgressIndependently(t *testing.T) {
	on := func(bin string) bins.Index { return bins.Index{Bin: bin, Type: bins.ParticleInteger} }
	entry := []byte("m")
	var state *Indexes
	for _, step := range []Index{
		{Do: IndexAdd, Def: on("dropped")},
		{Do: IndexAdd, Def: on("halfway")},
		{Do: IndexAdd, Def: on("ready")},
		{Do: IndexBuild, Def: on("halfway"), To: entry},
		{Do: IndexBuild, Def: on("ready")},
		{Do: IndexDrop, Def: on("dropped")},
	} {
		var taken bool
		state, taken = state.After(&step)
		require.True(t, taken, "%+v", step)
	}
	clear(entry)

	stored := state.AppendTo(nil)
	state, err := DecodeIndexes(stored)
	require.NoError(t, err)
	clear(stored)

	require.Equal(t, []IndexState{
		{Index: on("halfway"), Next: []byte("m")},
		{Index: on("ready"), Next: []byte{}, Ready: true},
	}, state.All)
}
