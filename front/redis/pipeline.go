package redis

import (
	"bytes"
	"slices"
	"time"

	"github.com/arionkv/arion/kv/setting"
)

// This file lets the writes of a pipeline to different keys be one batch, which the router applies in order.

// maxOrdered bounds the operations of such a batch, in bytes.
const maxOrdered = 256 << 10

// isPlainWrite reports whether q writes one key, returns no value, and has a reply that writes nothing more.
func (q *request) isPlainWrite() bool {
	return len(q.steps) == 1 && q.op.Write() && q.op != swaps && !q.cmd.is(noMulti)
}

// mayFollow reports whether the batch can take q if its units are applied in order.
func (b *batch) mayFollow(q *request) bool {
	if !q.isPlainWrite() || len(b.requests) >= maxInFlight || b.opBytes+len(q.ops) > maxOrdered {
		return false
	}
	if b.ordered {
		return true
	}
	settings, _ := b.s.tableSettings() // the call will report an error
	return settings.Pipelines != setting.KeyByKey && len(b.units) == 1 &&
		!slices.ContainsFunc(b.requests, func(q *request) bool { return len(q.steps) > 0 && !q.isPlainWrite() })
}

// lastUnitFor returns the last unit of an ordered batch if q can join it, or else nil.
func (b *batch) lastUnitFor(q *request) *unit {
	if u := b.units[len(b.units)-1]; bytes.Equal(u.key, q.steps[0].key) && u.takes(q) {
		return u
	}
	return nil
}

// finishInOrder runs an ordered batch, and writes the replies as they come. If the session ends meanwhile, the
// remaining commands are rejected.
func (b *batch) finishInOrder() {
	b.calls = b.calls[:0]
	for _, u := range b.units {
		b.calls = append(b.calls, b.prepare(u))
	}
	units, requests := b.units, b.requests // which are not done
	var flushed time.Time
	for done := range b.s.front.o.Router.InOrder(b.calls) {
		for _, u := range units[:done] {
			b.conclude(u)
		}
		if units = units[done:]; len(units) == 0 {
			break
		}
		next := slices.IndexFunc(requests, func(q *request) bool { return len(q.steps) > 0 && q.steps[0].unit == units[0] })
		b.answer(requests[:next])
		if requests, flushed = requests[next:], b.s.flushIfSlow(flushed); b.s.quit {
			break
		}
	}
	for _, u := range units {
		u.err = errStopping
	}
	b.answer(requests)
}
