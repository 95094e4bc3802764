package eval

import (
	"bytes"
	"slices"

	"github.com/google/btree"

	"github.com/arionkv/arion/internal/keyindex"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/record"
)

// Base provides the stored records of one hash key, underneath a Buffer. Fieldless and EagerLimit have the
// same meaning as in object.Store.
type Base interface {
	object.Source
	Fieldless() bool
	EagerLimit(expiry bool) int
}

// A Buffer collects changes to one hash key as a list of effects, and overlays them on the stored records for
// reads. It implements Store and object.Store.
type Buffer struct {
	base  Base
	now   Moment
	rules Rules
	meter *Meter
	names arena
	saved bool // a Savepoint shares the effects slice

	changes

	// These indexes are built lazily from the effects.
	latest  keyindex.Index        // index of the puts and removes by sort key
	puts    *btree.BTreeG[placed] // the puts in effects[:ordered] that have not been superseded
	ordered int
}

type changes struct {
	effects []txn.Effect
	expiry  *txn.Effect // the new expiry of the stored fields, if it has changed; see ExpireFields
	fields  bool        // some effect puts a record that has a sort key
	ranges  []int
	lowest  int    // index of the put with the lowest sort key, or none if there is no put
	floor   []byte // all stored fields below this sort key have been replaced or removed
}

// A Savepoint is a state of a Buffer that Rollback can restore.
type Savepoint changes

const none = keyindex.None

// NewBuffer returns an empty Buffer that enforces no limits.
func NewBuffer(base Base, nowMS uint64) *Buffer {
	return &Buffer{base: base, now: Moment{NowMS: nowMS}, changes: changes{lowest: none}}
}

// Savepoint returns the current state, for a later Rollback.
func (b *Buffer) Savepoint() Savepoint {
	b.saved = true
	return Savepoint(b.changes)
}

// Rollback undoes all changes made since the savepoint. Later savepoints become invalid.
func (b *Buffer) Rollback(to Savepoint) {
	b.changes, b.latest, b.puts, b.ordered = changes(to), keyindex.Index{}, nil, 0
}

// ChangedSince reports whether the Buffer has changed since the savepoint s.
func (b *Buffer) ChangedSince(s Savepoint) bool {
	return len(b.effects) != len(s.effects) || b.expiry != s.expiry
}

// Effects returns the buffered changes. The effect of ExpireFields comes first, so that it applies only to
// the stored fields.
func (b *Buffer) Effects() []txn.Effect {
	if b.expiry == nil || len(b.ranges) > 0 {
		return b.effects
	}
	return append([]txn.Effect{*b.expiry}, b.effects...)
}

// Moment implements Store.
func (b *Buffer) Moment() Moment { return b.now }

// Change implements Store. It never fails.
func (b *Buffer) Change(e txn.Effect) error {
	b.add(e)
	return nil
}

func (b *Buffer) add(e txn.Effect) {
	b.meter.count(&e)
	switch e.Kind {
	case kv.KindRemoveRange:
		b.ranges = append(b.ranges, len(b.effects))
	case kv.KindPut:
		b.fields = b.fields || len(e.SortKey) > 0
		if b.lowest == none || bytes.Compare(e.SortKey, b.effects[b.lowest].SortKey) <= 0 {
			b.lowest = len(b.effects)
		}
	}
	b.effects = keyindex.Append(b.effects, e)
}

// lastEffect returns the index of the last buffered change that affects sortKey. If there is no such change, it
// returns the constant none.
func (b *Buffer) lastEffect(sortKey []byte) int {
	if len(b.effects) == 0 {
		return none
	}
	last := b.latest.Last(sortKey, len(b.effects), func(i int) ([]byte, bool) {
		return b.effects[i].SortKey, b.effects[i].Kind != kv.KindRemoveRange
	})
	return max(last, b.lastRange(sortKey))
}

// lastRange returns the index of the last range removal that covers sortKey. If there is no such removal, it
// returns the constant none.
func (b *Buffer) lastRange(sortKey []byte) int {
	for _, i := range slices.Backward(b.ranges) {
		if e := &b.effects[i]; bytes.Compare(e.SortKey, sortKey) <= 0 && (len(e.Value) == 0 || bytes.Compare(sortKey, e.Value) < 0) {
			return i
		}
	}
	return none
}

// shows returns the record that results from the given effect, and whether that record is live.
func (b *Buffer) shows(effect int) (object.Record, bool) {
	e := &b.effects[effect]
	if e.Kind != kv.KindPut || HeaderAfter(e, record.Header{}).ExpiredAt(record.SecondsAt(b.now.NowMS)) {
		return object.Record{}, false
	}
	return recordOf(e, b.now.NowMS), true
}

// stored returns the stored record r, with any expiry set by ExpireFields applied.
func (b *Buffer) stored(sortKey []byte, r object.Record) object.Record {
	if b.expiry != nil && len(sortKey) > 0 && !r.Over(b.now.NowMS) {
		r.KeyMS = b.expiry.Exact.KeyMS
	}
	return r
}

// Get implements Store and object.Source.
func (b *Buffer) Get(sortKey []byte) (object.Record, bool, error) {
	if i := b.lastEffect(sortKey); i != none {
		r, found := b.shows(i)
		return r, found, nil
	}
	r, found, err := b.base.Get(sortKey)
	if !found {
		return object.Record{}, false, err
	}
	return b.stored(sortKey, r), true, err
}

// firstField is the smallest sort key that a field can have.
var firstField = []byte{0}

// KeyExpiry implements Store.
func (b *Buffer) KeyExpiry() (uint64, error) {
	// all fields have the same key expiry, so a buffered one avoids a scan
	for i := len(b.effects) - 1; i >= 0 && b.fields; i-- {
		if e := &b.effects[i]; e.Kind == kv.KindPut && len(e.SortKey) > 0 {
			if r, found := b.shows(b.lastEffect(e.SortKey)); found && !r.Over(b.now.NowMS) {
				return r.KeyMS, nil
			}
			break
		}
		b.meter.spend(itemCost)
	}
	ms, _, err := KeyExpiry(b, b.now.NowMS)
	return ms, err
}

// KeyExpiry returns the expiry of a hash key, which it reads from the key's first live field.
func KeyExpiry(s object.Source, nowMS uint64) (ms uint64, found bool, err error) {
	err = s.Walk(firstField, false, func(_ []byte, r object.Record) bool {
		if !r.Over(nowMS) {
			ms, found = r.KeyMS, true
		}
		return !found
	})
	return ms, found, err
}

// Fetch implements object.Source. It does nothing, because the stored records must not change while the
// Buffer is in use.
func (*Buffer) Fetch(object.List) error { return nil }

// Put implements object.Store.
func (b *Buffer) Put(name, value []byte, expiry object.Expiry) {
	b.add(txn.Effect{Kind: kv.KindPut, SortKey: b.names.clone(name), Value: value, Exact: expiry})
}

// Delete implements object.Store.
func (b *Buffer) Delete(name []byte) {
	b.add(txn.Effect{Kind: kv.KindRemove, SortKey: b.names.clone(name)})
}

// Fieldless implements object.Store. Its result may differ between replicas, so the result has no effect on the
// amount of work that Walk counts.
func (b *Buffer) Fieldless() bool { return len(b.effects) == 0 && b.base.Fieldless() }

// EagerLimit implements object.Store. Once a step has many effects, the limit drops to 1, so that further
// hash keys are deleted as ranges.
func (b *Buffer) EagerLimit(expiry bool) int {
	if !expiry && b.meter != nil && b.meter.effects > MaxEffects/2 {
		return 1
	}
	return b.base.EagerLimit(expiry)
}

// DeleteFields implements object.Store.
func (b *Buffer) DeleteFields() error {
	return b.Change(txn.Effect{Kind: kv.KindRemoveRange, SortKey: firstField})
}

// ExpireFields implements object.Store. It updates the expiry of the buffered puts, and records an effect for
// the stored fields if any remain.
func (b *Buffer) ExpireFields(keyMS uint64) error {
	if b.rules.Has(NoLargeExpiry) {
		return object.ErrTooMuch
	}
	if b.saved {
		b.effects = slices.Clone(b.effects)
	}
	for i := range b.effects {
		if e := &b.effects[i]; e.Kind == kv.KindPut && len(e.SortKey) > 0 {
			e.Exact.KeyMS = keyMS
		}
	}
	if len(b.ranges) > 0 { // operations only use a range to remove all fields, so no stored field remains
		return nil
	}
	formerMS, found, err := KeyExpiry(b.base, b.now.NowMS)
	if found {
		b.expiry = txn.ExpiryEffect(formerMS, keyMS)
	}
	return err
}
