package hotkey

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHotKeyAmongMany(t *testing.T) {
	for _, perSec := range []int{200, 20000} {
		t.Run(fmt.Sprint(perSec), func(t *testing.T) {
			r := rand.New(rand.NewPCG(1, 2))
			var s Sketch
			for second := int64(1000); second < 1005; second++ {
				for range perSec {
					if r.IntN(10) < 3 {
						s.Observe([]byte("hot"), second)
					} else {
						s.Observe(fmt.Appendf(nil, "cold%d", r.IntN(100000)), second)
					}
				}
			}
			got, ok := s.Hot(1005)
			require.True(t, ok)
			require.Equal(t, "hot", string(got.Key))
			require.InDelta(t, 0.3, got.Share, 0.05)
		})
	}
}

func TestNothingIsHot(t *testing.T) {
	var s Sketch
	_, ok := s.Hot(1)
	require.False(t, ok, "nothing seen")
	for i := range 20000 {
		s.Observe(fmt.Appendf(nil, "k%d", i%1000), 1)
	}
	_, ok = s.Hot(1)
	require.False(t, ok, "all alike")
	var few Sketch
	for range hotCount - 1 {
		few.Observe([]byte("x"), 1)
	}
	_, ok = few.Hot(1)
	require.False(t, ok, "too few requests")
	few.Observe([]byte("x"), 1)
	_, ok = few.Hot(1)
	require.True(t, ok)
}

func TestOldHeatFades(t *testing.T) {
	var s Sketch
	for range 400 {
		s.Observe([]byte("old"), 100)
	}
	for range 300 {
		s.Observe([]byte("new"), 100+halfLife)
	}
	top := s.Top(2, 100+halfLife)
	require.Equal(t, "new", string(top[0].Key))
	require.InDelta(t, 200, top[1].Count, 1)
	require.Empty(t, s.Top(5, 100+100*halfLife))
	require.Empty(t, s.Top(5, 1<<40), "a day later, without a loop over the seconds")
}

func TestLongKeysAreCut(t *testing.T) {
	var s Sketch
	key := make([]byte, 60000)
	s.Observe(key, 1)
	top := s.Top(1, 1)
	require.Len(t, top[0].Key, maxKey)
	require.Equal(t, 60000, top[0].Length)
}

func TestConcurrent(t *testing.T) {
	var s Sketch
	var wg sync.WaitGroup
	for g := range 4 {
		wg.Add(1)
		go func() {
			defer wg.Done()
			for i := range 5000 {
				s.Observe([]byte("k"), int64(i/1000))
				if g == 0 && i%100 == 0 {
					s.Top(3, int64(i/1000))
				}
			}
		}()
	}
	wg.Wait()
	_, ok := s.Hot(5)
	require.True(t, ok)
	s.Reset()
	require.Empty(t, s.Top(1, 5))
}

func TestEscape(t *testing.T) {
	require.Equal(t, `a\xFF\x00\\b\"\'`, Escape([]byte("a\xff\x00\\b\"'")))
}

// The cost of a request: 12 ns when sampled, 150 ns when all keys are looked at
// and none stays.
func BenchmarkObserve(b *testing.B) {
	keys := make([][]byte, 4096)
	for i := range keys {
		keys[i] = fmt.Appendf(nil, "user%08d", i)
	}
	for _, c := range []struct {
		name string
		next func(i int) int64
	}{
		{"busy", func(int) int64 { return 1 }},
		{"quiet", func(i int) int64 { return int64(i / 100) }},
	} {
		b.Run(c.name, func(b *testing.B) {
			var s Sketch
			b.ReportAllocs()
			i := 0
			for b.Loop() {
				s.Observe(keys[i%len(keys)], c.next(i))
				i++
			}
		})
	}
}

// Sampling must not fall into step with a client that goes round a list of keys.
func TestKeysInTurnHaveEqualShares(t *testing.T) {
	for _, keys := range []int{2, 10, sampleEvery, 2 * sampleEvery} {
		var s Sketch
		for i := range 20_000 {
			s.Observe([]byte{byte(i % keys)}, 1)
		}
		require.InDelta(t, 1/float64(keys), s.Top(1, 1)[0].Share, 0.02, "%d keys", keys)
	}
}
