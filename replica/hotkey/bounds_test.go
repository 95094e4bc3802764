package hotkey

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// These are the guarantees of the space-saving rule, below the rate at which requests are sampled.
func TestSketchAgainstExactCounts(t *testing.T) {
	const requests = 4 * fullPerSec
	for seed := range uint64(10) {
		var s Sketch
		zipf, exact := rand.NewZipf(rand.New(rand.NewPCG(seed, 0)), 1.1, 1+float64(seed), 500), map[string]float64{}
		var k []byte // reused, as the buffer of a connection is
		for i := range requests {
			k = fmt.Append(k[:0], zipf.Uint64())
			s.Observe(k, int64(1+i/fullPerSec))
			exact[string(k)]++
		}
		top, reported := s.Top(2*slots, 4), map[string]float64{}
		require.True(t, slices.IsSortedFunc(top, func(a, b Key) int { return cmp.Compare(b.Count, a.Count) }))
		for _, x := range top {
			reported[string(x.Key)] = x.Count
			require.Equal(t, x.Count/requests, x.Share)
		}
		for k, n := range exact {
			require.True(t, n-requests/slots <= reported[k] && reported[k] <= n, "key %s: %v of %v", k, reported[k], n)
		}
	}
}

func TestAnyNumberOfRequestsFadesAway(t *testing.T) {
	for requests := 1; requests <= 16; requests++ {
		var s Sketch
		for range requests {
			s.Observe([]byte("k"), 100)
		}
		require.Empty(t, s.Top(1, 100+3600), "%d requests an hour ago", requests)
	}
}

func TestHotNeedsATenthOfTheRequests(t *testing.T) {
	var s Sketch
	for i := range 10 * hotCount {
		s.Observe([]byte{byte(i % 10)}, 1)
	}
	_, hot := s.Hot(1)
	require.True(t, hot)
	s.Observe([]byte("one more"), 1)
	_, hot = s.Hot(1)
	require.False(t, hot)
}

func TestCountsGoOnHalvingAfterTheClockWasSetBack(t *testing.T) {
	var s Sketch
	for range 80 {
		s.Observe([]byte("k"), 1_000_000)
	}
	for _, c := range [][2]int64{{100, 80}, {100 + halfLife - 1, 80}, {100 + halfLife, 40}, {100 + 3*halfLife, 10}} {
		require.EqualValues(t, c[1], s.Top(1, c[0])[0].Count, "second %d", c[0])
	}
}

func TestSampledRequestsCountForThoseLeftOut(t *testing.T) {
	var s Sketch
	for range 20_000 {
		s.Observe([]byte("k"), 1)
	}
	require.InEpsilon(t, 20_000, s.Top(1, 1)[0].Count, 0.01)
}

func TestLongKeysDifferBeyondWhatIsShown(t *testing.T) {
	var s Sketch
	s.Observe(append(make([]byte, maxKey), 'a'), 1)
	s.Observe(append(make([]byte, maxKey), 'b'), 1)
	require.Len(t, s.Top(5, 1), 2)
}

// Keys are a client's bytes, and go to an operator's terminal.
func TestEveryByteIsEscapedReversibly(t *testing.T) {
	for b := range 256 {
		text, quote := Escape([]byte{byte(b)}), byte('"')
		if b == '\'' {
			quote = '\''
		}
		got, _, rest, err := strconv.UnquoteChar(text, quote)
		require.NoError(t, err)
		require.Equal(t, []any{rune(b), ""}, []any{got, rest})
		require.False(t, strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' }))
	}
}

// crowd gives every counter to a key of its own, with eight requests in second 1.
func crowd(s *Sketch) {
	for i := range 8 * slots {
		s.Observe([]byte{byte(i % slots)}, 1)
	}
}

// A key that takes over a counter is not blamed for the requests of its predecessor, neither at
// once nor when the counts have been halved.
func TestInheritedCountIsNeverReported(t *testing.T) {
	var s Sketch
	crowd(&s)
	for range 20 {
		s.Observe([]byte("late"), 1)
	}

	want := Key{Key: []byte("late"), Length: 4, Count: 20, Share: 20.0 / (8*slots + 20)}
	require.Equal(t, []Key{want}, s.Top(1, 1))
	want.Count /= 2
	require.Equal(t, []Key{want}, s.Top(1, 1+halfLife))
}

// Observe is on the path of every request. It may not wait for an operator's query, and it reuses
// the memory of the key that it evicts.
func TestObserveNeitherWaitsNorAllocates(t *testing.T) {
	var s Sketch
	s.mu.Lock()
	s.Observe([]byte("dropped"), 1)
	s.mu.Unlock()
	require.Empty(t, s.Top(1, 1))

	crowd(&s)
	before := s.Top(1, 1)
	k := []byte{slots}
	require.Zero(t, testing.AllocsPerRun(100, func() {
		k[0]++
		s.Observe(k, 1)
	}))
	require.Equal(t, []byte{0}, before[0].Key, "a result does not share that memory")
}

// An operator's new detection must not be diluted by the requests before it.
func TestSharesBeginAnewAfterAReset(t *testing.T) {
	var s Sketch
	crowd(&s)
	s.Reset()
	s.Observe([]byte{0}, 1)
	require.Equal(t, []Key{{Key: []byte{0}, Length: 1, Count: 1, Share: 1}}, s.Top(slots, 1))
}
