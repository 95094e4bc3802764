package metrics

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var bounds = []float64{0.01, 0.1, 1, math.Inf(1)}

// observed is a server's histogram h of these durations.
func observed(seconds ...float64) Set {
	s := Set{Samples: map[string][]Sample{}}
	for _, bound := range bounds {
		within := slices.DeleteFunc(slices.Clone(seconds), func(x float64) bool { return x > bound })
		s.Samples["h_bucket"] = append(s.Samples["h_bucket"], Sample{Labels: map[string]string{"le": fmt.Sprint(bound)}, Value: float64(len(within))})
	}
	return s
}

func TestHistogramAgainstItsObservations(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for range 100 {
		all := make([]float64, 11+random.IntN(100))
		for i := range all {
			all[i] = math.Pow(10, 3.2*random.Float64()-3)
		}
		before, after, since := observed(all[:10]...), observed(all...), slices.Sorted(slices.Values(all[10:]))
		for _, q := range []float64{0.5, 0.99} {
			bucket, _ := slices.BinarySearch(bounds, since[int(math.Ceil(q*float64(len(since))))-1])
			require.Equal(t, bounds[bucket], Quantile(q, before, after, "h"))
		}
		quick, _ := slices.BinarySearch(since, 0.1)
		want := Slow{Count: float64(len(since) - quick), Of: float64(len(since)), Limit: 100 * time.Millisecond}
		require.Equal(t, want, SlowerThan(150*time.Millisecond, before, after, "h"))
	}
}

// Counts from before a restart say nothing when subtracted from those after it.
func TestHistogramOfARestartedServer(t *testing.T) {
	before, after := observed(0, 0, 0, 0, 0), observed(0, 0.5)
	slow := SlowerThan(100*time.Millisecond, before, after, "h")
	require.Zero(t, slow.Count)
	require.Zero(t, slow.Of)
}

func TestLinesThatAreNotUnderstoodSpoilNoOthers(t *testing.T) {
	for _, line := range []string{`m{a="1"`, `m{a=1} 5`, `m{a="\q"} 5`, `m{a="1"}`, `m five`, `{a="1"} 5`, `m`} {
		s, err := Parse(time.Time{}, strings.NewReader("m 1\n"+line+"\nm 2\n"))
		require.NoError(t, err)
		require.Equal(t, 3.0, s.Sum("m"), line)
	}
}
