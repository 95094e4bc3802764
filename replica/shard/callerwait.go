package shard

import (
	"sync/atomic"
	"time"
)

// maxWaitPause is the longest period for which callerWait suspends waiting.
const maxWaitPause = 256 * time.Millisecond

// callerWait decides whether to delay the next log entry until the clients that have just received replies
// submit their next writes. A bulk writer submits again immediately, so waiting for it saves syncs. An
// application usually reads next, so waiting would only delay other writes.
//
// A wait counts as wasted if some clients submit no further write, and at least as many reads arrive instead. If
// no such reads arrive, the clients are probably writing to other shards, and larger entries still save CPU
// time.
//
// All methods except noteRead require proposer.turn to be held.
type callerWait struct {
	waiting atomic.Bool
	reads   atomic.Int64  // reads during the current wait
	pause   time.Duration // how long waiting is suspended after the next wasted wait
	resumes time.Time
}

func (w *callerWait) noteRead() {
	if w.waiting.Load() {
		w.reads.Add(1)
	}
}

// begin starts or continues a wait, and returns false if waiting is suspended.
func (w *callerWait) begin(now time.Time) bool {
	if now.Before(w.resumes) {
		return false
	}
	w.waiting.Store(true)
	return true
}

// end finishes the current wait, if any. The answered argument is the number of clients that received replies.
// The missing argument is how many of those clients have not submitted another write.
//
// A single wasted wait does not suspend waiting. However, as long as more than a third of the waits are wasted,
// waiting is suspended for increasingly long periods.
func (w *callerWait) end(missing, answered int) {
	if !w.waiting.Load() {
		return
	}
	w.waiting.Store(false)
	reads := int(w.reads.Swap(0))
	if missing <= answered/4 || reads < missing {
		w.pause /= 2
		return
	}
	w.resumes = time.Now().Add(w.pause)
	w.pause = min(4*w.pause+time.Millisecond, maxWaitPause)
}
