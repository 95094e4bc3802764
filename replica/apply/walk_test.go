package apply

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/engine"
)

// A walk merges what is stored with what the run has written, removed or let expire.
func TestWalkAgainstAMap(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 4))
	name := func() string { return strings.Repeat("a", rnd.IntN(4)) + strings.Repeat("\x00", rnd.IntN(3)) }
	for range 50 {
		r, live := newReplica(t), map[string]string{}
		o := op{Applier: r.Applier, storage: r.engine, batch: new(engine.Batch), nowSec: now}
		for i := range 20 {
			if i == 12 {
				require.NoError(t, r.engine.Apply(o.batch))
				o.run.reset()
			}
			k := enc("h", name())
			switch delete(live, string(k)); rnd.IntN(4) {
			case 0:
				o.erase(k)
			case 1:
				o.put(k, nil, now)
			default:
				live[string(k)] = fmt.Sprint(i)
				o.put(k, []byte(live[string(k)]), 0)
			}
			lower, upper, backwards := enc("h", name()), enc("h", "a"+name()), rnd.IntN(2) == 0
			var want, got []string
			for _, k := range slices.Sorted(maps.Keys(live)) {
				if k >= string(lower) && k < string(upper) {
					want = append(want, k+live[k])
				}
			}
			if backwards {
				slices.Reverse(want)
			}
			require.NoError(t, o.walk(lower, upper, backwards, func(k []byte, rec found) (bool, error) {
				got = append(got, string(k)+string(rec.value))
				return true, nil
			}))
			require.Equal(t, want, got)
		}
	}
}
