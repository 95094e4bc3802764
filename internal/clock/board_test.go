package clock

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
)

func TestWhichClocksVote(t *testing.T) {
	now := time.Unix(1000, 0)
	b := newBoard(func() time.Time { return now })
	// vote returns the number of clocks and their median. Wall clocks are 1000 ahead of what is held.
	vote := func(id, scale, held int64) [2]int64 {
		a := b.Answer(id, &arion.ClockReading{Scale: scale, HeldUs: held, WallUs: held + 1000}, now)
		return [2]int64{int64(a.Clocks), a.TimeUs}
	}
	vote(1, b.scale, 99)
	require.Equal(t, [2]int64{1, 30}, vote(1, b.scale, 30), "a node has one vote")
	require.Equal(t, [2]int64{1, 30}, vote(2, b.scale+1, 10), "measured against a former leader")
	require.Equal(t, [2]int64{2, 10}, vote(2, b.scale, 10), "of two the earlier counts")
	now = now.Add(silence)
	require.Equal(t, [2]int64{3, 30}, vote(3, b.scale, 50))
	now = now.Add(1)
	require.Equal(t, [2]int64{1, 50}, vote(3, b.scale, 50), "the silent have no vote")
	require.Equal(t, map[int64]time.Duration{3: time.Millisecond}, b.Ahead())

	b.Follow()
	now = now.Add(followFor - 1)
	require.Equal(t, [2]int64{1, 1050}, vote(3, b.scale, 50))
	now = now.Add(1)
	require.Equal(t, [2]int64{1, 50}, vote(3, b.scale, 50), "a later leap is not followed")
}
