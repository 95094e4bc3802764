package kv

import (
	"encoding/binary"

	"github.com/arionkv/arion/kv/key"
)

// Operation is what every Write and every Query reports about itself. Routing, rights, hot keys and the
// audit log rely on these reports alone, so a new kind does not compile until it has made them.
type Operation interface {
	// Place says where the operation's records lie. The result aliases the operation.
	Place() Place
	// Visit shows v each key that the operation names, and each group of records that it reaches otherwise.
	Visit(v Visitor)
}

// Scope classifies the records that an operation concerns.
type Scope uint8

// The scopes.
const (
	AnyKeys    Scope = iota // records of any number of hash keys, or keys of an ordered table
	OneHashKey              // records of Place.HashKey, in a table of records
	OneDigest               // the record with the digest Place.HashKey, in a table of bins
	ByRule                  // all records in some slots that match a rule
)

// Place is where the records of an operation lie.
type Place struct {
	// HashKey is set for the scopes OneHashKey and OneDigest.
	HashKey []byte
	Scope   Scope

	routing routing
	slot    uint16
}

// routing says how the slot of a Place is found.
type routing uint8

const (
	unrouted routing = iota
	bySlot
	byHashKey // which is hashed only on demand
)

// Slot returns the slot that selects the shard of a valid operation on a table of records, or its first shard
// if it goes on from one to the next. ok is false if only the client can choose the shard.
func (p Place) Slot() (slot uint16, ok bool) {
	if p.routing == byHashKey {
		return key.SlotOf(key.Hash(p.HashKey, nil)), true
	}
	return p.slot, p.routing == bySlot
}

// SlotOfKey returns the slot with which a stored key begins. ok is false if the key is too short.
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

// HashKeyOf returns the hash key whose records w changes, or the digest in a table of model bins.
// It is empty for writes that can concern many, such as an Update or a Wipe. It aliases w.
func HashKeyOf(w Write) []byte {
	if w == nil {
		return nil
	}
	return w.Place().HashKey
}

// Visitor receives the report of Operation.Visit. It must not keep the bytes. It is an interface, since a
// closure would be allocated for each request.
type Visitor interface {
	// Key receives a key, which may be empty.
	Key(form KeyForm, k []byte)
	// Reach receives a group of records whose keys the operation does not name.
	Reach(r Reach)
}

// KeyForm says how a key is encoded.
type KeyForm uint8

// The forms.
const (
	AsHashKey KeyForm = iota // a hash key or a digest
	AsStored                 // a whole stored key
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

// ReachKind says what is done to the records of a Reach, and which of its fields select them.
type ReachKind uint8

// The kinds.
const (
	ReadsSpan      ReachKind = iota + 1 // the stored keys of Span
	ReadsIndex                          // what the index ID points to
	ReadsCursor                         // the next page of the open scan ID
	DeletesByRule                       // what matches Rule
	DeletesSet                          // the records of Set, or all if that is empty
	DeletesOrdered                      // the keys of Span, which are AsOrdered
	DeletesMissing                      // the stored keys of Span that a copy lacks
)

// Space is what a write needs of the disk.
type Space struct {
	// ValueBytes is the sum of the values that the write stores as they are, which the table's
	// setting.MaxValueSize limits.
	ValueBytes int
	// Frees says that it stores no new value: it deletes records, changes when they expire, or
	// finishes a transaction, whose locks would keep deletes out.
	Frees bool
}
