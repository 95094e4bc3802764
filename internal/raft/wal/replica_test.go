package wal

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

// A segment is freed when its count of live bytes is zero, so the count must be zero exactly when no
// entry lies there. The model is a map from each entry to its item.
func TestIndexAgreesWithAMap(t *testing.T) {
	for seed := range uint64(10) {
		rnd, r, where := rand.New(rand.NewPCG(seed, 0)), new(replica), map[uint64]location{}
		segments := []*segment{{}}
		for step := range int64(300) {
			if rnd.IntN(15) == 0 {
				segments = append(segments, new(segment))
			}
			at := location{seg: segments[len(segments)-1], off: 8 * step, bytes: 1 + rnd.Int64N(100)}
			first, count := r.compacted+1+rnd.Uint64N(r.last-r.compacted+1), 1+rnd.Uint64N(9)
			switch rnd.IntN(10) {
			case 0:
				r.compact(first)
				maps.DeleteFunc(where, func(i uint64, _ location) bool { return i <= first })
				count = 0
			case 1:
				r.append(first, uint32(count), at)
				maps.DeleteFunc(where, func(i uint64, _ location) bool { return i >= first })
			case 2, 3:
				if count = min(count, r.last+1-first); count > 0 {
					r.move(first, uint32(count), at)
				}
			default:
				first = r.last + 1
				r.append(first, uint32(count), at)
			}
			for i := range count {
				where[first+i] = at
			}
			require.NoError(t, compareIndex(r, where, segments), "seed %d, step %d", seed, step)
		}
	}
}

func compareIndex(r *replica, where map[uint64]location, segments []*segment) error {
	if _, _, missing := r.gap(); missing || r.last-r.compacted != uint64(len(where)) {
		return fmt.Errorf("entries (%d, %d] for %d, gap: %t", r.compacted, r.last, len(where), missing)
	}
	needed := map[*segment]bool{}
	for index, at := range where {
		needed[at.seg] = true
		if p := &r.pages[r.search(index)]; p.seg != at.seg || 8*int64(p.offs[p.find(index)]) != at.off {
			return fmt.Errorf("entry %d is looked for in another item", index)
		}
	}
	for i, g := range segments {
		if g.live < 0 || needed[g] != (g.live > 0) {
			return fmt.Errorf("segment %d has %d live bytes, needed: %t", i, g.live, needed[g])
		}
	}
	return nil
}

// A page has 16 bits for the first entry of an item.
func TestItemsBeyondTheRangeOfAPageAreFound(t *testing.T) {
	r, g := new(replica), new(segment)
	for i, count := range []uint32{0xffff, 1, 1} {
		r.append(r.last+1, count, location{seg: g, off: int64(8 * i), bytes: 8})
	}
	for index, want := range map[uint64]uint32{1: 0, 0xffff: 0, 0x10000: 1, 0x10001: 2} {
		p := &r.pages[r.search(index)]
		require.Equal(t, want, p.offs[p.find(index)], index)
	}
}
