package sst

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/seed"
)

// randomGroup returns entries whose keys have up to so many bytes.
func randomGroup(rnd *rand.Rand, longestKey int) (b []byte) {
	keyLen := 0
	for range 1 + rnd.IntN(maxGroupEntries+1) {
		shared, valueLen := rnd.IntN(keyLen+1), rnd.IntN(2)*rnd.IntN(300)
		keyLen = shared + rnd.IntN(longestKey-shared+1)
		own := keyLen - shared
		for _, n := range []int{shared, own + suffixLen, valueLen} {
			b = binary.AppendUvarint(b, uint64(n))
		}
		for range own + suffixLen + valueLen {
			b = append(b, byte(rnd.Uint32()))
		}
		b[len(b)-valueLen-suffixLen] &= kindPut
	}
	return b
}

// decodesShort reports whether decodeShort accepts b, and then holds it against decodeAny.
func decodesShort(t *testing.T, g *group, b []byte) bool {
	if !g.decodeShort(slices.Clip(b)) {
		return false
	}
	want := group{entries: []entry{}}
	require.NoError(t, want.decodeAny(b))
	require.Equal(t, want.entries, g.entries)
	return true
}

func TestBothDecodersOfGroupsAgree(t *testing.T) {
	const groups = 3000
	rnd, short := seed.Rand(t), 0
	var g group
	for range groups {
		b := randomGroup(rnd, rnd.IntN(shortKeyLen+20))
		if decodesShort(t, &g, b) {
			short++
		}
		decodesShort(t, &g, b[:rnd.IntN(len(b))])
		b[rnd.IntN(len(b))] = byte(rnd.Uint32())
		decodesShort(t, &g, b)
	}
	require.Greater(t, short, groups/2)
}

func FuzzGroup(f *testing.F) {
	f.Add(withoutMerge[:len(withoutMerge)-len(oneRestart)])
	f.Add(randomGroup(rand.New(rand.NewPCG(1, 2)), shortKeyLen-suffixLen-1))
	f.Fuzz(func(t *testing.T, b []byte) { decodesShort(t, new(group), b) })
}
