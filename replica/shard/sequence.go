package shard

import (
	"fmt"

	"github.com/arionkv/arion/internal/overload"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/command"
)

// ErrOutOfTurn refuses a write of a sequence that would have to wait, so that later ones could overtake it. Like any
// kv.ErrForeign, it has changed nothing and may be sent again.
var ErrOutOfTurn = fmt.Errorf("%w: the write cannot keep its place in a sequence", kv.ErrForeign)

// Submission is a write of a sequence, with the other arguments of Submit.
type Submission struct {
	Write kv.Write
	Trace *Trace
	Done  Done
}

// SubmitInOrder is Submit for writes that go into one log entry, in their order, and are never proposed again. Each
// must concern one hash key. They are not atomic: each has its own outcome.
//
// The refused writes are normally the last ones, or all. Others are refused only if an entry that is not applied yet
// makes their hash key wait for the feed, or if a former leader's split takes it away.
func (p *Shard) SubmitInOrder(sequence []Submission, ticket overload.Ticket) {
	writes, highestSlot := p.readyWrites(sequence, ticket)
	for _, s := range sequence[len(writes):] {
		s.Done(kv.Outcome{}, ErrOutOfTurn)
	}
	if len(writes) == 0 {
		return
	}
	err := kv.ErrNotLeader
	if p.leadership.get().mine {
		err = p.proposer.queue.putAll(writes, func() bool { return p.Slots().Has(highestSlot) })
	}
	if err != nil {
		for _, w := range writes {
			p.refuse(w.done, err)
		}
	}
}

// readyWrites returns the writes of a sequence up to the first that apply might turn back. With a change feed, that
// includes the second write to a hash key, since the first may be a large one; see waiting.
func (p *Shard) readyWrites(sequence []Submission, ticket overload.Ticket) (writes []write, highestSlot uint16) {
	rules, hasFeed, written := p.machine.rules.Load(), p.follow.Load(), map[string]bool{}
	writes = make([]write, 0, len(sequence))
	for i, s := range sequence {
		place, repeated := s.Write.Place(), kv.RepeatedKeyBytes(s.Write)
		if repeated > maxRepeatedKeyBytes || written[string(place.HashKey)] || rules != nil && rules.Owes(place.HashKey) {
			break
		}
		if hasFeed {
			written[string(place.HashKey)] = true
		}
		slot, _ := place.Slot()
		highestSlot = max(highestSlot, slot)
		writes = append(writes, write{
			kind: command.KindWrites, op: s.Write, size: s.Write.Size() + repeated, done: s.Done, trace: s.Trace, ticket: ticket,
			inSequence: true, follows: i > 0,
		})
	}
	return writes, highestSlot
}

// putAll is put for the writes of a sequence, which are queued together or not at all. A split ahead of them would let
// apply take some and refuse the others, so there must be none under way, and owned must confirm that none has
// taken their slots.
func (q *queue) putAll(writes []write, owned func() bool) error {
	now := q.now()
	q.mu.Lock()
	before, err := q.writes.Len(), q.refusalLocked(&writes[0], len(writes), now)
	if err == nil && (q.splits.Load() > 0 || !owned()) {
		err = ErrOutOfTurn
	}
	if err == nil {
		for _, w := range writes {
			q.writes.Push(w, w.size+writeCost, now)
		}
	}
	wanted := max(q.wanted, 1)
	enough := before < wanted && wanted <= q.writes.Len()
	q.mu.Unlock()
	if enough {
		q.signal()
	}
	return err
}

// callers returns the number of those who wait for the entry. A sequence has one.
func (f *flight) callers() (n int) {
	for i := range f.writes {
		if !f.writes[i].follows {
			n++
		}
	}
	return n
}
