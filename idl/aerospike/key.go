package aerospike

import (
	"encoding/binary"

	"golang.org/x/crypto/ripemd160" //nolint:staticcheck // the protocol names records by it
)

const (
	// Partitions is how many partitions a namespace has.
	Partitions = 4096
	// DigestLen is the length of a digest, which names a record.
	DigestLen = 20
)

// PartitionOf returns the partition of a digest: the low 12 bits of its first two bytes, read
// little-endian.
func PartitionOf(digest []byte) int {
	return int(binary.LittleEndian.Uint16(digest)) % Partitions
}

// Digest computes the identity of a record, as clients do. key is a type byte followed by the
// user's key. The namespace is not hashed, and the set cannot be recovered from a digest.
func Digest(set string, key []byte) []byte {
	h := ripemd160.New()
	h.Write([]byte(set)) // never fails, as below
	h.Write(key)
	return h.Sum(nil)
}
