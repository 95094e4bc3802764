package kv

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

func TestDrops(t *testing.T) {
	var d *Drops
	require.False(t, d.Hides([]byte("few"), 0, 0))
	require.Zero(t, d.Digest())
	require.Nil(t, d.After(d.Newest()))
	for i, r := range []struct {
		set    string
		before uint64
	}{{"few", 10}, {"b", 5}, {"few", 7}, {"", 3}} {
		var ok bool
		d, ok = d.With([]byte(r.set), r.before, uint64(i+1))
		require.True(t, ok)
	}
	for _, tt := range []struct {
		set              string
		version, written uint64
		gone             bool
	}{
		{"few", 0, 9, true}, {"few", 0, 10, false}, {"few", 2, 6, true}, {"few", 3, 9, false}, {"b", 1, 4, true}, {"b", 1, 5, false},
		{"other", 3, 2, true}, {"other", 3, 3, false}, {"other", 4, 2, false}, {"", 3, 2, true}, {"", 3, 3, false},
	} {
		require.Equal(t, tt.gone, d.Hides([]byte(tt.set), tt.version, tt.written), "%+v", tt)
	}
	stored := d.AppendTo(nil)
	again, err := DecodeDrops(stored)
	require.NoError(t, err)
	require.Equal(t, d, again)
	_, err = DecodeDrops(stored[:len(stored)-1])
	require.ErrorIs(t, err, ErrMalformed)

	later := d.After(3)
	require.False(t, later.Hides([]byte("few"), 0, 9), "forgotten")
	require.True(t, later.Hides([]byte("few"), 2, 2), "by the drop of all")
	require.Nil(t, d.After(d.Newest()))
	covering, ok := d.With(nil, 10, 5)
	require.True(t, ok)
	require.Len(t, covering.rules, 1)
}

// Cutoffs come in any order, as they do when a clock is set back between two truncations.
func TestDropsHideExactlyWhatEachTruncationDid(t *testing.T) {
	r, sets := rand.New(rand.NewPCG(1, 0)), []string{"", "a", "b"}
	for range 100 {
		var d *Drops
		var all []dropRule
		for version := range uint64(8) {
			rule := dropRule{sets[r.IntN(3)], r.Uint64N(8), version + 1}
			all = append(all, rule)
			d, _ = d.With([]byte(rule.set), rule.beforeMS, rule.version)
		}
		d = restarted(t, d)
		for range 100 {
			set, version, writtenMS := sets[r.IntN(3)], r.Uint64N(9), r.Uint64N(9)
			want := slices.ContainsFunc(all, func(r dropRule) bool { return (r.set == "" || r.set == set) && r.hides(version, writtenMS) })
			require.Equal(t, want, d.Hides([]byte(set), version, writtenMS), "%q, version %d, written at %d, after %v", set, version, writtenMS, all)
		}
	}
}

// TestWipesTakeTheirPlaces: a later one replaces those that it covers, and only those.
func TestWipesTakeTheirPlaces(t *testing.T) {
	name := func(s string, before uint64) WipeRule {
		return WipeRule{What: WipeName, Name: []byte(s), BeforeMS: before}
	}
	prefix := WipeRule{What: WipePrefix, Name: []byte("a"), BeforeMS: 5}
	for _, tt := range []struct {
		old, later WipeRule
		replaced   bool
	}{
		{name("a", 0), name("a", 0), true},
		{name("a", 0), name("b", 0), false},
		{name("a", 5), name("a", 0), true},
		{name("a", 0), name("a", 5), false},
		{name("a", 5), name("a", 6), true},
		{name("a", 6), name("a", 5), false},
		{name("ab", 5), prefix, true},
		{name("ab", 0), prefix, false},
		{name("b", 5), prefix, false},
		{prefix, WipeRule{What: WipeAll}, true},
		{prefix, WipeRule{What: WipeAll, BeforeMS: 4}, false},
		{prefix, WipeRule{What: WipeAll, Spare: []byte("ab")}, false},
	} {
		d, ok := (*Drops)(nil).WithWipe(tt.old, 1, 0)
		require.True(t, ok)
		d, ok = d.WithWipe(tt.later, 2, 0)
		require.True(t, ok)
		require.Len(t, d.wiped, map[bool]int{true: 1, false: 2}[tt.replaced], "%+v", tt)
	}
	var d *Drops
	for i := range maxWiped + 1 {
		var ok bool
		d, ok = d.WithWipe(name(string(rune('a'+i)), 0), uint64(i), 0)
		require.Equal(t, i < maxWiped, ok)
	}
}

// A sweep knows by the digest whether there is new work, and forgets the rules up to the newest.
func TestEveryKindOfRuleCountsForASweep(t *testing.T) {
	var stages [4]*Drops
	stages[1], _ = stages[0].WithWipe(WipeRule{What: WipeAll}, 1, 9)
	stages[2], _ = stages[1].WithForeign([]byte("a"), 9, 2, key.AllSlots)
	stages[3], _ = stages[2].With([]byte("b"), 9, 3)
	digests := map[uint64]bool{}
	for version, d := range stages {
		require.EqualValues(t, version, d.Newest())
		digests[d.Digest()] = true

		left, rules := stages[3].After(d.Newest()), 0
		left.EachDrop(func(string, uint64, key.Slots) { rules++ })
		left.EachWipe(func(WipeRule, uint64, key.Slots) { rules++ })
		require.Equal(t, 3-version, rules)
	}
	require.Len(t, digests, len(stages))
}

// Readers use a Drops without a lock while apply derives the next one, and the two share lists.
func TestDerivingDropsLeavesTheOriginalAlone(t *testing.T) {
	var d *Drops
	for i, name := range [][]byte{[]byte("a"), []byte("b"), []byte("c")} {
		version := uint64(i + 1)
		d, _ = d.With(name, 5, version)
		d, _ = d.WithForeign(name, 5, version, lowSlots)
		d, _ = d.WithWipe(WipeRule{What: WipeName, Name: name}, version, 5)
	}
	want := d.AppendTo(nil)

	d.WithWipe(WipeRule{What: WipeAll}, 9, 9)
	require.Equal(t, want, d.AppendTo(nil), "a wipe that replaces the others")
	d.After(1)
	require.Equal(t, want, d.AppendTo(nil), "the end of a sweep")
}

// A sweep forgets the rules that it began with. A set that was truncated again meanwhile has hidden
// records which the sweep has passed over, so its rule must stay.
func TestTruncationDuringASweepSurvivesIt(t *testing.T) {
	for _, set := range [][]byte{[]byte("users"), nil} {
		d, _ := (*Drops)(nil).With(set, 10, 1)
		swept := d.Newest()

		d, _ = d.With(set, 20, 3)
		d = d.After(swept)
		require.True(t, d.Hides([]byte("users"), 2, 15), "truncating %q", set)
	}
}
