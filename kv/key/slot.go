package key

import (
	"encoding/binary"
	"fmt"
	"math/bits"
)

// A slot says where the records of a hash key lie in their table: stored keys begin with
// it, and a shard holds a range of slots.
//
//	+----------------+---------------------------+
//	| slot           | encoded key               |
//	| u16 big endian | as Append makes it        |
//	+----------------+---------------------------+
//
// It is the lowest 16 bits of the hash in reversed order. Partition p of a table with a
// power of two of them holds the hashes that end with the bits of p, so its slots are
// those that begin with them, reversed: a range. Doubling the count cuts each range in
// two, whatever the count was.
const (
	// SlotCount is how many slots a table has.
	SlotCount = 1 << slotBits

	slotBits = 16
	// SlotLen is the length of a slot in front of a stored key.
	SlotLen = 2
)

// StoredEnd is above the key of every record: it is the last slot followed by a length that no hash
// key has. A shard's own rows lie from here upwards. Do not modify.
var StoredEnd = []byte{0xff, 0xff, 0xff, 0xff}

// SlotOf gives the slot of a hash.
func SlotOf(hash uint64) uint16 { return bits.Reverse16(uint16(hash)) }

// HashIn returns a hash that SlotOf maps to slot, for addressing a slot where a hash is expected.
func HashIn(slot uint16) uint64 { return uint64(bits.Reverse16(slot)) }

// AppendStored appends the key that a record is stored under.
func AppendStored(dst, hashKey, sortKey []byte) []byte {
	dst = binary.BigEndian.AppendUint16(dst, SlotOf(Hash(hashKey, sortKey)))
	return Append(dst, hashKey, sortKey)
}

// AppendPlaced converts an encoded key to a stored key and appends it to dst. If encoded is
// malformed, it returns dst unchanged.
func AppendPlaced(dst, encoded []byte) []byte {
	hash, err := HashOf(encoded)
	if err != nil {
		return dst
	}
	return append(binary.BigEndian.AppendUint16(dst, SlotOf(hash)), encoded...)
}

// DecodeStored splits a stored key. The hash and the sort key alias it.
func DecodeStored(stored []byte) (slot uint16, hashKey, sortKey []byte, err error) {
	if len(stored) < SlotLen {
		return 0, nil, nil, ErrMalformed
	}
	hashKey, sortKey, err = Decode(stored[SlotLen:])
	return binary.BigEndian.Uint16(stored), hashKey, sortKey, err
}

// Slots is a range of slots: those from From on and below To, which is SlotCount at most.
type Slots struct {
	From uint32 `json:"from"`
	To   uint32 `json:"to"`
}

// AllSlots are those of a whole table.
var AllSlots = Slots{0, SlotCount}

// PartitionSlots are those of a partition, of count in all, which is a power of two.
func PartitionSlots(index, count int32) Slots {
	from := uint32(bits.Reverse16(uint16(index)))
	return Slots{from, from + SlotCount/uint32(count)}
}

// PartitionAt is the partition that holds a slot.
func PartitionAt(slot uint16, count int32) int32 {
	return int32(bits.Reverse16(slot)) & (count - 1)
}

// String formats the range in hexadecimal. Unlike To, the end that it shows is inclusive.
func (s Slots) String() string { return fmt.Sprintf("%04x-%04x", s.From, s.To-1) }

// Valid reports that there is at least one slot, and none that does not exist.
func (s Slots) Valid() bool { return s.From < s.To && s.To <= SlotCount }

// Has reports whether a slot is in the range.
func (s Slots) Has(slot uint16) bool { return s.From <= uint32(slot) && uint32(slot) < s.To }

// Holds reports whether all of o is in the range.
func (s Slots) Holds(o Slots) bool { return s.From <= o.From && o.To <= s.To }

// Owns reports whether a stored key lies in the range. What is too short for a slot does
// not.
func (s Slots) Owns(stored []byte) bool {
	return len(stored) >= SlotLen && s.Has(binary.BigEndian.Uint16(stored))
}

// Bounds are the stored keys between which the records of the range lie, the second
// exclusive.
func (s Slots) Bounds() (lower, upper []byte) {
	return binary.BigEndian.AppendUint16(nil, uint16(s.From)), boundOf(s.To)
}

// boundOf is above the records of all slots below one.
func boundOf(to uint32) []byte {
	if to >= SlotCount {
		return StoredEnd
	}
	return binary.BigEndian.AppendUint16(nil, uint16(to))
}
