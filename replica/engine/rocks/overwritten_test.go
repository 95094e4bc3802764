package rocks

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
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

func TestRecentRecordsAreCopiedOnlyWhileNothingHidesThem(t *testing.T) {
	k, other := spreadKey(1), spreadKey(2)
	for name, c := range map[string]struct {
		fill   func(*engine.Batch)
		ingest bool
		want   string
	}{
		"put":          {fill: func(b *engine.Batch) { b.Put(k, []byte("new")) }, want: "new"},
		"large put":    {fill: func(b *engine.Batch) { b.Put(k, make([]byte, 9000)) }, want: string(make([]byte, 9000))},
		"delete":       {fill: func(b *engine.Batch) { b.Delete(k) }},
		"range delete": {fill: func(b *engine.Batch) { b.DeleteRange(k, append(spreadKey(1), 0)) }},
		"ingest":       {fill: func(b *engine.Batch) { b.Put(k, []byte("loaded")) }, ingest: true, want: "loaded"},
	} {
		t.Run(name, func(t *testing.T) {
			s := openScaled(t)
			var first, second engine.Batch
			first.Put(k, []byte("old"))
			first.Put(other, []byte("other"))
			require.NoError(t, s.Apply(&first))
			keepsMemtable, err := s.NewIter(engine.IterOptions{})
			require.NoError(t, err)
			defer keepsMemtable.Close()
			if c.fill(&second); c.ingest {
				path := filepath.Join(t.TempDir(), "load.sst")
				require.NoError(t, engine.WriteTable(s, path, &second))
				require.NoError(t, s.Ingest([]string{path}))
				settle(t, s) // otherwise a compaction could replace the files after their blocks were cached
			} else {
				require.NoError(t, s.Apply(&second))
			}
			var p engine.Page
			require.NoError(t, s.MultiGet([][]byte{other, k}, &p)) // which caches any blocks
			require.NoError(t, s.MultiGetFromMemory([][]byte{other, k}, &p))
			value, found, err := s.GetFromMemory(k, nil)
			require.NoError(t, err)
			require.Equal(t, []string{"other", c.want, c.want}, []string{string(p.Value(0)), string(p.Value(1)), string(value)})
			require.Equal(t, []bool{c.want != "", c.want != ""}, []bool{found, p.Found(1)})
		})
	}
}
