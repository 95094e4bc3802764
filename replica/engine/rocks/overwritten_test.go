package rocks

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/engine"
)

func TestReadersOfOftenOverwrittenKeysSeeTheirOwnMoment(t *testing.T) {
	const keys = 24
	keyOf := func(n int) []byte { return fmt.Appendf(nil, "\x12\x34\x00\x01h%02d", n) }
	s, rnd, now := open(t, newOpener(t, DefaultConfig()), t.TempDir()), rand.New(rand.NewPCG(3, 4)), map[string]string{}
	moments := map[engine.Iter]map[string]string{}
	var p engine.Page
	for round := range 60 {
		var b engine.Batch
		for i := range 40 {
			k, value := keyOf(rnd.IntN(keys)), fmt.Sprint(round, i)
			delete(now, string(k))
			switch rnd.IntN(20) {
			case 0:
				b.Delete(k)
			case 1:
				b.DeleteRange(k, fmt.Appendf(nil, "%s\x00", k))
			default:
				b.Put(k, []byte(value))
				now[string(k)] = value
			}
		}
		require.NoError(t, s.Apply(&b))
		it, err := s.NewIter(engine.IterOptions{Reverse: round%4 == 0})
		require.NoError(t, err)
		moments[it] = maps.Clone(now)

		var asked [][]byte
		for n := range keys {
			asked = append(asked, keyOf(n/(1+round%2))) // every other round asks twice for each
		}
		require.NoError(t, s.MultiGet(asked, &p))
		for i, k := range asked {
			require.Equal(t, now[string(k)], string(p.Value(i)))
		}
		if round == 30 {
			require.NoError(t, s.Flush())
		}
	}
	for it, want := range moments {
		got := map[string]string{}
		for more := true; more; more = p.Len() > 0 {
			require.NoError(t, it.Next(5, 1<<20, &p))
			for i := range p.Len() {
				got[string(p.Key(i))] = string(p.Value(i))
			}
		}
		it.Close()
		require.Equal(t, want, got)
	}
}
