package deferred

import (
	"bytes"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
)

// HoldUp reports whether write w must wait until some rule in the given slots has completed. level is the
// release level of the log entry that contains w.
//
// There are two reasons to wait. A change to a hash key must not overtake earlier changes to that key that have
// yet to be reported to the change feed. A wipe of old records must wait for reservations: a transaction that
// holds a reservation may already have been acknowledged, and its writes must then precede the wipe.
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

// OwedOf returns the oldest rule of a hash key whose changes have not all been reported yet (see Rule.Owed). It
// returns nil if there is no such rule.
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
