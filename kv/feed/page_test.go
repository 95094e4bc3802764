package feed

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

func randomChange(r *rand.Rand, stampMS uint64) Change {
	c := Change{Kind: Put + Kind(r.IntN(4)), Key: []byte{byte(r.IntN(3))}, TimeMS: stampMS}
	switch c.Kind {
	case Put:
		c.Value, c.Expire, c.Existed = make([]byte, r.IntN(200)), r.Uint32(), r.IntN(2) == 0
	case Remove:
		c.Existed = true
	default:
		c.Slots = key.Slots{From: r.Uint32N(9), To: key.SlotCount}
	}
	if r.IntN(3) == 0 {
		c.Origin, c.TimeMS = Origin{1 + r.Uint64N(3), r.Uint64()}, r.Uint64N(stampMS)
	}
	return c
}

// A consumer with rights on a part gets the atomic steps as they were, less what is not for it.
func TestFilterKeepsStepsAndVersions(t *testing.T) {
	r, pass := rand.New(rand.NewPCG(1, 1)), func(c *Change) bool { return c.Key[0] == 0 }
	var page []byte
	want, got := map[uint64][]Change{}, map[uint64][]Change{}
	for version := range uint64(300) {
		var w Writer
		w.Reset(1000 + version)
		for range 1 + r.IntN(3) {
			for range 1 + r.IntN(3) {
				c := randomChange(r, 1000+version)
				c.FromPegasus = r.IntN(2) == 0
				w.FromPegasus = c.FromPegasus
				if w.add(&c); pass(&c) {
					want[version] = append(want[version], c)
				}
			}
			if w.End(); want[version] != nil {
				want[version][len(want[version])-1].Ends = true
			}
		}
		page = AppendBatch(page, version, w.Bytes())
	}
	page, err := Filter(page, pass)
	require.NoError(t, err)
	for len(page) > 0 {
		version, batch, rest, err := CutBatch(page)
		require.NoError(t, err)
		got[version], page = read(t, batch), rest
	}
	require.Equal(t, want, got)
}

func TestPartOfAChangeIsNone(t *testing.T) {
	r, all := rand.New(rand.NewPCG(2, 2)), func(*Change) bool { return true }
	for range 30 {
		c := randomChange(r, 1000)
		page := c.AppendTo(nil, 1<<40)
		_, batch, _, _ := CutBatch(page)
		for n := 1; n < len(page); n++ {
			_, err := Filter(page[:n], all)
			require.ErrorIs(t, err, ErrMalformed)
			if n < len(batch) && n != stampLen {
				_, err = Filter(AppendBatch(nil, 1, batch[:n]), all)
				require.ErrorIs(t, err, ErrMalformed)
			}
		}
	}
}

// The shard's clock gets ahead of what it takes over, and the feed has to tell the same times.
func TestWriteBehindAForeignOneIsLater(t *testing.T) {
	var w Writer
	w.Reset(1000)
	for _, ms := range []uint64{500, 2000} {
		w.From(Origin{Table: 7}, ms)
		w.Remove(nil)
		w.Remove(nil)
	}
	var got [][2]uint64
	for _, c := range read(t, w.Bytes()) {
		got = append(got, [2]uint64{c.Origin.Table, c.TimeMS})
	}
	require.Equal(t, [][2]uint64{{7, 500}, {0, 1000}, {7, 2000}, {0, 2001}}, got)
}

func TestReadLastLeavesOutOnlyRecords(t *testing.T) {
	a, b := []byte("a"), []byte("b")
	var w Writer
	w.Reset(1)
	w.Put(a, []byte("1"), 0, false)
	w.Drop(a, 1, key.AllSlots) // a set may be called like a key
	w.Remove(b)
	w.Put(b, []byte("2"), 0, false)
	w.Remove(a)
	w.Drop(b, 1, key.AllSlots)
	var got []Change
	collect := func(c *Change) error { got = append(got, *c); return nil }
	require.ErrorIs(t, ReadLast(append(w.Bytes(), 0), collect), ErrMalformed)
	require.Empty(t, got)
	require.NoError(t, ReadLast(w.Bytes(), collect))
	all := read(t, w.Bytes())
	require.Equal(t, []Change{all[1], all[3], all[4], all[5]}, got)
}
