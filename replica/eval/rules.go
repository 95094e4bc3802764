package eval

import (
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/release"
)

// Rules is a set of flags for the differences in write semantics between client protocols, and between the
// releases that created a log entry.
type Rules uint16

// The individual rules. Each comment also describes the behaviour without the rule.
const (
	// DecimalSums parses counters as decimal. Without it, 010 is read as octal, as in Pegasus.
	DecimalSums Rules = 1 << iota
	// DecimalConditions parses integers as decimal in all conditions. Without it, only conditions that request
	// it do so.
	DecimalConditions
	// KeepsPermanent leaves a record without an expiry if a write keeps its expiry and it had none. Without it,
	// the record gets the default TTL, as in Pegasus.
	KeepsPermanent
	// MeteredWalks charges an iteration for the work it actually does. Without it, an iteration is charged for
	// all changes made to its hash key so far.
	MeteredWalks
	// LazyExpiry changes the expiry of a large hash key with a single effect. Without it, there is one effect
	// per field.
	LazyExpiry
	// NoLargeExpiry rejects a change to the expiry of a large hash key.
	NoLargeExpiry
	// StampsFields gives every field a new version when a hash key's expiry changes. Without it, only two
	// fields get one.
	StampsFields
	// TermRules evaluates expressions by the rules of release.Terms. Without it, they follow expr.Row.Former.
	TermRules
	// ConditionsFirst tests the conditions of all parts before applying any mutation. Without it, conditions
	// and mutations are processed one hash key at a time.
	ConditionsFirst
	// SkipsValues does not charge for the value of a hash key's first field when an operation only needs the key's
	// type or expiry. Without it, that value may be charged again for each operation.
	SkipsValues
	// KeepsEqualExpiry leaves a record's expiries alone if an update sets $expires to its current value. Without it,
	// the expiry of the hash key becomes the record's own.
	KeepsEqualExpiry
	// AllLimits cancels a transaction if one of its operations exceeds any limit. Without it, only the limit on work
	// and results does.
	AllLimits
)

// Has reports whether r includes rule.
func (r Rules) Has(rule Rules) bool { return r&rule != 0 }

// RulesOf returns the rules for a write in a log entry of the given release level. Later releases replay old
// logs, so the existing rows of this table must never change.
func RulesOf(w kv.Write, level int32) (rules Rules) {
	add, adds := w.(*kv.Add)
	step, steps := w.(*kv.KeyStep)
	for _, row := range [...]struct {
		rule  Rules
		holds bool
	}{
		{DecimalSums, !adds || add.Decimal},
		{DecimalConditions, steps},
		{KeepsPermanent, !adds || add.KeepPermanent},
		{MeteredWalks, !steps || step.Metered},
		{LazyExpiry, steps && step.Lazy},
		{NoLargeExpiry, steps && step.Pipeline},
		{StampsFields, release.StampedRules.In(level)},
		{TermRules, release.Terms.In(level)},
		{ConditionsFirst, release.ConditionsFirst.In(level)},
		{SkipsValues, release.WholeEdits.In(level)},
		{KeepsEqualExpiry, release.UnchangedExpiry.In(level)},
		{AllLimits, release.WholeLimits.In(level)},
	} {
		if row.holds {
			rules |= row.rule
		}
	}
	return rules
}
