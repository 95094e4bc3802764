package kv

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/arionkv/arion/kv/key"
)

// SweptRules holds the wipes and truncations whose records a sweep has deleted. Readers no longer need them, but
// duplication does: like a tombstone, a swept rule rejects older writes that arrive late from another cluster, and a
// full copy carries it to a cluster that has missed it.
//
// A SweptRules is immutable and can be shared between goroutines. A nil *SweptRules is empty.
type SweptRules struct {
	rules []SweptRule // oldest sweep first
	bytes int         // size of the stored form
}

// A SweptRule is one wipe or truncation of SweptRules.
type SweptRule struct {
	// Version is the shard's version at which the rule took effect.
	Version uint64
	// BeforeMS is the time before which the rule applies to writes, and SweptMS is when its sweep ended.
	BeforeMS, SweptMS uint64

	slots key.Slots
	wipe  WipeRule // for a truncation, What is truncation and Name is the set
}

// truncation is the WhatToWipe of a swept truncation. The number is on disk.
const truncation WhatToWipe = 0

// maxSweptBytes is the size at which SweptRules takes no more rules. It is enough for about 20,000 rules with short
// names. They are stored in one row, and searched linearly for each duplicated write.
const maxSweptBytes = 1 << 20

func (r *SweptRule) size() int { return 3*8 + 2*4 + r.wipe.size() }

// covers reports whether r rejects every write that o rejects.
func (r *SweptRule) covers(o *SweptRule) bool {
	switch {
	case r.BeforeMS < o.BeforeMS || !r.slots.Holds(o.slots):
		return false
	case r.wipe.What == truncation || o.wipe.What == truncation:
		return r.wipe.What == o.wipe.What && r.truncates(o.wipe.Name)
	}
	return r.wipe.covers(&o.wipe)
}

func (r *SweptRule) truncates(set []byte) bool {
	return r.wipe.What == truncation && (len(r.wipe.Name) == 0 || bytes.Equal(r.wipe.Name, set))
}

func sweptRulesOf(rules []SweptRule) *SweptRules {
	if len(rules) == 0 {
		return nil
	}
	s := &SweptRules{rules: rules}
	for i := range rules {
		s.bytes += rules[i].size()
	}
	return s
}

// All returns the rules. The caller must not modify them.
func (s *SweptRules) All() []SweptRule {
	if s == nil {
		return nil
	}
	return s.rules
}

// Usage returns the size of the rules as a fraction of their limit. The last sweep may take it above 1.
func (s *SweptRules) Usage() float64 { return float64(cmp.Or(s, &SweptRules{}).bytes) / maxSweptBytes }

// Full reports whether no more rules may be added.
func (s *SweptRules) Full() bool { return s != nil && s.bytes >= maxSweptBytes }

// With returns s plus the rules of d up to a version, whose sweep has ended at nowMS. They replace the rules that they
// cover.
func (s *SweptRules) With(d *Drops, upTo, nowMS uint64) *SweptRules {
	var added []SweptRule
	add := func(rule WipeRule, version, beforeMS uint64, slots key.Slots) {
		if version <= upTo {
			added = append(added, SweptRule{Version: version, BeforeMS: beforeMS, SweptMS: nowMS, slots: slots, wipe: rule})
		}
	}
	for _, r := range d.rules {
		add(WipeRule{Name: []byte(r.set)}, r.version, r.beforeMS, key.AllSlots)
	}
	for _, f := range d.foreign {
		add(WipeRule{Name: []byte(f.set)}, f.version, f.beforeMS, f.slots)
	}
	for _, w := range d.wiped {
		add(w.WipeRule, w.version, w.beforeMS, w.slots)
	}
	if len(added) == 0 {
		return s
	}
	newer := &SweptRules{rules: added}
	return sweptRulesOf(slices.Concat(s.Without(newer.covers).All(), added))
}

// Without returns s without the rules for which forget returns true. It returns s itself if there are none.
func (s *SweptRules) Without(forget func(*SweptRule) bool) *SweptRules {
	all := s.All()
	rest := make([]SweptRule, 0, len(all))
	for i := range all {
		if !forget(&all[i]) {
			rest = append(rest, all[i])
		}
	}
	if len(rest) == len(all) {
		return s
	}
	return sweptRulesOf(rest)
}

func (s *SweptRules) covers(o *SweptRule) bool {
	all := s.All()
	for i := range all {
		if all[i].covers(o) {
			return true
		}
	}
	return false
}

// CoversWipe reports whether a wipe from another cluster would change nothing, as when it is delivered twice.
func (s *SweptRules) CoversWipe(r WipeRule, beforeMS uint64, slots key.Slots) bool {
	return s.covers(&SweptRule{BeforeMS: beforeMS, slots: slots, wipe: r.limitedTo(beforeMS)})
}

// CoversDrop is CoversWipe for the truncation of a set.
func (s *SweptRules) CoversDrop(set []byte, beforeMS uint64, slots key.Slots) bool {
	return s.covers(&SweptRule{BeforeMS: beforeMS, slots: slots, wipe: WipeRule{Name: set}})
}

// Outdates is like Drops.Outdates: it reports whether a write from another cluster predates a wipe of its record.
func (s *SweptRules) Outdates(stored []byte, writtenMS uint64) bool {
	if s == nil {
		return false
	}
	_, _, sortKey, err := key.DecodeStored(stored)
	return err == nil && s.rejects(stored, writtenMS, func(r *SweptRule) bool {
		return r.wipe.What != truncation && r.wipe.Matches(sortKey, writtenMS)
	})
}

// OutdatesSet reports whether a write from another cluster predates a truncation of its set.
func (s *SweptRules) OutdatesSet(stored, set []byte, writtenMS uint64) bool {
	return s.rejects(stored, writtenMS, func(r *SweptRule) bool { return r.truncates(set) })
}

func (s *SweptRules) rejects(stored []byte, writtenMS uint64, selects func(*SweptRule) bool) bool {
	all := s.All()
	for i := range all {
		if r := &all[i]; writtenMS < r.BeforeMS && r.slots.Owns(stored) && selects(r) {
			return true
		}
	}
	return false
}

// EachWipe is like Drops.EachWipe.
func (s *SweptRules) EachWipe(visit func(r WipeRule, beforeMS uint64, slots key.Slots)) {
	for _, r := range s.All() {
		if r.wipe.What != truncation {
			visit(r.wipe, r.BeforeMS, r.slots)
		}
	}
}

// EachDrop is like Drops.EachDrop.
func (s *SweptRules) EachDrop(visit func(set string, beforeMS uint64, slots key.Slots)) {
	for _, r := range s.All() {
		if r.wipe.What == truncation {
			visit(string(r.wipe.Name), r.BeforeMS, r.slots)
		}
	}
}

// AppendTo appends the stored form, which has these fields for each rule:
//
//	version u64 BE │ before u64 BE │ swept u64 BE │ slots, 2 × u32 BE │ WipeRule
func (s *SweptRules) AppendTo(dst []byte) []byte {
	for _, r := range s.All() {
		for _, n := range []uint64{r.Version, r.BeforeMS, r.SweptMS} {
			dst = binary.BigEndian.AppendUint64(dst, n)
		}
		dst = r.wipe.AppendTo(appendSlots(dst, r.slots))
	}
	return dst
}

// DecodeSweptRules reads the stored form. The result does not alias b. Errors wrap ErrMalformed.
func DecodeSweptRules(b []byte) (*SweptRules, error) {
	var rules []SweptRule
	for f := fieldsOf(b); f.Len() > 0; {
		r := SweptRule{Version: f.u64(), BeforeMS: f.u64(), SweptMS: f.u64(), slots: f.slots(), wipe: f.wipeRule()}
		if !f.OK() || !r.slots.Valid() || (r.wipe.What != truncation && !r.wipe.valid()) {
			return nil, ErrMalformed
		}
		r.wipe.Name, r.wipe.Spare = bytes.Clone(r.wipe.Name), bytes.Clone(r.wipe.Spare)
		rules = append(rules, r)
	}
	return sweptRulesOf(rules), nil
}
