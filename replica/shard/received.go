package shard

import (
	"encoding/json"
	"math"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/engine"
)

// Received says that this shard has got the changes of another table's shard up to a version of that shard. It is
// stored as JSON among the cursors of outgoing duplications, in one row for each sending table and slot range.
type Received struct {
	Sender           uint64 // the number of the table
	Slots            key.Slots
	History, Version uint64
	AtMS             uint64 // when they arrived
}

// receivedID returns the id of a row: 31 bits of the sender's number, its first and last slot, and a zero bit. The
// generated ids of duplications are odd.
func receivedID(sender uint64, first, last uint16) uint64 {
	return (sender^(sender>>32))<<33 | uint64(first)<<17 | uint64(last)<<1
}

// NoteReceived stores r through the raft log.
func (p *Shard) NoteReceived(r Received, done func(error)) {
	encoded, _ := json.Marshal(r) // plain data always marshals
	p.NoteSent(receivedID(r.Sender, uint16(r.Slots.From), uint16(r.Slots.To-1)), encoded, done)
}

// Received returns the highest version that NoteReceived has stored for a sending shard, or for the shards from which
// that was split off. It returns 0 if there is none, and reads the local replica without a read barrier.
func (p *Shard) Received(sender, history uint64, slots key.Slots) (version uint64, _ error) {
	first, last := receivedID(sender, 0, 0), receivedID(sender, uint16(slots.From), key.SlotCount-1)
	err := p.eachReceived(first, last+1, func(r Received) {
		if r.Sender == sender && r.History == history && r.Slots.Holds(slots) {
			version = max(version, r.Version)
		}
	})
	return version, err
}

// HeardFromOthers returns the latest AtMS that NoteReceived has stored for a table other than sender, or 0. It reads
// the local replica without a read barrier.
func (p *Shard) HeardFromOthers(sender uint64) (ms uint64, _ error) {
	err := p.eachReceived(0, math.MaxUint64, func(r Received) {
		if r.Sender != sender {
			ms = max(ms, r.AtMS)
		}
	})
	return ms, err
}

// eachReceived visits the rows whose ids are in [from, to).
func (p *Shard) eachReceived(from, to uint64, visit func(Received)) error {
	h, err := p.Acquire()
	if err != nil {
		return kv.ErrUnknown
	}
	defer h.Release()
	it, err := h.NewIter(engine.IterOptions{Lower: apply.SentKey(from), Upper: apply.SentKey(to), Label: "duplicate"})
	if err != nil {
		return err
	}
	defer it.Close()
	var page engine.Page
	for {
		if err := it.Next(pageRows, pageBytes, &page); err != nil || page.Len() == 0 {
			return err
		}
		for i := range page.Len() {
			var r Received
			if json.Unmarshal(page.Value(i), &r) == nil && r.Sender != 0 { // the row may be a cursor
				visit(r)
			}
		}
	}
}
