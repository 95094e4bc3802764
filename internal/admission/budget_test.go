package admission

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEachGreedyConnectionGetsHalfOfTheRest(t *testing.T) {
	const step, limit = 1 << 20, 256 << 20
	for proven, want := range map[bool][]int64{true: {128, 64, 32, 16}, false: {96, 48, 24, 12}} {
		b, got := NewBudget(limit), make([]int64, 4)
		for i := range got {
			for b.Fits(got[i]*step, step, proven) {
				require.True(t, b.TryAcquire(got[i]*step, step, proven))
				got[i]++
			}
			require.False(t, b.TryAcquire(got[i]*step, step, proven))
		}
		require.Equal(t, want, got)
		require.Equal(t, (want[0]+want[1]+want[2]+want[3])*step, b.Used(), "a refusal takes nothing")
	}
}

func TestLargestMessageThatFits(t *testing.T) {
	const limit = 1 << 20
	for _, tc := range []struct {
		used, others, largest int64
		proven                bool
	}{
		{0, 0, limit, true},
		{0, 0, limit * 3 / 4, false},
		{limit * 3 / 4, 0, limit / 4, true},
		{2 * limit, 0, Modest, false},
		{2 * limit, 100, Modest - 100, true},
	} {
		b := NewBudget(limit)
		b.Add(tc.used)
		require.False(t, b.TryAcquire(tc.others, tc.largest+1, tc.proven), "%+v", tc)
		require.True(t, b.TryAcquire(tc.others, tc.largest, tc.proven), "%+v", tc)
	}
}

// The request grows in steps that are smaller than what the idle connections hold.
func TestRequestThatOutgrowsAnIdleServerIsNotWorthARetry(t *testing.T) {
	const limit, step = 16 << 20, 1 << 10
	for inUse, worthARetry := range map[int64]bool{0: false, 128 << 10: false, limit / 2: true} {
		b := NewBudget(limit)
		b.Add(inUse)
		var held int64
		for b.TryAcquire(held, step, true) {
			held += step
		}
		require.Equal(t, worthARetry, b.FitsWhenIdle(held, step, true), "%d bytes in use", inUse)
	}
}
