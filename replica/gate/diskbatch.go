package gate

import (
	"errors"
	"slices"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine"
)

// diskBatch is the reads that one goroutine of the lookupQueue or the fetchQueue has in hand. It answers gets
// only after several are looked up, so that replies on one connection leave together.
type diskBatch struct {
	found    []foundRecord
	fetching []*Pass // whose blocks the disk is reading, oldest first
}

// foundRecord is the result of a get. The record is in its Pass.
type foundRecord struct {
	pass   *Pass
	status kv.Status
	nowSec uint32
}

// start reports whether a read that was queued is still wanted. Otherwise it has been refused.
func (p *Pass) start(now time.Time) bool {
	p.started = now
	return !p.rejectIfLate(now)
}

// lookUp tries a read in memory. A get joins b.found or b.fetching, unless it has been disposed of.
func (b *diskBatch) lookUp(p *Pass) {
	_, large := p.replica.Reads.Large()
	if large && p.fetches == 0 { // which was not known when it was queued
		p.caller.Queue(p.onTask)
		return
	}
	if large || !p.Op.Point() || p.caller.Overdrawn() {
		p.read()
		return
	}
	v := p.view()
	eng, err := p.replica.Acquire()
	if err != nil {
		p.refuse(kv.ErrUnknown) // the replica was closed a moment ago
		return
	}
	defer eng.Release()
	v.Engine = p.source(eng.Engine)
	var status kv.Status
	p.buf, status, err = p.replica.Reads.Get(v, p.key, p.buf[:0], &p.record)
	switch {
	case !errors.Is(err, engine.ErrNotInMemory):
		if !p.unreadable(err) {
			b.found = append(b.found, foundRecord{p, status, v.NowSec})
		}
	case p.beginFetch(err):
		b.fetching = append(b.fetching, p)
	default:
		p.readBlocking()
	}
}

// collect looks the gets up again whose blocks have arrived, without waiting. It stops at the first block that
// is still under way, unless that is one of the oldest so many, whose gets are left to the fetchQueue.
func (b *diskBatch) collect(overdue int) {
	done := 0
	for _, p := range b.fetching { // not those that lookUp adds
		arrived := p.fetch.Arrived()
		if !arrived && done >= overdue {
			break
		}
		if done++; arrived {
			b.lookUp(p)
		} else {
			p.awaitFetch()
		}
	}
	b.fetching = slices.Delete(b.fetching, 0, done)
}

// abandon leaves the gets that still lack a block to the fetchQueue.
func (b *diskBatch) abandon() {
	for _, p := range b.fetching {
		p.awaitFetch()
	}
	b.fetching = slices.Delete(b.fetching, 0, len(b.fetching))
}

// answer sends the results so far.
func (b *diskBatch) answer() {
	now := time.Now()
	for _, r := range b.found {
		r.pass.found(r.status, &r.pass.record, r.nowSec, now)
	}
	b.found = slices.Delete(b.found, 0, len(b.found))
}
