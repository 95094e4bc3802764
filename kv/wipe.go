package kv

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"github.com/arionkv/arion/kv/key"
)

// Wipe deletes the existing records of a shard whose sort keys match a rule, under all hash keys.
// Like a Drop it only adds a rule to the shard's Drops. It is for tables of model records.
type Wipe struct {
	// Slots is the shard's range when the write was made; see Drop.Slots.
	Slots key.Slots
	WipeRule
}

// WipeRule selects records by their sort keys and, optionally, by the time of their last write.
type WipeRule struct {
	What WhatToWipe
	Name []byte // sort key, or beginning of sort keys
	// Spare is a sort key that stays; empty = none does.
	Spare []byte
	// BeforeMS spares what was written at that time or later, in Unix milliseconds; 0 = nothing.
	BeforeMS uint64
}

// WhatToWipe is how a WipeRule looks at sort keys. The numbers are on disk.
type WhatToWipe uint8

// The ways.
const (
	WipeAll    WhatToWipe = 1
	WipeName   WhatToWipe = 2
	WipePrefix WhatToWipe = 3
)

// valid requires a name for all rules but WipeAll. An empty prefix would match every record, and
// wiping a whole table has to be asked for explicitly.
func (r *WipeRule) valid() bool {
	return r.What >= WipeAll && r.What <= WipePrefix && len(r.Name) <= math.MaxUint16 && len(r.Spare) <= math.MaxUint16 && (r.What == WipeAll) == (len(r.Name) == 0)
}

// Matches reports whether the rule is about a record, by its sort key and the time of its last
// write.
func (r *WipeRule) Matches(sortKey []byte, writtenMS uint64) bool {
	if len(r.Spare) > 0 && bytes.Equal(sortKey, r.Spare) || r.BeforeMS > 0 && writtenMS >= r.BeforeMS {
		return false
	}
	switch r.What {
	case WipeName:
		return bytes.Equal(sortKey, r.Name)
	case WipePrefix:
		return bytes.HasPrefix(sortKey, r.Name)
	}
	return true
}

// covers reports whether r is certain to match every record that o matches.
func (r *WipeRule) covers(o *WipeRule) bool {
	if len(r.Spare) > 0 && !bytes.Equal(r.Spare, o.Spare) || r.BeforeMS > 0 && (o.BeforeMS == 0 || o.BeforeMS > r.BeforeMS) {
		return false
	}
	switch r.What {
	case WipeAll:
		return true
	case WipePrefix:
		return bytes.HasPrefix(o.Name, r.Name) // a WipeAll has no name, and a prefix is never empty
	}
	return o.What == WipeName && bytes.Equal(o.Name, r.Name)
}

// limitedTo returns a copy of the rule that spares whatever was written at beforeMS or later.
func (r *WipeRule) limitedTo(beforeMS uint64) WipeRule {
	limited := *r
	if r.BeforeMS == 0 || r.BeforeMS > beforeMS {
		limited.BeforeMS = beforeMS
	}
	return limited
}

func (r *WipeRule) size() int { return 1 + 8 + 2*blockLen + len(r.Name) + len(r.Spare) }

// AppendTo appends the encoded rule.
func (r *WipeRule) AppendTo(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(append(dst, byte(r.What)), r.BeforeMS)
	return appendBlock(appendBlock(dst, r.Name), r.Spare)
}

func (f *fields) wipeRule() WipeRule {
	return WipeRule{What: WhatToWipe(f.Byte()), BeforeMS: f.u64(), Name: f.block(), Spare: f.block()}
}

// DecodeWipeRule reads an encoded rule, which aliases b. Errors wrap ErrMalformed.
func DecodeWipeRule(b []byte) (WipeRule, error) {
	f := fieldsOf(b)
	r := f.wipeRule()
	if !f.OK() || f.Len() > 0 || !r.valid() {
		return r, ErrMalformed
	}
	return r, nil
}

// Valid implements Write.
func (w *Wipe) Valid() bool { return w.Slots.Valid() && w.valid() }

// Size implements Write.
func (w *Wipe) Size() int { return 1 + 4 + 4 + w.size() }

// AppendTo implements Write.
func (w *Wipe) AppendTo(dst []byte) []byte {
	dst = appendSlots(append(dst, byte(KindWipe)), w.Slots)
	return w.WipeRule.AppendTo(dst)
}

// wiped is a WipeRule in effect. Stored records are compared with it by version (Drops.Wiped).
// Writes that arrive from other clusters have no comparable version, and are compared by time
// (Drops.Outdates).
type wiped struct {
	WipeRule
	version  uint64 // from which on records are not concerned
	beforeMS uint64 // the same for writes of other clusters that come later
	slots    key.Slots
}

func (w *wiped) concerns(stored []byte, writtenMS uint64) bool {
	_, _, sortKey, err := key.DecodeStored(stored)
	return err == nil && w.Matches(sortKey, writtenMS) && w.slots.Owns(stored)
}

// covers reports whether w makes an older rule needless.
func (w *wiped) covers(o *wiped) bool {
	return w.beforeMS >= o.beforeMS && w.slots.Holds(o.slots) && w.WipeRule.covers(&o.WipeRule)
}

// maxWiped bounds the wipe rules of a shard. They are searched linearly for every record that is
// read, until a sweep has removed them.
const maxWiped = 1000

// WithWipe returns a copy of d in which r hides the records older than version. beforeMS is the
// corresponding cutoff for writes from other clusters. The bytes of r are copied. If maxWiped would
// be exceeded, WithWipe returns d and false.
func (d *Drops) WithWipe(r WipeRule, version, beforeMS uint64) (*Drops, bool) {
	return d.withWipe(wiped{r, version, beforeMS, key.AllSlots})
}

// WithForeignWipe is WithWipe for a rule duplicated from another cluster. It applies only to the
// given slots and to records written before beforeMS, so later local writes survive. A rule that is
// delivered again changes nothing.
func (d *Drops) WithForeignWipe(r WipeRule, version, beforeMS uint64, slots key.Slots) (*Drops, bool) {
	next := wiped{r.limitedTo(beforeMS), version, beforeMS, slots}
	if d != nil && slices.ContainsFunc(d.wiped, func(old wiped) bool { return old.covers(&next) }) {
		return d, true // it has come before
	}
	return d.withWipe(next)
}

// withWipe returns a copy of d with w added and the rules that w supersedes removed.
func (d *Drops) withWipe(w wiped) (*Drops, bool) {
	next := d.shallowCopy()
	next.wiped = slices.DeleteFunc(slices.Clone(next.wiped), func(old wiped) bool { return w.covers(&old) })
	if len(next.wiped) >= maxWiped {
		return d, false
	}
	w.Name, w.Spare = bytes.Clone(w.Name), bytes.Clone(w.Spare)
	next.wiped = append(next.wiped, w)
	return next, true
}

// KeepingWipes returns d, which is former with one more wipe, and with the wipes up to a version that this one has
// replaced. A wipe by age does not take their place for records whose write time is replaced in between. If maxWiped
// would be exceeded, KeepingWipes returns former and false.
func (d *Drops) KeepingWipes(former *Drops, upTo uint64) (*Drops, bool) {
	if d == former || former == nil || d.wiped[len(d.wiped)-1].BeforeMS == 0 {
		return d, true
	}
	added, next := d.wiped[len(d.wiped)-1], d.shallowCopy()
	next.wiped = slices.DeleteFunc(slices.Clone(former.wiped), func(old wiped) bool { return old.version > upTo && added.covers(&old) })
	if len(next.wiped) >= maxWiped {
		return former, false
	}
	next.wiped = append(next.wiped, added)
	return next, true
}

// Wiped reports whether a record of model records is gone. stored is its key, version and
// writtenMS are those of its last write.
func (d *Drops) Wiped(stored []byte, version, writtenMS uint64) bool {
	return d != nil && d.WipedBy(math.MaxUint64, stored, version, writtenMS)
}

// WipedBy is Wiped for the wipes up to the version upTo.
func (d *Drops) WipedBy(upTo uint64, stored []byte, version, writtenMS uint64) bool {
	if d == nil {
		return false
	}
	for i := range d.wiped {
		if w := &d.wiped[i]; version < w.version && w.version <= upTo && w.concerns(stored, writtenMS) {
			return true
		}
	}
	return false
}

// Outdates reports whether a write duplicated from another cluster predates a wipe that covers its
// record. Applying it would bring the wiped record back.
func (d *Drops) Outdates(stored []byte, writtenMS uint64) bool {
	if d == nil {
		return false
	}
	for i := range d.wiped {
		if writtenMS < d.wiped[i].beforeMS && d.wiped[i].concerns(stored, writtenMS) {
			return true
		}
	}
	return false
}

// EachWipe calls visit for each rule with the time before which it concerns records.
func (d *Drops) EachWipe(visit func(r WipeRule, beforeMS uint64, slots key.Slots)) {
	if d == nil {
		return
	}
	for _, w := range d.wiped {
		visit(w.WipeRule, w.beforeMS, w.slots)
	}
}
