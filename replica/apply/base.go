package apply

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"github.com/arionkv/arion/kv/release"
)

// Two tables that are loaded alike would give their records the same versions, and a version that a client has read
// from one table would pass a check in the other after a swap. Each new table therefore starts at a base of its own.

// baseBits makes a base less than 2^49. Versions then stay below 2^53, and exact in JavaScript, through more than a
// hundred successive restores; see restoreBits.
const baseBits = 48

// firstBase returns the base of the table with the given random number.
func firstBase(table uint64) uint64 {
	return 1<<baseBits + xxhash.Sum64(binary.BigEndian.AppendUint64(nil, table))>>(64-baseBits)
}

// AwaitsBase reports whether an entry of a release level sets the first base of a shard that is at the given version.
func AwaitsBase(version uint64, level int32) bool {
	return version == 0 && release.VersionBases.In(level)
}
