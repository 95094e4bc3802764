package kv

import (
	"encoding/binary"

	"github.com/arionkv/arion/kv/key"
)

// Operation is implemented by every Write and every Query, and describes which records it accesses. Routing,
// access control, hot key detection and the audit log depend only on this interface, so a new kind of
// operation does not compile until it supports all of them.
type Operation interface {
	// Place returns the location of the operation's records. The result shares memory with the operation.
	Place() Place
	// Visit calls v.Key for each key that the operation names, and v.Reach for each group of records that it
	// accesses without naming their keys.
	Visit(v Visitor)
}

// Scope classifies the set of records that an operation accesses.
type Scope uint8

// The scopes.
const (
	AnyKeys    Scope = iota // records of any number of hash keys, or keys of an ordered table
	OneHashKey              // the records of Place.HashKey (records model)
	OneDigest               // the record whose digest is Place.HashKey (bins model)
	ByRule                  // all records that match a rule, within a range of slots
)

// Place is the location of the records that an operation accesses.
type Place struct {
	// HashKey is set for the scopes OneHashKey and OneDigest.
	HashKey []byte
	Scope   Scope

	routing routing
	slot    uint16
}

// routing specifies how the slot of a Place is determined.
type routing uint8

const (
	unrouted routing = iota
	bySlot
	byHashKey // the hash is computed on demand
)

// Slot returns the slot by which to route the operation to a shard. The operation must be valid, and must be for
// a table of the records model. If the operation spans several shards, the slot is in the first of those shards.
// The ok result is false if the operation does not determine a slot, so that the client has to choose the shard.
func (p Place) Slot() (slot uint16, ok bool) {
	if p.routing == byHashKey {
		return key.SlotOf(key.Hash(p.HashKey, nil)), true
	}
	return p.slot, p.routing == bySlot
}

// SlotOfKey returns the slot prefix of a stored key. ok is false if the key is too short.
func SlotOfKey(stored []byte) (slot uint16, ok bool) {
	if len(stored) < key.SlotLen {
		return 0, false
	}
	return binary.BigEndian.Uint16(stored), true
}

func placeAt(slot uint16, ok bool) Place {
	if !ok {
		return Place{}
	}
	return Place{routing: bySlot, slot: slot}
}

func placeOfKey(stored []byte) Place {
	p := placeAt(SlotOfKey(stored))
	_, p.HashKey, _, _ = key.DecodeStored(stored)
	p.Scope = OneHashKey
	return p
}

func placeOfHashKey(hashKey []byte) Place {
	return Place{HashKey: hashKey, Scope: OneHashKey, routing: byHashKey}
}

func placeOfDigest(stored []byte) Place {
	return Place{HashKey: stored[min(key.SlotLen, len(stored)):], Scope: OneDigest}
}

// HashKeyOf returns the hash key whose records w changes, or the record's digest in a table of the bins
// model. The result is empty for writes that can affect many hash keys, such as an Update or a Wipe. It
// shares memory with w.
func HashKeyOf(w Write) []byte {
	if w == nil {
		return nil
	}
	return w.Place().HashKey
}

// Visitor receives the keys that Operation.Visit reports. It must not retain the byte slices. It is an
// interface because a closure would cost an allocation per request.
type Visitor interface {
	// Key is called for each key that the operation names. The key may be empty.
	Key(form KeyForm, k []byte)
	// Reach is called for each group of records that the operation accesses without naming their keys.
	Reach(r Reach)
}

// KeyForm specifies how a key is encoded.
type KeyForm uint8

// The key encodings.
const (
	AsHashKey KeyForm = iota // a hash key or a digest
	AsStored                 // a complete stored key
	AsOrdered                // a key of an ordered table; see key.AppendOrdered
)

// Reach is a group of records that an operation reads or deletes.
type Reach struct {
	Kind ReachKind
	Span Span
	ID   uint64
	Rule WipeRule
	Set  []byte
}

// ReachKind specifies whether an operation reads or deletes the records that a Reach describes. It also
// determines which fields of the Reach identify those records.
type ReachKind uint8

// The kinds of Reach.
const (
	ReadsSpan      ReachKind = iota + 1 // the stored keys in Span
	ReadsIndex                          // the records that index ID points to
	ReadsCursor                         // the next page of the open scan ID
	DeletesByRule                       // the records that match Rule
	DeletesSet                          // the records in Set, or all records if Set is empty
	DeletesOrdered                      // the keys in Span, encoded AsOrdered
	DeletesMissing                      // the stored keys in Span that are missing from a copy
)

// Space describes the disk space that a write needs.
type Space struct {
	// ValueBytes is the total size of the values that the write stores verbatim. The table's
	// setting.MaxValueSize limits it.
	ValueBytes int
	// Frees is true if the write stores no new values. Such a write deletes records, changes their expiry, or
	// finishes a transaction whose locks would otherwise block deletes.
	Frees bool
}
