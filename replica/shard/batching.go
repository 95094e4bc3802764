package shard

import (
	"math"
	"time"
)

// batching delays proposals to form fewer, larger log entries when the write rate approaches the rate that
// the engine admits. Small entries spend all spare CPU time on syncs and replies. That starves compactions,
// and the admitted rate then falls below a load that larger entries could sustain.
type batching struct {
	bytesPerSec float64 // recent rate of proposed bytes
	last        time.Time
	// until is the time until which writes are collected for the next entry.
	until time.Time
}

const (
	// Writes are collected for as long as the engine needs to admit batchingWrites writes or batchingBytes
	// bytes, but no longer than longestBatching.
	batchingWrites, batchingBytes = 512, entryBytes / 2
	longestBatching               = 25 * time.Millisecond
	// When the load is below batchingShare of the admitted rate, the delay decreases with the square of the
	// load, so it is negligible under light load.
	batchingShare = 0.6
)

// proposed records that an entry was proposed, and computes the delay before the next entry. The queued callback
// returns the number of writes still in the queue. The admitted parameter is the engine's write rate limit in
// bytes per second, or 0 if there is no limit.
func (b *batching) proposed(writes, bytes int, queued func() int, admitted uint64, now time.Time) {
	if admitted == 0 {
		*b = batching{}
		return
	}
	b.bytesPerSec, b.last = b.bytesPerSec*math.Exp(-now.Sub(b.last).Seconds())+float64(bytes), now
	b.until = now
	if queued() >= writes { // the next entry is already at least as large
		return
	}
	full := min(float64(min(batchingWrites*bytes/writes, batchingBytes))/float64(admitted), longestBatching.Seconds())
	load := min(b.bytesPerSec/(batchingShare*float64(admitted)), 1)
	b.until = now.Add(time.Duration(full * load * load * float64(time.Second)))
}
