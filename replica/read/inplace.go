package read

import (
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// This file implements two optimisations of a walk: examining records in place in the engine's blocks, and
// running a compiled form of the query. Both require the engine's direct reads, and neither changes a page's
// contents or counts.

// maxPassesInPlace limits the cost of a filter that runs directly on the engine's buffers. The cost is the
// number of passes that the filter makes over each value. For a more expensive filter, it is faster to copy the
// records, so that matchAhead can filter them on several CPUs.
const maxPassesInPlace = 8

// consumer returns w if the records of the next batch should be examined in place, and nil otherwise.
func (w *walk) consumer() engine.Consumer {
	switch {
	case !w.filters() && w.reducer == nil: // the reply's buffer is sized from the batch
	case w.matches != nil && w.passes > maxPassesInPlace:
	case w.once: // the first batch must have no side effects, in case it has to be repeated from disk
	case !w.full():
		w.consuming = true
		w.screens = w.shows == nil && w.home.now.drops == nil
		return w
	}
	return nil
}

// begin prepares the walk for examining records. It is called after the engine has chosen the point in time that
// the read sees, and before the first record is examined.
func (w *walk) begin(direct bool) {
	w.begun = true
	if w.watch.stale() {
		w.failed, w.consuming = errStaleDrops, false
	}
	if direct && w.compiler != nil {
		w.compiler.Compile()
	}
}

// Consume implements engine.Consumer. Once the page is full, it declines further records, so that
// examineBatch receives them and ends the page.
func (w *walk) Consume(stored, row []byte) bool {
	if !w.begun {
		w.begin(true)
	}
	if !w.consuming {
		return false
	}
	if !w.screens || !plainlyAlive(row, w.home.now.sec) {
		w.examineInPlace(stored, row, fetched)
		return true
	}
	// Fast path: most records in a scan are live and fail a test, and do not need the rest of examine.
	if w.keeps == nil || w.keeps(stored) {
		value := row[record.HeaderLen:]
		w.home.work.Filtered += w.passes * len(value)
		if w.matches == nil || w.matches(stored, value, record.ExpireOf(row)) {
			w.examineInPlace(stored, row, matched)
			return true
		}
	}
	w.charge(nil, true)
	w.consuming = !reached(w.maxExamined, w.examined)
	return true
}

// plainlyAlive reports whether a record has a basic header, without optional fields, and has not expired.
func plainlyAlive(row []byte, nowSec uint32) bool {
	return record.Plain(row) && !record.Header{Expire: record.ExpireOf(row)}.ExpiredAt(nowSec)
}

func (w *walk) examineInPlace(stored, row []byte, state candidateState) {
	c := &w.inPlace
	c.position, c.stored = stored, stored
	c.row, c.state = row, state
	if state == matched && w.accepts == nil { // no tests remain
		_, w.failed = decodeLive(stored, row, w.home.now, &w.out.rec)
		w.take(c)
		w.charge(c, true)
	} else {
		w.failed = w.examine(c)
	}
	w.consuming = w.failed == nil && w.stop == kv.StopAtEnd && !w.full()
}

// fetch reads the next batch. Consume may examine the first records of the batch in place. fetch returns
// false at the end of the source.
func (w *walk) fetch() (more bool, err error) {
	rows, size := w.batchSize()
	ofRecords := w.source == &w.single
	if ofRecords {
		w.single.consumer = w.consumer()
	}
	w.batch, err = w.source.fetch(w.batch[:0], rows, size)
	if err != nil {
		return false, err
	}
	if !w.begun {
		w.begin(ofRecords && w.single.page.Direct)
	}
	if !ofRecords || w.single.page.Consumed.Rows == 0 {
		return len(w.batch) > 0, w.failed
	}
	w.walked += w.single.page.Consumed.Rows
	w.last = append(w.last[:0], w.single.page.Consumed.LastKey...)
	return true, w.failed
}
