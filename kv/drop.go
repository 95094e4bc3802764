package kv

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"math"
	"slices"
	"sort"

	"github.com/arionkv/arion/kv/key"
)

// Drop truncates one set, or all sets, in a shard of a table of model bins. It adds a rule to the
// shard's Drops instead of deleting records one by one.
type Drop struct {
	// Slots is the shard's range when the write was made. The write is rejected if a split has
	// taken some of these slots away since.
	Slots key.Slots
	// BeforeMS is the cutoff in Unix milliseconds: records written before it are dropped. Zero
	// means now.
	BeforeMS uint64
	// Set names the set to truncate, in at most 255 bytes. Empty means all sets.
	Set []byte
}

// Valid implements Write.
func (d *Drop) Valid() bool { return d.Slots.Valid() && len(d.Set) <= math.MaxUint8 }

// Size implements Write.
func (d *Drop) Size() int { return 1 + 4 + 4 + 8 + len(d.Set) }

// AppendTo implements Write.
func (d *Drop) AppendTo(dst []byte) []byte {
	dst = appendSlots(append(dst, byte(KindDrop)), d.Slots)
	return append(binary.BigEndian.AppendUint64(dst, d.BeforeMS), d.Set...)
}

// Drops holds the bulk deletions that are in effect in a shard. Like range tombstones, they hide
// records that may still be stored, so whatever reads a record must consult them. There are three
// kinds of rule: truncated sets (Drop), sets truncated in another cluster (foreigndrop.go), and
// deletions by sort key (Wipe).
//
// A Drops is immutable and can be shared between goroutines; the With methods return a modified
// copy. A nil *Drops is empty and is a valid receiver for every method except AppendTo.
//
// A rule lives in three stages. Apply adds it, which takes effect at once. The leader's sweep then
// deletes the hidden records through the log. The last step of that sweep removes the rule (see
// After), and passes it to the shard's SweptRules, where duplication can still find it.
type Drops struct {
	rules   []dropRule // by set, then by version; those of all sets come first, with the empty name
	wiped   []wiped
	foreign []foreignDrop // by set
}

// dropRule hides the records of a set that are older than the rule by both time and version. The
// version protects records that were written after the rule by a clock that had been set back.
type dropRule struct {
	set               string
	beforeMS, version uint64
}

func (r *dropRule) hides(version, writtenMS uint64) bool {
	return writtenMS < r.beforeMS && version < r.version
}

// covers reports whether r makes an older rule redundant.
func (r *dropRule) covers(old dropRule) bool {
	return (r.set == "" || r.set == old.set) && r.beforeMS >= old.beforeMS
}

// maxDrops bounds the truncations in effect in a shard. All rules are stored in one row, which is
// rewritten whenever one of them changes.
const maxDrops = 4096

// ErrTooManyRules is the error for a wipe or truncation that a shard has no room for.
var ErrTooManyRules = fmt.Errorf("%w: a shard has reached its limit on pending wipes or truncations; "+
	"run doctor on its cluster to see what they are waiting for", ErrBusy)

// Usage returns how full the fullest kind of rule is, as a fraction of its limit.
func (d *Drops) Usage() float64 {
	if d == nil {
		return 0
	}
	return max(float64(len(d.rules))/maxDrops, float64(len(d.foreign))/maxForeignDrops, float64(len(d.wiped))/maxWiped)
}

// Hides reports whether a local truncation hides a record of set. version and writtenMS are those
// of the record's last write. Readers use HidesRecord, which also knows the truncations of other
// clusters.
func (d *Drops) Hides(set []byte, version, writtenMS uint64) bool {
	if d == nil || len(d.rules) == 0 {
		return false
	}
	return d.setHides("", version, writtenMS) || d.setHides(string(set), version, writtenMS)
}

func (d *Drops) setHides(set string, version, writtenMS uint64) bool {
	for i := d.end(set) - 1; i >= 0 && d.rules[i].set == set; i-- {
		if d.rules[i].hides(version, writtenMS) {
			return true
		}
	}
	return false
}

// end returns the position behind the rules for set, where the next one belongs.
func (d *Drops) end(set string) int {
	return sort.Search(len(d.rules), func(i int) bool { return d.rules[i].set > set })
}

// shallowCopy returns a Drops that shares its lists with d. A list must be cloned before it is
// changed, because readers may be using d.
func (d *Drops) shallowCopy() *Drops { return new(*cmp.Or(d, &Drops{})) }

// With returns a copy of d that also hides the records of set written before beforeMS and version.
// An empty set stands for all sets. If maxDrops would be exceeded, With returns d and false.
//
// The new rule replaces those that it makes redundant. One with a later cutoff stays beside it:
// merging the two would hide records that a clock which was set back has written between them.
func (d *Drops) With(set []byte, beforeMS, version uint64) (*Drops, bool) {
	rule, next := dropRule{string(set), beforeMS, version}, d.shallowCopy()
	next.rules = slices.DeleteFunc(slices.Clone(next.rules), rule.covers)
	if len(next.rules) >= maxDrops {
		return d, false
	}
	next.rules = slices.Insert(next.rules, next.end(rule.set), rule)
	return next, true
}

// Newest returns the version of the latest rule of any kind, or 0 if there is none. A sweep that
// has worked by d may forget the rules up to this version, and no later ones.
func (d *Drops) Newest() (version uint64) {
	if d == nil {
		return 0
	}
	for i := range d.rules {
		version = max(version, d.rules[i].version)
	}
	for i := range d.wiped {
		version = max(version, d.wiped[i].version)
	}
	for i := range d.foreign {
		version = max(version, d.foreign[i].version)
	}
	return version
}

// After returns the rules newer than version, or nil if there are none. The records hidden by the
// older rules must have been deleted from storage, or they would reappear.
func (d *Drops) After(version uint64) *Drops {
	if d == nil {
		return nil
	}
	next := &Drops{
		rules:   slices.DeleteFunc(slices.Clone(d.rules), func(r dropRule) bool { return r.version <= version }),
		wiped:   slices.DeleteFunc(slices.Clone(d.wiped), func(w wiped) bool { return w.version <= version }),
		foreign: slices.DeleteFunc(slices.Clone(d.foreign), func(f foreignDrop) bool { return f.version <= version }),
	}
	if len(next.rules)+len(next.wiped)+len(next.foreign) == 0 {
		return nil
	}
	return next
}

// Digest returns a hash of all rules, or 0 for nil. It is the same on all replicas and after a
// restart, so a sweep can tell by it whether there is new work.
func (d *Drops) Digest() uint64 {
	if d == nil {
		return 0
	}
	h := fnv.New64a()
	h.Write(d.AppendTo(nil))
	return h.Sum64()
}

// AppendTo appends the stored form: the number of drops u32, for each its time u64, its version
// u64 and its name with the length u8 in front; the same for the drops of other clusters, each with
// its slots 2 × u32 behind it; then for each wipe its version u64, time u64, slots 2 × u32 and rule.
func (d *Drops) AppendTo(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(d.rules)))
	for _, r := range d.rules {
		dst = r.appendTo(dst)
	}
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(d.foreign)))
	for _, f := range d.foreign {
		dst = appendSlots(f.appendTo(dst), f.slots)
	}
	for i := range d.wiped {
		w := &d.wiped[i]
		dst = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, w.version), w.beforeMS)
		dst = appendSlots(dst, w.slots)
		dst = w.AppendTo(dst)
	}
	return dst
}

func (r *dropRule) appendTo(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, r.beforeMS), r.version)
	return append(append(dst, byte(len(r.set))), r.set...)
}

// DecodeDrops reads the stored form. Errors wrap ErrMalformed.
func DecodeDrops(b []byte) (*Drops, error) {
	var d *Drops
	f := fieldsOf(b)
	for n := f.u32(); n > 0 && f.OK(); n-- {
		before := f.u64()
		version := f.u64()
		set := f.Bytes(uint64(f.Byte()))
		d, _ = d.With(set, before, version)
	}
	for n := f.u32(); n > 0 && f.OK(); n-- {
		d = d.shallowCopy()
		rule := dropRule{beforeMS: f.u64(), version: f.u64(), set: string(f.Bytes(uint64(f.Byte())))}
		d.foreign = append(d.foreign, foreignDrop{rule, f.slots()})
	}
	for f.Len() > 0 {
		w := wiped{version: f.u64(), beforeMS: f.u64(), slots: f.slots()}
		if w.WipeRule = f.wipeRule(); !w.valid() || !w.slots.Valid() {
			return nil, ErrMalformed
		}
		w.Name, w.Spare = bytes.Clone(w.Name), bytes.Clone(w.Spare)
		d = cmp.Or(d, &Drops{})
		d.wiped = append(d.wiped, w) // also beside a rule that it covers; see KeepingWipes
	}
	if !f.OK() {
		return nil, ErrMalformed
	}
	return d, nil
}
