package kv

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

// Rules that cover others take their place. No record may come back by that, and none go.
func TestWipesAgainstAPlainList(t *testing.T) {
	names := []string{"", "a", "ab", "b"}
	r := rand.New(rand.NewPCG(1, 1))
	for range 500 {
		var drops *Drops
		var rules []WipeRule // rule i is about the versions up to i
		for len(rules) < 4 {
			rule := WipeRule{What: WhatToWipe(1 + r.IntN(3)), Name: []byte(names[r.IntN(4)]), Spare: []byte(names[r.IntN(4)]), BeforeMS: r.Uint64N(3)}
			if rule.valid() {
				rules = append(rules, rule)
				drops, _ = drops.WithWipe(rule, uint64(len(rules)), 10)
			}
		}
		for _, name := range names {
			stored := key.AppendStored(nil, []byte("h"), []byte(name))
			for version := range uint64(5) {
				for ms := range uint64(3) {
					want := slices.ContainsFunc(rules[version:], func(w WipeRule) bool { return w.Matches([]byte(name), ms) })
					if drops.Wiped(stored, version, ms) != want {
						t.Fatalf("%q of version %d written at %d: want wiped = %t by %+v", name, version, ms, want, rules)
					}
				}
			}
		}
	}
}

func TestWhatAWipeMatches(t *testing.T) {
	a := []byte("a")
	for _, c := range []struct {
		rule WipeRule
		want []string
	}{
		{WipeRule{What: WipeAll}, []string{"", "a", "ab", "ba"}},
		{WipeRule{What: WipeAll, Spare: a}, []string{"", "ab", "ba"}},
		{WipeRule{What: WipePrefix, Name: a}, []string{"a", "ab"}},
		{WipeRule{What: WipePrefix, Name: a, Spare: a}, []string{"ab"}},
		{WipeRule{What: WipeName, Name: a, BeforeMS: 6}, []string{"a"}},
		{WipeRule{What: WipeName, Name: a, BeforeMS: 5}, []string{}},
	} {
		got := slices.DeleteFunc([]string{"", "a", "ab", "ba"}, func(sortKey string) bool { return !c.rule.Matches([]byte(sortKey), 5) })
		require.Equal(t, c.want, got, "%+v", c.rule)
	}
}

// A table that is wiped every hour must not run into the limit of rules.
func TestRepeatedWipesWithASparedKeyDoNotPileUp(t *testing.T) {
	var d *Drops
	for i, spare := range []string{"id", "id", ""} {
		d, _ = d.WithWipe(WipeRule{What: WipeAll, Spare: []byte(spare)}, uint64(i+1), 5)
		require.Len(t, d.wiped, 1)
	}
}

func TestLateWritesOfOtherClustersAreJudgedByTheLatestWipe(t *testing.T) {
	var d *Drops
	require.False(t, d.Outdates(recordKey, 0) || d.Wiped(recordKey, 0, 0))
	for i, beforeMS := range []uint64{10, 5} { // the clock was set back
		d, _ = d.WithWipe(WipeRule{What: WipeAll}, uint64(i+1), beforeMS)
		require.True(t, d.Outdates(recordKey, 9))
		require.False(t, d.Outdates(recordKey, 10))
	}
}

// An unknown way of matching would wipe everything.
func TestDamagedWipeRulesAreRefused(t *testing.T) {
	good, unknown := WipeRule{What: WipeAll}, WipeRule{What: WipePrefix + 1, Name: []byte("n")}
	for _, b := range [][]byte{unknown.AppendTo(nil), append(good.AppendTo(nil), 0)} {
		_, err := DecodeWipeRule(b)
		require.ErrorIs(t, err, ErrMalformed)
	}
	for _, w := range []wiped{{WipeRule: unknown, slots: lowSlots}, {WipeRule: good}} {
		_, err := DecodeDrops((&Drops{wiped: []wiped{w}}).AppendTo(nil))
		require.ErrorIs(t, err, ErrMalformed)
	}
}
