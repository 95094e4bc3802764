// Package deferred lets a single log entry delete many records of a hash key, or set their expiry, without
// visiting them.
//
// The entry only adds a [Rule] to the shard's state. From then on, every reader sees the older records with
// the rule applied: apply uses [Rules.Resolve], and all other readers use a [View] of the engine. The leader
// later rewrites the records in short steps, and then drops the rule.
//
// See docs/design/0047-large-keys.md.
package deferred

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/record"
)

// Rule is a deferred change to the records in a span. It applies to the records that are older than the rule
// and were live when it was created. The span is within one hash key. The bytes of its keys are never
// modified.
type Rule struct {
	kv.Span
	// Version is the lowest record version to which the rule does not apply. After a restore, rules of other
	// hash keys may have the same version; see Is.
	Version uint64
	// SinceMS is the rule's creation time, in Unix milliseconds.
	SinceMS uint64
	// StampMS, if not 0, makes the rule count as a write to its records: they take the rule's version, and
	// StampMS as their write time.
	StampMS uint64
	// Removes means that the rule deletes the records. Otherwise it sets the expiry of their hash key to KeyMS;
	// see object.Expiry.
	Removes bool
	KeyMS   uint64
	// Owed means that the change to each record still has to be reported to the change feed or to another
	// cluster.
	Owed bool
	// Mixed means that the span may also contain live records to which the rule does not apply.
	Mixed bool
	// HoldMS, if not 0, is the time from which the stored records may appear expired although the rule keeps
	// them alive. Compactions must not drop records based on a later time.
	HoldMS uint64

	// Cursor is the key at which the pass over the records resumes, or empty if no pass is in progress.
	Cursor []byte
	// Final means that the current pass writes the rule's effect into the records and then drops the rule. A
	// pass that is not final only removes the old expiry from the records, after which HoldMS is set to
	// NextHoldMS.
	Final      bool
	NextHoldMS uint64
}

// Prefix returns the common prefix of all stored keys of the rule's hash key.
func (r *Rule) Prefix() []byte {
	_, _, sortKey, _ := key.DecodeStored(r.Lower)
	return r.Lower[:len(r.Lower)-len(sortKey)]
}

// HashKey returns the rule's hash key.
func (r *Rule) HashKey() []byte {
	_, hashKey, _, _ := key.DecodeStored(r.Lower)
	return hashKey
}

// Is reports whether r and other are the same rule, possibly in different states.
func (r *Rule) Is(other *Rule) bool {
	return r.Version == other.Version && bytes.Equal(r.Lower, other.Lower)
}

// Stamped reports whether the rule has a StampMS, which is the case from release.StampedRules onwards.
func (r *Rule) Stamped() bool { return r.StampMS != 0 }

// Covers reports whether the rule applies to a record.
func (r *Rule) Covers(stored []byte, h *record.Header) bool {
	switch {
	case h.Index >= r.Version || !r.Has(stored):
		return false
	case r.Removes:
		return !h.ExpiredAt(record.SecondsAt(r.SinceMS))
	}
	return !h.Expiry().Over(r.SinceMS)
}

// EmptyAt reports whether the span is guaranteed to contain no live record at time ms.
func (r *Rule) EmptyAt(ms uint64) bool {
	if r.Removes {
		return !r.Mixed && ms > 0 && ms >= record.StartMS(record.SecondsAt(r.SinceMS))
	}
	return !r.Mixed && r.KeyMS != 0 && r.KeyMS < ms
}

// Extend merges r with a later rule, and returns a single rule that has the same effect as the two. It returns
// false if they cannot be merged. Both must be rules that set an expiry. The lastWipe argument is the version of
// the shard's newest wipe (bulk delete).
func (r Rule) Extend(later *Rule, lastWipe uint64) (Rule, bool) {
	if r.Stamped() && (!later.Stamped() || lastWipe > r.Version) { // the wipe must still see the earlier stamp
		return r, false
	}
	if r.Removes || r.Owed || later.Owed || r.Mixed || r.EmptyAt(later.SinceMS) || later.SinceMS < r.SinceMS {
		return r, false
	}
	// Records written between the two rules contain a copy of the previous expiry.
	r.HoldMS, r.NextHoldMS = Earlier(r.HoldMS, r.KeyMS), Earlier(r.NextHoldMS, r.KeyMS)
	r.Version, r.StampMS, r.KeyMS, r.Final = later.Version, later.StampMS, later.KeyMS, false
	return r, true
}

// Earlier returns the earlier of two times, where 0 means never.
func Earlier(a, b uint64) uint64 {
	if a == 0 || b == 0 {
		return a | b
	}
	return min(a, b)
}

// holdMS is how long a rule may prevent compactions from dropping expired records. A hash key whose expiry is
// renewed continually is rewritten at most once in this period.
const holdMS = 60_000

// atOnce is the dueMS value of a rule that is due immediately.
const atOnce = 1

// dueMS returns the time at which the leader should start rewriting the records that this rule covers. It does
// not take other rules into account.
func (r *Rule) dueMS() uint64 {
	if r.Owed || r.Removes || r.Reserves() || len(r.Cursor) > 0 || r.KeyMS == 0 && r.HoldMS == 0 {
		return atOnce
	}
	var held, expired uint64
	if r.HoldMS != 0 {
		held = r.HoldMS + holdMS
	}
	if r.KeyMS != 0 {
		expired = r.KeyMS + 1000 // expired also for readers that use whole seconds
	}
	return Earlier(held, expired)
}

// flags returns pointers to the rule's boolean fields, in the order of their bits in the encoding, lowest first.
// This order is part of the stored format, as is the order in the numbers and keys methods.
func (r *Rule) flags() [4]*bool { return [...]*bool{&r.Removes, &r.Owed, &r.Mixed, &r.Final} }

// stampedFlag is the bit in an encoded rule that indicates that StampMS is stored. It follows the bits listed by
// Rule.flags.
const stampedFlag = 1 << 4

func (r *Rule) numbers(flags byte) []*uint64 {
	all := []*uint64{&r.Version, &r.SinceMS, &r.KeyMS, &r.HoldMS, &r.NextHoldMS, &r.StampMS}
	if flags&stampedFlag == 0 {
		return all[:len(all)-1]
	}
	return all
}

func (r *Rule) keys() [3]*[]byte { return [...]*[]byte{&r.Lower, &r.Upper, &r.Cursor} }

// AppendTo appends the encoded rule to dst. Numbers are uvarints, and each key has a length prefix.
//
//	flags u8 │ version │ since │ key expiry │ hold │ next hold │ stamp, if any │ lower │ upper │ cursor
func (r *Rule) AppendTo(dst []byte) []byte {
	var flags byte
	for i, set := range r.flags() {
		if *set {
			flags |= 1 << i
		}
	}
	if r.Stamped() {
		flags |= stampedFlag
	}
	dst = append(dst, flags)
	for _, n := range r.numbers(flags) {
		dst = binary.AppendUvarint(dst, *n)
	}
	for _, k := range r.keys() {
		dst = append(binary.AppendUvarint(dst, uint64(len(*k))), *k...)
	}
	return dst
}

// ErrMalformed means that the input is not a valid encoded rule.
var ErrMalformed = errors.New("malformed rule")

// CutRule decodes the rule at the start of b, and returns the remaining bytes. The rule's keys are copied.
func CutRule(b []byte) (r Rule, rest []byte, err error) {
	if len(b) == 0 || b[0] >= stampedFlag<<1 {
		return r, nil, ErrMalformed
	}
	for i, set := range r.flags() {
		*set = b[0]&(1<<i) != 0
	}
	numbers := r.numbers(b[0])
	b = b[1:]
	for _, n := range numbers {
		var width int
		if *n, width = binary.Uvarint(b); width <= 0 {
			return r, nil, ErrMalformed
		}
		b = b[width:]
	}
	for _, k := range r.keys() {
		n, width := binary.Uvarint(b)
		if width <= 0 || n > uint64(len(b)-width) {
			return r, nil, ErrMalformed
		}
		*k, b = append([]byte(nil), b[width:width+int(n)]...), b[width+int(n):]
	}
	if _, _, _, err := key.DecodeStored(r.Lower); err != nil || r.Empty() || bytes.Compare(r.Upper, key.Successor(r.Prefix())) > 0 {
		return r, nil, ErrMalformed
	}
	return r, b, nil
}
