package frame

import "math"

// threadHashFactor is used by Pegasus clients to compute the ThreadHash of a request: they multiply the
// table's ID by this factor and add the partition index.
const threadHashFactor = 7919

// MaxTableID returns the highest table ID that the Pegasus Python and Node clients can use for a table with
// the given number of partitions. These clients fail if the thread hash overflows a signed 32-bit integer,
// whereas the other clients let it wrap around.
func MaxTableID(partitions int32) int32 {
	return (math.MaxInt32 - max(partitions-1, 0)) / threadHashFactor
}
