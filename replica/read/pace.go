package read

import (
	"runtime"
	"sync/atomic"
)

const (
	// firstChunk keys are fetched before the size of the records is known.
	firstChunk = 16
	// knownChunk keys are fetched at first where earlier lookups of the shard
	// found small records: a multi_get of 100 is one crossing then.
	knownChunk = 128
	// maxChunk keys are the most per crossing; more gain nothing.
	maxChunk = 256
)

// pace estimates the size of a shard's records in bytes, 0 meaning unknown, and derives from it how
// many keys to look up at once. Concurrent updates may overwrite each other, which is good enough
// for an estimate.
type pace struct{ record atomic.Int64 }

// first returns the number of keys for the first lookup of a request: as many as fill a page if the
// records have the estimated size.
func (p *pace) first() int {
	record := int(p.record.Load())
	if record == 0 {
		return firstChunk
	}
	return min(max(1, pageBytes/record), knownChunk)
}

// paceFall sets how slowly the estimate decays: each lookup of smaller records closes 1/paceFall of
// the gap. A larger size is adopted at once.
const paceFall = 64

// next records that a lookup of keys keys returned bytes bytes, and returns the number of keys for
// the next lookup of the same request.
func (p *pace) next(keys, bytes int) int {
	average, record := int64(bytes/keys+1), p.record.Load()
	if now := max(average, record-(record-average)/paceFall); now != record {
		p.record.Store(now)
	}
	return min(max(1, pageBytes/int(average)), maxChunk)
}

// largeRecord is the length from which the records of a shard count as large.
const largeRecord = 64 << 10

// large bounds the gets of large records that run at once in the process. Each needs
// some times the memory of its record, and every connection may have one.
var large = make(chan struct{}, 4*runtime.GOMAXPROCS(0))

func (p *pace) large() bool { return p.record.Load() >= largeRecord }

// Large says that the shard has large records, as far as is known, and how large
// the next may be in bytes.
func (r *Reader) Large() (size int, large bool) {
	size = int(r.pace.record.Load())
	return size, size >= largeRecord
}

// enter waits for a place if the shard has large records; leave must follow with
// what it says.
func (p *pace) enter() (entered bool) {
	if !p.large() {
		return false
	}
	large <- struct{}{}
	return true
}

func (p *pace) leave(entered bool) {
	if entered {
		<-large
	}
}
