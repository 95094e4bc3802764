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

// PartitionOf is the partition of a digest.
func PartitionOf(digest []byte) int {
	return int(binary.LittleEndian.Uint16(digest)) % Partitions
}

// Digest names a record of a set. The first byte of the key is its type.
func Digest(set string, key []byte) []byte {
	h := ripemd160.New()
	h.Write([]byte(set)) // never fails, as below
	h.Write(key)
	return h.Sum(nil)
}
