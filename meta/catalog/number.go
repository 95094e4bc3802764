package catalog

import (
	"crypto/rand"
	"encoding/binary"
)

// A raft group's number is the random number of its table with the shard's number in the low bits, so that groups
// spread over workers by their number. Bit 62 is set: no other shard of raft has such a number.
const (
	numberBit = 1 << 62
	indexMask = MaxShards - 1
)

// DrawNumber draws the random number of a table or an era, or an id for a cluster. For proposers: a command carries what was drawn.
func DrawNumber() int64 {
	var b [8]byte
	_, _ = rand.Read(b[:]) // it never fails
	return int64(binary.BigEndian.Uint64(b[:])>>2|numberBit) &^ indexMask
}

// validNumber reports whether n has the form that DrawNumber gives it, with the low bits free for a
// shard's index.
func validNumber(n int64) bool { return n > 0 && n&numberBit != 0 && n&indexMask == 0 }

// groupOf is the number of a shard's group, given that of its table or the one drawn for the group alone.
func groupOf(number int64, shard int32) int64 { return number | int64(shard) }
