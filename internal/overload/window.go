package overload

import (
	"sync/atomic"
	"time"
)

const (
	// minWindow is the minimum window size. It keeps a table's writes flowing when log entries are slow for
	// reasons other than load.
	minWindow = 512 << 10
	// maxWindow is the maximum window size, which is enough to saturate a fast link to a distant follower.
	maxWindow = 32 << 20
	// minEntry and maxEntry are the bounds of the size at which a log entry stops accepting further writes.
	// Tables share the log one entry at a time, so a lightly loaded table waits for a few entries of a heavily
	// loaded one.
	minEntry, maxEntry = 64 << 10, 256 << 10
	// queueTarget is the acceptable queueing delay of an entry in the log, on the network and in apply.
	queueTarget = 10 * time.Millisecond
)

// Window limits the bytes that one table's shards on one server have proposed but not yet applied. Writes
// beyond the limit wait in the table's own queues, where they do not delay other tables and can still be
// rejected.
//
// Like a congestion window, it grows while latency is low and shrinks while latency is high. Tables that
// share a bottleneck observe the same latency, so their windows converge to the same size.
//
// The zero value is ready for use, and is safe for concurrent use.
type Window struct {
	inFlight atomic.Int64
	extra    atomic.Int64 // window size minus minWindow
}

// Room returns the maximum size of the next log entry, and reports whether the window has space left. A shard
// that has no entries in flight may propose an entry even if the window is full, so that one shard never has to
// wait for another.
func (w *Window) Room() (entryBytes int, open bool) {
	free := minWindow + w.extra.Load() - w.inFlight.Load()
	return int(min(max(free, minEntry), maxEntry)), free > 0
}

// Begin adds a proposed entry to the bytes in flight.
func (w *Window) Begin(bytes int) { w.inFlight.Add(int64(bytes)) }

// End removes an entry from the bytes in flight, whether or not it was applied.
func (w *Window) End(bytes int) { w.inFlight.Add(-int64(bytes)) }

// Applied adjusts the window size after an entry has been applied. It compares the entry's latency (took) with
// the latency without queueing (unloaded).
//
// In each round trip, the window shrinks by a quarter if latency is high. Otherwise, a window that is at least
// half full grows by minEntry. On a high-latency link such growth would take many seconds, so the window grows
// by 50% instead, as long as there is little queueing.
func (w *Window) Applied(bytes int, took, unloaded time.Duration) {
	extra := w.extra.Load() // a concurrent update may be lost, which only slows adaptation
	switch size := minWindow + extra; {
	case took > 2*unloaded+queueTarget:
		w.extra.Store(max(extra-int64(bytes)/4, 0))
	case w.inFlight.Load()+int64(bytes) < size/2:
	case unloaded > queueTarget && took < unloaded+unloaded/2:
		w.extra.Store(min(extra+int64(bytes)/2, maxWindow-minWindow))
	default:
		w.extra.Store(min(extra+minEntry*int64(bytes)/size, maxWindow-minWindow))
	}
}
