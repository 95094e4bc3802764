package read

import (
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// This file decides which shortcuts a walk takes: it may examine records in the engine's blocks, and run its query
// compiled. Both depend on the engine's direct reads, and neither changes a page or its counts.

// maxPassesInPlace is the most passes of a filter that runs in place. For a costlier one, the further processors of
// matchAhead are worth the copy.
const maxPassesInPlace = 8

// consumer returns the walk if it wants the records of its next batch in place, or else nil.
func (w *walk) consumer() engine.Consumer {
	switch {
	case !w.filters() && w.reducer == nil: // the reply is sized by the batch
	case w.matches != nil && w.passes > maxPassesInPlace:
	case w.once: // a first batch that meets the disk must have had no effect
	case !w.full():
		w.consuming = true
		w.screens = w.shows == nil && w.home.now.drops == nil
		return w
	}
	return nil
}

// begin is called once the engine has fixed its moment, and before the first record is examined.
func (w *walk) begin(direct bool) {
	w.begun = true
	if w.watch.stale() {
		w.failed, w.consuming = errStaleDrops, false
	}
	if direct && w.compiler != nil {
		w.compiler.Compile()
	}
}

// Consume implements engine.Consumer. It leaves the records behind a full page to examineBatch, which ends the page.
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
	// Most records of a scan are alive and fail a test, and need no more of examine than this.
	if w.keeps == nil || w.keeps(stored) {
		value := row[record.HeaderLen:]
		w.home.work.Filtered += w.passes * len(value)
		if w.matches == nil || w.matches(stored, value) {
			w.examineInPlace(stored, row, matched)
			return true
		}
	}
	w.charge(nil, true)
	w.consuming = !reached(w.maxExamined, w.examined)
	return true
}

// plainlyAlive reports whether a record has the shortest header and has not expired.
func plainlyAlive(row []byte, nowSec uint32) bool {
	return record.Plain(row) && !record.Header{Expire: record.ExpireOf(row)}.ExpiredAt(nowSec)
}

func (w *walk) examineInPlace(stored, row []byte, state candidateState) {
	c := &w.inPlace
	c.position, c.stored = stored, stored
	c.row, c.state = row, state
	if state == matched && w.accepts == nil { // no test is left
		_, w.failed = decodeLive(stored, row, w.home.now, &w.out.rec)
		w.take(c)
		w.charge(c, true)
	} else {
		w.failed = w.examine(c)
	}
	w.consuming = w.failed == nil && w.stop == kv.StopAtEnd && !w.full()
}

// fetch gets the next batch, of which Consume may examine the first records. It reports false at the end.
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
