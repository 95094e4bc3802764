package shard

import (
	"bytes"
	"fmt"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/eval"
	"github.com/arionkv/arion/replica/record"
)

// Part is one key range of the initial copy that duplication sends to another cluster.
type Part struct {
	Page []byte // see feed.AppendBatch
	// From and To are stored keys: the page has all records from From on and below To.
	From, To []byte
	Last     bool
}

// CopyPart reads the last writes of records from a stored key on, also those of records that are
// deleted or have expired. The first part begins with what was wiped or dropped.
//
// Consecutive parts cover the shard's keys without a gap, since the receiver treats a key that is
// in the range but not in the page as deleted. For the same reason a part that was read during a
// split is refused with kv.ErrBusy.
func (p *Shard) CopyPart(from []byte, maxBytes int) (Part, error) {
	h, err := p.Acquire()
	if err != nil {
		return Part{}, kv.ErrUnknown
	}
	defer h.Release()
	slots := p.Slots()
	st, err := apply.Load(h, slots)
	if err != nil {
		return Part{}, err
	}
	lower, upper := slots.Bounds()
	out := Part{From: lower, To: upper, Last: true}
	if bytes.Compare(from, lower) > 0 {
		out.From = from
	} else {
		out.Page = rulesPage(&st, slots)
	}
	err = scanRecords(h, engine.IterOptions{Lower: out.From, Upper: upper, Bulk: true, Label: "duplicate"}, func(k, value []byte, stored record.Header) error {
		if st.Remembers(stored) && eval.Visible(0, st.Drops, k, value, stored.Expire, stored.Index, stored.WriteTimeMS) { // or was before it expired
			out.Page = apply.AppendCopied(out.Page, k, value, stored)
		}
		if len(out.Page) < maxBytes {
			return nil
		}
		out.To, out.Last = append(bytes.Clone(k), 0), false
		return errEnough
	})
	if err != nil {
		p.NoteDamage(err)
		return Part{}, err
	}
	if p.Slots() != slots { // what a split gave away may have been missing already
		return Part{}, fmt.Errorf("%w: the shard was split during the read", kv.ErrBusy)
	}
	return out, nil
}

// Sent returns the cursor that NoteSent last stored for a duplication, or nil if there is none. It
// reads the local replica without a read barrier.
func (p *Shard) Sent(duplication uint64) ([]byte, error) {
	h, err := p.Acquire()
	if err != nil {
		return nil, kv.ErrUnknown
	}
	defer h.Release()
	cursor, _, err := h.Get(apply.SentKey(duplication), nil)
	return cursor, err
}

// NoteSent stores a duplication's cursor through the raft log, so that the next leader can resume
// from it. From then on the shard retains deletes.
func (p *Shard) NoteSent(duplication uint64, cursor []byte, done func(error)) {
	p.propose(command.KindSent, command.Sent{Duplication: duplication, Cursor: cursor}.AppendTo(nil), done)
}

// Restamp corrects the times of writes through the raft log.
func (p *Shard) Restamp(r command.Restamp, done func(error)) {
	p.propose(command.KindRestamp, r.AppendTo(nil), done)
}

// Unlocked reports whether it is certain that no transaction holds a lock in the shard.
func (p *Shard) Unlocked() bool {
	h, err := p.Acquire()
	if err != nil {
		return false
	}
	defer h.Release()
	lower, upper := apply.LockRow.Bounds(p.Slots())
	it, err := h.NewIter(engine.IterOptions{Lower: lower, Upper: upper, Label: "locks"})
	if err != nil {
		return false
	}
	defer it.Close()
	var page engine.Page
	return it.Next(1, 1, &page) == nil && page.Len() == 0
}

// Destination identifies a shard to a cluster that duplicates into it. The sender uses it to route
// changes and to detect that the destination was replaced.
type Destination struct {
	Table   uint64 // random number
	Slots   key.Slots
	History uint64 // see apply.State
}

// Destination tells where the shard is.
func (p *Shard) Destination() Destination {
	return Destination{Table: p.id.Number, Slots: p.Slots(), History: p.machine.kept.Load().history}
}
