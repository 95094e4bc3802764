package frame

import "math"

// threadHashFactor is what Pegasus's clients multiply a table's id by, before they add the partition, to get the
// ThreadHash of a request.
const threadHashFactor = 7919

// MaxTableID returns the highest id that Pegasus's Python and Node clients can use for a table with so many
// partitions. They fail if the thread hash does not fit its signed 32 bits, whereas the other clients let it wrap.
func MaxTableID(partitions int32) int32 {
	return (math.MaxInt32 - max(partitions-1, 0)) / threadHashFactor
}
