package key

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

// The last key of a sequence is found by walking its range backwards.
func TestKeysOfASequenceRiseWithinItsRange(t *testing.T) {
	rnd := rand.New(rand.NewPCG(5, 1))
	for _, name := range []string{"", "q", "q-1", "/events/", "/a//", "é/x"} {
		previous, upper := Sequence(name)
		var last []uint64
		for i := range 63 {
			deltas := []uint64{1 << i, rnd.Uint64N(1000), 0}[:1+i/21]
			k, ok := NextInSequence(name, last, deltas)
			require.True(t, ok)
			ordered := AppendOrdered(nil, k)
			require.Less(t, string(previous), string(ordered))
			require.Less(t, string(ordered), string(upper))

			last, ok = SequenceParts(name, k)
			require.True(t, ok)
			require.Len(t, last, len(deltas))
			require.Equal(t, uint64(2)<<i-1, last[0])
			previous = ordered
		}
	}
}

func TestKeysThatOnlyLookLikeThoseOfASequence(t *testing.T) {
	const nineteen = "0000000000000000001"
	for _, k := range []string{"-0" + nineteen, "q_0" + nineteen, "q-+" + nineteen, "q--" + nineteen, "q-" + nineteen, "q-2" + nineteen} {
		_, ok := SequenceParts("q", k)
		require.False(t, ok, k)
	}
}
