package redis

import (
	"time"

	"github.com/arionkv/arion/replica/gate"
)

// The reads in a pipeline must take effect in order, but running them one at a time would cost a round trip
// each. Reads that arrive while a call to another server is in progress are therefore queued, and then sent
// concurrently in one round.
//
// With each result, the leader reports how long the key has been unchanged. If that period covers the whole
// round, the read can be treated as having happened at the start of the round. The first read for which this
// is not true happened after all of those, so it is still in order. Only the reads after it have to be
// repeated.

// wholeRounds applies to pipelined reads, which are sent concurrently in rounds until all have a reply. It is
// the number of initial rounds that send all remaining reads. Each later round sends only twice as many reads as
// the previous round completed. This limits the wasted work when most keys are being written.
const wholeRounds = 3

// holdRead tries to add q to the reads that wait until the batch's units have finished. It reports whether q
// was queued.
func (b *batch) holdRead(q *request) bool {
	if len(b.units) == 0 || len(q.steps) != 1 || q.op.Write() || q.cmd.is(noMulti) || len(b.reads) == maxInFlight-1 {
		return false
	}
	if _, err := b.s.selectedTable(); err != nil || b.s.pipelinesKeyByKey() {
		return false
	}
	if len(b.reads) == 0 && b.s.leaderOf(b.units[0].key) == "" && b.s.leaderOf(q.steps[0].key) == "" {
		return false
	}
	b.reads = append(b.reads, q)
	return true
}

// finishReads runs the queued reads and writes their replies. The batch must have no requests, and no units
// except possibly the unit of the first read.
func (b *batch) finishReads() {
	left, width := b.reads, len(b.reads)
	var flushed time.Time
	for round := 1; len(b.units) > 0 || len(left) > 0 && !b.s.left && !b.s.quit; round++ {
		answered, failed := b.readRound(left[:min(width, len(left))])
		left = left[answered:]
		switch {
		case failed:
			width = 1
		case round >= wholeRounds:
			width = 2 * answered
		}
		flushed = b.s.flushIfSlow(flushed)
	}
	for range left {
		b.s.out.Error(errStopping)
	}
	b.reads = emptied(b.reads)
}

// readRound sends the given reads concurrently. It then writes their replies in order, for as long as the
// results are known to be the same as if the reads had run one after another. It returns the number of replies
// written.
//
// Concurrency alone can make a read fail, for example if the reads together run out of memory. An error is
// therefore returned to the client only after the failed read has been retried alone.
func (b *batch) readRound(requests []*request) (answered int, failed bool) {
	defer b.clear()
	for _, q := range requests[len(b.units):] {
		s := &q.steps[0]
		b.newUnit(s.key, q).attach(q, s, q.ops[s.from:s.to])
	}
	began := time.Now()
	b.runAtOnce(b.units)
	took, inOrder := time.Since(began), true
	for i, u := range b.units {
		if u.err == "" {
			requests[i].stage = gate.Further // already counted; do not count it again if it is repeated
		} else if inOrder {
			failed, inOrder = true, len(requests) == 1
		}
		if inOrder {
			b.requests = append(b.requests, requests[i])
			inOrder = u.call.MaxAge > 0 || u.call.Unwritten() > took
		}
	}
	b.answer()
	return len(b.requests), failed
}
