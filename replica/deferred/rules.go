package deferred

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// buckets is the maximum number of buckets. A shard's rules are distributed over the buckets by slot. Each
// bucket is searched linearly, and is stored as one row.
const buckets = 64

// BucketLimits defines the number and capacity of the rule buckets.
type BucketLimits struct {
	// Used is the number of buckets in use, a power of two.
	Used int
	// Crowded is the number of rules in a bucket above which the oldest rules become due immediately.
	Crowded int
	// Full is the number of rules at which a bucket stops accepting rules from new writes.
	Full int
}

// Buckets affects the results of apply, so it must never change. Only tests modify it, before any replica
// opens, to make the rules of a few hash keys share a bucket.
var Buckets = BucketLimits{Used: buckets, Crowded: 16, Full: 64}

// Rules is the set of rules of one shard. It is immutable, and can be shared between goroutines. A nil *Rules
// is the empty set, and is a valid receiver.
type Rules struct {
	buckets [buckets]*bucket
	summary
}

// bucket holds one or more rules, oldest first.
type bucket struct {
	rules []Rule
	summary
}

// summary holds the earliest times among a set of rules. Each field is the minimum over the rules, or 0 if no
// rule has such a time.
type summary struct {
	holdMS, dueMS uint64
	owedMS        uint64 // minimum SinceMS of the rules with Owed set
}

func (s *summary) add(o summary) {
	*s = summary{Earlier(s.holdMS, o.holdMS), Earlier(s.dueMS, o.dueMS), Earlier(s.owedMS, o.owedMS)}
}

func bucketOf(stored []byte) int { return int(stored[1]) & (Buckets.Used - 1) }

// Near returns the rules in the bucket of a stored key, oldest first. They include all rules for that key.
// The caller must not modify them.
func (rs *Rules) Near(stored []byte) []Rule {
	if rs == nil || len(stored) < key.SlotLen || rs.buckets[bucketOf(stored)] == nil {
		return nil
	}
	return rs.buckets[bucketOf(stored)].rules
}

// Edit returns a copy of the rule set in which one bucket is modified: the bucket that the given stored key
// belongs to. The callback receives a copy of that bucket's rules, and returns the rules that replace them.
func (rs *Rules) Edit(stored []byte, change func([]Rule) []Rule) *Rules {
	next := new(Rules)
	if rs != nil {
		next.buckets = rs.buckets
	}
	next.buckets[bucketOf(stored)] = newBucket(change(slices.Clone(rs.Near(stored))))
	return next.summarised()
}

// EditAll is like Edit, but calls change for every non-empty bucket.
func (rs *Rules) EditAll(change func([]Rule) []Rule) *Rules {
	if rs == nil {
		return nil
	}
	next := new(Rules)
	for i, b := range rs.buckets {
		if b != nil {
			next.buckets[i] = newBucket(change(slices.Clone(b.rules)))
		}
	}
	return next.summarised()
}

// Mixed returns a copy of the rules in which every rule has its Mixed field set. Use it after records have been
// added to the shard without being checked against the rules.
func (rs *Rules) Mixed() *Rules {
	return rs.EditAll(func(list []Rule) []Rule {
		for i := range list {
			list[i].Mixed = true
		}
		return list
	})
}

// Within returns the rules that belong to the given slots.
func (rs *Rules) Within(slots key.Slots) *Rules {
	return rs.EditAll(func(list []Rule) []Rule {
		return slices.DeleteFunc(list, func(r Rule) bool { return !slots.Owns(r.Lower) })
	})
}

// With returns the rules with r added as the newest rule.
func (rs *Rules) With(r Rule) *Rules {
	return rs.Edit(r.Lower, func(list []Rule) []Rule { return append(list, r) })
}

// Without returns the rules without r.
func (rs *Rules) Without(r *Rule) *Rules {
	return rs.Edit(r.Lower, func(list []Rule) []Rule {
		return slices.DeleteFunc(list, func(old Rule) bool { return old.Is(r) })
	})
}

// all is an iterator over the rules.
func (rs *Rules) all(yield func(*Rule) bool) {
	for i := range buckets {
		for b, j := rs.bucket(i), 0; b != nil && j < len(b.rules); j++ {
			if !yield(&b.rules[j]) {
				return
			}
		}
	}
}

func newBucket(rules []Rule) *bucket {
	if len(rules) == 0 {
		return nil
	}
	b := &bucket{rules: rules}
	for i := range rules {
		s := summary{holdMS: rules[i].HoldMS, dueMS: b.dueMSOf(i)}
		if rules[i].Owed {
			s.owedMS = max(rules[i].SinceMS, 1)
		}
		b.add(s)
	}
	return b
}

// pressed reports whether rule i should be completed soon, either to make room in the bucket or because a
// later rule of the same hash key is waiting for it.
func (b *bucket) pressed(i int) bool {
	prefix := b.rules[i].Prefix()
	return i < len(b.rules)-Buckets.Crowded || slices.ContainsFunc(b.rules[i+1:], func(r Rule) bool { return bytes.HasPrefix(r.Lower, prefix) })
}

func (b *bucket) dueMSOf(i int) uint64 {
	if b.pressed(i) {
		return atOnce
	}
	return b.rules[i].dueMS()
}

func (rs *Rules) summarised() *Rules {
	if rs.buckets == [buckets]*bucket{} {
		return nil
	}
	for _, b := range rs.buckets {
		if b != nil {
			rs.add(b.summary)
		}
	}
	return rs
}

// Full reports whether the bucket of a stored key is full, in which case a write to its hash key cannot be
// deferred.
func (rs *Rules) Full(stored []byte) bool { return len(rs.Near(stored)) >= Buckets.Full }

// Oldest returns the oldest rule of the hash key with the given prefix, or nil. The second result is true if the
// rule should be completed soon.
func (rs *Rules) Oldest(prefix []byte) (r *Rule, pressed bool) {
	near := rs.Near(prefix)
	for i := range near {
		if bytes.HasPrefix(near[i].Lower, prefix) {
			return &near[i], rs.buckets[bucketOf(prefix)].pressed(i)
		}
	}
	return nil, false
}

// Due returns the rules whose records are due to be rewritten in the background at time nowMS. The caller must
// not modify the rules.
func (rs *Rules) Due(nowMS uint64) (due []*Rule) {
	if rs == nil || rs.dueMS > nowMS {
		return nil
	}
	for _, b := range rs.buckets {
		for i := 0; b != nil && b.dueMS <= nowMS && i < len(b.rules); i++ {
			if b.dueMSOf(i) <= nowMS {
				due = append(due, &b.rules[i])
			}
		}
	}
	return due
}

// HoldMS returns the earliest Rule.HoldMS, or 0.
func (rs *Rules) HoldMS() uint64 {
	if rs == nil {
		return 0
	}
	return rs.holdMS
}

// OwedSinceMS returns the creation time of the oldest rule in the given slots whose changes have not all been
// reported yet (see Rule.Owed). It returns 0 if there is no such rule.
func (rs *Rules) OwedSinceMS(slots key.Slots) (ms uint64) {
	if !rs.OwesAny() {
		return 0
	}
	for _, b := range rs.buckets {
		for i := 0; b != nil && b.owedMS != 0 && i < len(b.rules); i++ {
			if r := &b.rules[i]; r.Owed && slots.Owns(r.Lower) {
				ms = Earlier(ms, max(r.SinceMS, 1))
			}
		}
	}
	return ms
}

// OwesAny reports whether any rule still has changes to report to the change feed or to another cluster; see
// Rule.Owed.
func (rs *Rules) OwesAny() bool { return rs != nil && rs.owedMS != 0 }

// Effect is the combined result of applying the rules to a record.
type Effect struct {
	Covered bool // at least one rule applies to the record
	Removed bool
	// Owed is the last applicable rule that has Owed set, or nil.
	Owed *Rule
}

// Resolve applies the rules to the header of a stored record, updating its expiry, version and write time.
func (rs *Rules) Resolve(stored []byte, h *record.Header, wipes Wipes) (e Effect) {
	near := rs.Near(stored)
	for i := 0; i < len(near) && !e.Removed; i++ {
		r := &near[i]
		if !r.Covers(stored, h) || r.Stamped() && wipes.precede(r, stored, h) {
			continue
		}
		if e.Covered, e.Removed = true, r.Removes; r.Owed {
			e.Owed = r
		}
		if !r.Removes {
			h.SetExpiry(object.Expiry{OwnMS: h.Expiry().OwnMS, KeyMS: r.KeyMS})
		}
		if r.Stamped() {
			h.Index, h.WriteTimeMS, h.Origin = r.Version, r.StampMS, record.Origin{}
		}
	}
	return e
}

// Prepare adjusts the iterator options o to take the rules into account. The iterator will skip spans in which a
// rule has left no live record. It will still return records whose stored expiry has passed but has been
// extended by a rule. Prepare reports whether any rule overlaps the iterator's key range.
func (rs *Rules) Prepare(o *engine.IterOptions) (concerned bool) {
	if rs == nil {
		return false
	}
	walk, among, goneAtMS := kv.Span{Lower: o.Lower, Upper: o.Upper}, rs.buckets[:], o.GoneAtMS
	if o.Upper == nil {
		walk.Upper = engine.InternalPrefix
	}
	if slots := walk.Slots(); slots.To == slots.From+1 && len(o.Lower) >= key.SlotLen {
		among = among[bucketOf(o.Lower):][:1]
	}
	for _, b := range among {
		for i := 0; b != nil && i < len(b.rules); i++ {
			switch r := &b.rules[i]; {
			case r.And(walk).Empty():
				continue
			case r.EmptyAt(goneAtMS):
				o.Skip = append(slices.Clip(o.Skip), r.Span)
			case r.HoldMS != 0:
				o.GoneAtMS = min(o.GoneAtMS, r.HoldMS)
			}
			concerned = true
		}
	}
	return concerned
}

// usedKey is the key of the row that holds a bitmap of the non-empty buckets. The key of a bucket's row is
// usedKey followed by the bucket number.
var usedKey = slices.Concat(engine.InternalPrefix, []byte("pending"))

func bucketKey(i int) []byte { return append(slices.Clip(usedKey), byte(i)) }

func (rs *Rules) bucket(i int) *bucket {
	if rs == nil {
		return nil
	}
	return rs.buckets[i]
}

func (rs *Rules) used() (bits uint64) {
	for i := range buckets {
		if rs.bucket(i) != nil {
			bits |= 1 << i
		}
	}
	return bits
}

// Replace adds writes to the batch b that store rs in place of the previous rules. The first argument is the set
// of rules that is currently in storage. Only the rows that differ are written, in key order.
func (rs *Rules) Replace(stored *Rules, b *engine.Batch) {
	if rs == stored {
		return
	}
	if rs == nil {
		b.Delete(usedKey)
	} else if used := rs.used(); used != stored.used() {
		b.PutHeader(usedKey, record.Header{}, binary.BigEndian.AppendUint64(nil, used))
	}
	for i := range buckets {
		switch now := rs.bucket(i); {
		case now == stored.bucket(i):
		case now == nil:
			b.Delete(bucketKey(i))
		default:
			var value []byte
			for j := range now.rules {
				value = now.rules[j].AppendTo(value)
			}
			b.PutHeader(bucketKey(i), record.Header{}, value)
		}
	}
}

// Load reads the stored rules using get, which is normally engine.Engine.Get. If the rules are written
// concurrently, the result may mix two states.
func Load(get func(key, dst []byte) ([]byte, bool, error)) (*Rules, error) {
	read := func(k []byte) ([]byte, error) {
		stored, found, err := get(k, nil)
		if err != nil || !found {
			return nil, err
		}
		_, value, err := record.Decode(stored)
		return value, damaged(err)
	}
	used, err := read(usedKey)
	switch {
	case err != nil || used == nil:
		return nil, err
	case len(used) != 8:
		return nil, damaged(ErrMalformed)
	}
	rs := new(Rules)
	for i := range buckets {
		if binary.BigEndian.Uint64(used)&(1<<i) == 0 {
			continue
		}
		value, err := read(bucketKey(i))
		if err == nil {
			rs.buckets[i], err = decodeBucket(value)
		}
		if err != nil {
			return nil, err
		}
	}
	return rs.summarised(), nil
}

func decodeBucket(value []byte) (*bucket, error) {
	var rules []Rule
	for len(value) > 0 {
		r, rest, err := CutRule(value)
		if err != nil {
			return nil, damaged(err)
		}
		rules, value = append(rules, r), rest
	}
	return newBucket(rules), nil
}

func damaged(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("load deferred changes: %w: %w", engine.ErrCorruption, err)
}
