package shard

import (
	"math"
	"time"
)

// batching makes entries fewer and larger while writers come near the rate that the engine admits. Small entries
// spend all free processor time on syncs and replies. Compactions then lack that time, and the admitted
// rate falls below a load that larger entries would carry.
type batching struct {
	bytesPerSec float64 // that were proposed lately
	last        time.Time
	// until is when the writes for the next entry have been collected.
	until time.Time
}

const (
	// Writes are collected for the time in which batchingWrites or batchingBytes are admitted, and for longestBatching at most.
	batchingWrites, batchingBytes = 512, entryBytes / 2
	longestBatching               = 25 * time.Millisecond
	// Below batchingShare of the admitted rate, the time falls with the square of the load. Light writers do not notice it.
	batchingShare = 0.6
)

// proposed books an entry. queued counts the writes that are left, and admitted is the engine's rate, or 0 for any.
func (b *batching) proposed(writes, bytes int, queued func() int, admitted uint64, now time.Time) {
	if admitted == 0 {
		*b = batching{}
		return
	}
	b.bytesPerSec, b.last = b.bytesPerSec*math.Exp(-now.Sub(b.last).Seconds())+float64(bytes), now
	if b.until = now; queued() >= writes { // the next entry is as large without a wait
		return
	}
	full := min(float64(min(batchingWrites*bytes/writes, batchingBytes))/float64(admitted), longestBatching.Seconds())
	load := min(b.bytesPerSec/(batchingShare*float64(admitted)), 1)
	b.until = now.Add(time.Duration(full * load * load * float64(time.Second)))
}
