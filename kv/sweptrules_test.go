package kv

import (
	"encoding/hex"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

var lowerSlots = key.Slots{To: 1 << 15}

func sweptExample() *SweptRules {
	d, _ := (*Drops)(nil).With([]byte("s"), 2, 1)
	d, _ = d.WithForeignWipe(WipeRule{What: WipePrefix, Name: []byte("p")}, 4, 5, lowerSlots)
	d, _ = d.WithWipe(WipeRule{What: WipeName, Name: []byte("unswept")}, 6, 7)
	return (*SweptRules)(nil).With(d, 4, 3)
}

func TestStoredFormOfSweptRules(t *testing.T) {
	want := strings.Fields(`
		0000000000000001 0000000000000002 0000000000000003 00000000 00010000 00 0000000000000000 0000000173 00000000
		0000000000000004 0000000000000005 0000000000000003 00000000 00008000 03 0000000000000005 0000000170 00000000`)
	stored := sweptExample().AppendTo(nil)
	require.Equal(t, strings.Join(want, ""), hex.EncodeToString(stored))
	require.Equal(t, len(stored), sweptExample().bytes)
	require.Equal(t, 1<<20, maxSweptBytes, "it decides what apply stores")
}

func FuzzDecodeSweptRules(f *testing.F) {
	stored := sweptExample().AppendTo([]byte{})
	f.Add(stored)
	f.Add(stored[:len(stored)-1])
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := DecodeSweptRules(b)
		if err != nil {
			require.ErrorIs(t, err, ErrMalformed)
			return
		}
		require.Equal(t, string(b), string(s.AppendTo(nil)))
	})
}

func TestSweptRulesKeepTheirKindsAndSlotsApart(t *testing.T) {
	s := sweptExample()
	inSlot := func(slot byte, sortKey string) []byte {
		return key.Append([]byte{slot, 0}, []byte("h"), []byte(sortKey))
	}
	require.True(t, s.Outdates(inSlot(0, "p1"), 4))
	require.False(t, s.Outdates(inSlot(0, "p1"), 5))
	require.False(t, s.Outdates(inSlot(0x80, "p1"), 4))
	require.False(t, s.Outdates(inSlot(0, "s"), 1), "a truncation is not a wipe")
	require.False(t, s.OutdatesSet(inSlot(0, ""), []byte("p"), 1), "a wipe is not a truncation")

	narrower := WipeRule{What: WipeName, Name: []byte("p1")}
	require.True(t, s.CoversWipe(narrower, 5, lowerSlots))
	require.False(t, s.CoversWipe(narrower, 6, lowerSlots))
	require.False(t, s.CoversWipe(narrower, 5, key.AllSlots))
	require.True(t, s.CoversDrop([]byte("s"), 2, lowerSlots))
	require.False(t, s.CoversDrop(nil, 2, lowerSlots))
}

func TestRepeatedWipesDoNotAccumulate(t *testing.T) {
	var s *SweptRules
	for i := range uint64(3) {
		d, _ := (*Drops)(nil).WithWipe(WipeRule{What: WipeAll}, i+1, i+1)
		s = s.With(d, math.MaxUint64, i+1)
	}
	require.Len(t, s.All(), 1)
	require.EqualValues(t, 3, s.All()[0].Version)
}
