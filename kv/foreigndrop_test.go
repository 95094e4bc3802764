package kv

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

var lowSlots, highSlots = key.Slots{To: 0x8000}, key.Slots{From: 0x8000, To: key.SlotCount}

// restarted are the drops as a replica has them that reads them from its disk.
func restarted(t *testing.T, d *Drops) *Drops {
	again, err := DecodeDrops(d.AppendTo(nil))
	require.NoError(t, err)
	require.Equal(t, d.Digest(), again.Digest())
	return again
}

// Drops replace those that they cover, and a sweep forgets the older ones. What was written before all of
// them must be hidden exactly as by a plain list.
func TestDropsAgainstAPlainList(t *testing.T) {
	r, sets := rand.New(rand.NewPCG(2, 2)), []string{"", "a", "ab", "b"}
	for range 200 {
		var d *Drops
		var all []foreignDrop
		for version := range uint64(6) {
			f := foreignDrop{dropRule{sets[r.IntN(4)], r.Uint64N(5), version + 1}, []key.Slots{lowSlots, highSlots, key.AllSlots}[r.IntN(3)]}
			old, digest := d, d.Digest()
			if all = append(all, f); f.slots == key.AllSlots && r.IntN(2) == 0 {
				d, _ = d.With([]byte(f.set), f.beforeMS, f.version)
			} else {
				d, _ = d.WithForeign([]byte(f.set), f.beforeMS, f.version, f.slots)
			}
			require.Equal(t, digest, old.Digest(), "readers hold the former drops")
		}
		var copied *Drops // by a further cluster
		d.EachDrop(func(set string, ms uint64, s key.Slots) { copied, _ = copied.WithForeign([]byte(set), ms, 1, s) })
		d = restarted(t, d)
		for range 20 {
			stored, set, ms := []byte{byte(r.IntN(256)), 0}, sets[r.IntN(4)], r.Uint64N(5)
			want := slices.ContainsFunc(all, func(f foreignDrop) bool {
				return (f.set == "" || f.set == set) && ms < f.beforeMS && f.slots.Owns(stored)
			})
			require.Equal(t, want, d.HidesRecord(stored, []byte(set), 0, ms), "%x of %q at %d by %v", stored, set, ms, all)
			require.Equal(t, want, copied.HidesRecord(stored, []byte(set), 0, ms))
			require.False(t, d.HidesRecord(stored, []byte(set), d.Newest(), ms), "written later, by a clock that was set back")
		}
		require.Nil(t, d.After(d.Newest()))
		require.NotNil(t, d.After(d.Newest()-1))
	}
}

func TestForeignWipesAgainstAPlainList(t *testing.T) {
	r, names := rand.New(rand.NewPCG(3, 3)), []string{"a", "ab", "b"}
	for range 200 {
		var d *Drops
		var all []wiped
		for version := range uint64(5) {
			rule := WipeRule{What: WipeName + WhatToWipe(r.IntN(2)), Name: []byte(names[r.IntN(3)]), BeforeMS: r.Uint64N(4)}
			w := wiped{rule, version + 1, 1 + r.Uint64N(4), []key.Slots{lowSlots, highSlots, key.AllSlots}[r.IntN(3)]}
			all = append(all, w)
			d, _ = d.WithForeignWipe(rule, w.version, w.beforeMS, w.slots)
		}
		d = restarted(t, d)
		for _, w := range all {
			again, _ := d.WithForeignWipe(w.WipeRule, 9, w.beforeMS, w.slots)
			require.Same(t, d, again, "or two clusters would send it to and fro")
		}
		for i := range 20 {
			name, ms := []byte(names[r.IntN(3)]), r.Uint64N(5)
			stored := key.AppendStored(nil, []byte{byte(i)}, name)
			want := slices.ContainsFunc(all, func(w wiped) bool { return ms < w.beforeMS && w.Matches(name, ms) && w.slots.Owns(stored) })
			require.Equal(t, want, d.Wiped(stored, 0, ms))
			require.Equal(t, want, d.Outdates(stored, ms), "the same write, arriving after the wipes")
		}
	}
}

func TestFullDropsStillTakeWhatReplacesSome(t *testing.T) {
	full := new(Drops)
	for i := range maxForeignDrops {
		rule := dropRule{fmt.Sprintf("%05d", i), 5, 1}
		if full.foreign = append(full.foreign, foreignDrop{rule, lowSlots}); i < maxDrops {
			full.rules = append(full.rules, rule)
		}
	}
	for set, want := range map[string]bool{"new": false, "00007": true, "": true} {
		_, ok := full.With([]byte(set), 6, 2)
		require.Equal(t, want, ok, set)
		_, ok = full.WithForeign([]byte(set), 6, 2, lowSlots)
		require.Equal(t, want, ok, set)
	}
}

// The log entry that a rule came in is reused.
func TestWipeOwnsItsNames(t *testing.T) {
	name := []byte("s")
	d, _ := (*Drops)(nil).WithWipe(WipeRule{What: WipeName, Name: name}, 1, 1)
	name[0] = 'x'
	require.True(t, d.Wiped(recordKey, 0, 0))
}

func FuzzDecodeDrops(f *testing.F) {
	d, _ := (*Drops)(nil).With([]byte("set"), 1, 2)
	d, _ = d.WithForeign(nil, 3, 4, lowSlots)
	d, _ = d.WithWipe(WipeRule{What: WipeAll, Spare: []byte("s")}, 5, 6)
	for b := d.AppendTo(nil); len(b) > 0; b = b[:len(b)-1] {
		f.Add(b)
	}
	f.Add([]byte{0xff, 0xff, 0xff, 0xff})
	f.Fuzz(func(t *testing.T, b []byte) {
		if d, err := DecodeDrops(b); err != nil {
			require.ErrorIs(t, err, ErrMalformed)
		} else if d != nil {
			restarted(t, d)
		}
	})
}

// Apply passes a drop on unless the very same Drops come back.
func TestCoveredForeignDropChangesNothing(t *testing.T) {
	d, _ := (*Drops)(nil).WithForeign([]byte("a"), 5, 1, lowSlots)
	for beforeMS, covered := range map[uint64]bool{4: true, 5: true, 6: false} {
		next, ok := d.WithForeign([]byte("a"), beforeMS, 2, lowSlots)
		require.True(t, ok)
		require.Equal(t, covered, next == d, beforeMS)
		require.Len(t, next.foreign, 1)
	}
}
