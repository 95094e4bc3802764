package deferred

import (
	"bytes"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
)

// HoldUp reports whether write w, in an entry of the given release level, must wait for rules in slots to
// complete.
//
// A change to a hash key must come after all earlier changes to that key that are still to be reported to the
// change feed. A wipe by age waits for reservations, because their transactions may already have been
// acknowledged, in which case their writes must precede the wipe.
func (rs *Rules) HoldUp(w kv.Write, slots key.Slots, level int32) bool {
	if wipe, ok := w.(*kv.Wipe); ok {
		return wipe.BeforeMS > 0 && release.StampedRules.In(level) && rs.reservesWithin(slots)
	}
	owed := func(hashKey []byte) bool {
		r := rs.OwedOf(hashKey)
		return r != nil && slots.Owns(r.Lower)
	}
	switch {
	case !rs.OwesAny():
		return false
	case release.ReadsDuringPasses.In(level):
		return kv.AnyChangedHashKey(w, owed)
	}
	return kv.AnyHashKey(w, owed)
}

// OwedOf returns the first rule of a hash key that has Owed set, or nil.
func (rs *Rules) OwedOf(hashKey []byte) *Rule {
	if !rs.OwesAny() || len(hashKey) == 0 {
		return nil
	}
	prefix := key.AppendStored(nil, hashKey, nil)
	near := rs.Near(prefix)
	i := slices.IndexFunc(near, func(r Rule) bool { return r.Owed && bytes.HasPrefix(r.Lower, prefix) })
	if i < 0 {
		return nil
	}
	return &near[i]
}

func (rs *Rules) reservesWithin(slots key.Slots) bool {
	for r := range rs.all {
		if r.Reserves() && slots.Owns(r.Lower) {
			return true
		}
	}
	return false
}
