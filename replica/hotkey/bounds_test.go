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
