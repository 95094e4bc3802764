package kv

import (
	"math/rand/v2"
	"slices"
	"testing"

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
