package shard

import (
	"sync/atomic"
	"time"
)

// maxWaitPause is the longest period for which callerWait suspends waiting.
const maxWaitPause = 256 * time.Millisecond

// callerWait adaptively decides whether to delay the next entry until the callers that were just answered
// submit their next writes. A bulk writer submits again immediately, so waiting for it saves syncs. An
// application usually reads next, so waiting would only delay other writes.
//
// A wait counts as wasted if some callers do not return and at least as many reads arrive instead. Without
// such reads, the callers are probably writing to other shards, and larger entries still save CPU time.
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

// end finishes the current wait, if any. missing is the number of answered callers that have not returned. A
// single wasted wait does not suspend waiting, but the pause grows as long as more than a third of the waits
// are wasted.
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
