package deferred

import (
	"bytes"
	"slices"

	"github.com/arionkv/arion/kv"
)

// A reservation is a rule with version 0, so it applies to no record. Its purpose is to keep the expired
// records of a locked hash key in storage, because the transaction may still extend their expiry. It holds
// back compactions and, as the first rule of its hash key, blocks the passes of the other rules. It is always
// due, so a reservation whose lock was lost in a split or a restore is dropped soon.

// Reserves reports whether the rule is a reservation, which keeps expired records in storage for a transaction;
// see Rules.Reserve.
func (r *Rule) Reserves() bool { return r.Version == 0 }

// Reserve returns a copy of the rules with a reservation added for span s. A reservation keeps expired records
// in storage while a transaction may still extend their expiry. expiryMS is the time at which the records
// expire, or 0 if they never do.
func (rs *Rules) Reserve(s kv.Span, expiryMS uint64) *Rules {
	return rs.Release(s).Edit(s.Lower, func(list []Rule) []Rule {
		return slices.Insert(list, 0, Rule{Span: s, Mixed: true, HoldMS: expiryMS})
	})
}

// Release returns the rules without the reservation for span s.
func (rs *Rules) Release(s kv.Span) *Rules {
	near := rs.Near(s.Lower)
	for i := 0; i < len(near) && near[i].Reserves(); i++ {
		if bytes.Equal(near[i].Lower, s.Lower) {
			return rs.Without(&near[i])
		}
	}
	return rs
}
