package kv

import (
	"slices"
	"strings"

	"github.com/arionkv/arion/kv/key"
)

// foreignDrop is a drop that another cluster has sent. Each shard there drops at a time of its own,
// and the shards here may be cut differently, so the rule keeps the slots that it was made for.
type foreignDrop struct {
	dropRule
	slots key.Slots
}

// maxForeignDrops bounds these rules in a shard. It is higher than maxDrops because one truncation
// arrives as a rule from each sending shard.
const maxForeignDrops = 4 * maxDrops

// covers reports whether f makes o redundant.
func (f foreignDrop) covers(o foreignDrop) bool {
	return f.dropRule.covers(o.dropRule) && f.slots.Holds(o.slots)
}

// WithForeign is like With for a drop received from another cluster. It returns d itself and true
// if an existing rule covers the drop, as happens when it is delivered twice.
func (d *Drops) WithForeign(set []byte, beforeMS, version uint64, slots key.Slots) (*Drops, bool) {
	rule, next := foreignDrop{dropRule{string(set), beforeMS, version}, slots}, d.shallowCopy()
	if slices.ContainsFunc(next.foreign, func(old foreignDrop) bool { return old.covers(rule) }) {
		return d, true
	}
	next.foreign = slices.DeleteFunc(slices.Clone(next.foreign), rule.covers)
	if len(next.foreign) >= maxForeignDrops {
		return d, false
	}
	next.foreign = slices.Insert(next.foreign, next.firstForeign(rule.set), rule)
	return next, true
}

// HidesRecord is Hides for a record with a stored key. It also counts the drops of other clusters.
func (d *Drops) HidesRecord(stored, set []byte, version, writtenMS uint64) bool {
	if d.Hides(set, version, writtenMS) {
		return true
	}
	return d != nil && len(d.foreign) > 0 &&
		(d.foreignHides(stored, "", version, writtenMS) || d.foreignHides(stored, string(set), version, writtenMS))
}

func (d *Drops) foreignHides(stored []byte, set string, version, writtenMS uint64) bool {
	for i := d.firstForeign(set); i < len(d.foreign) && d.foreign[i].set == set; i++ {
		if f := &d.foreign[i]; f.hides(version, writtenMS) && f.slots.Owns(stored) {
			return true
		}
	}
	return false
}

// firstForeign returns the position of the first rule for set, or where one would be inserted.
func (d *Drops) firstForeign(set string) int {
	i, _ := slices.BinarySearchFunc(d.foreign, set, func(f foreignDrop, set string) int { return strings.Compare(f.set, set) })
	return i
}

// EachDrop calls visit for each truncation; the empty name means all sets.
func (d *Drops) EachDrop(visit func(set string, beforeMS uint64, slots key.Slots)) {
	if d == nil {
		return
	}
	for _, r := range d.rules {
		visit(r.set, r.beforeMS, key.AllSlots)
	}
	for _, f := range d.foreign {
		visit(f.set, f.beforeMS, f.slots)
	}
}
