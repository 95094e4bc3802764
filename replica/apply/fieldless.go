package apply

import (
	"encoding/binary"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
)

// Setting a hash key's string value deletes the key's fields, so every replica normally has to read before it
// writes. If no record in the slot has a sort key, there are no fields to delete: the read is skipped, and
// the write costs no more than a put. This file tracks such slots.

// fieldSlots caches which slots contain records with a sort key. The cache only saves reads and never affects
// a result, so it may differ between replicas. It is allocated on the first Edit.
type fieldSlots struct {
	from   uint32 // the slot of states[0]
	states []slotState
}

type slotState uint8

const (
	unexamined slotState = iota
	fieldless
	mayHaveFields
)

// examineSlot stops after this many rows or bytes, and then assumes that the slot contains fields.
const (
	maxExaminedRows  = 256
	maxExaminedBytes = 64 << 10
)

func hasSortKey(stored []byte) bool {
	_, _, sortKey, err := key.DecodeStored(stored)
	return err == nil && len(sortKey) > 0
}

// note updates the cache for a row that is being written. If the row's key has a sort key, the row's slot is
// marked as possibly containing such records. The method must be called for every row that is written.
func (f *fieldSlots) note(stored []byte) {
	if f.states == nil || !hasSortKey(stored) {
		return
	}
	if i := uint32(binary.BigEndian.Uint16(stored)) - f.from; i < uint32(len(f.states)) {
		f.states[i] = mayHaveFields
	}
}

// fieldless reports whether the slot o.slot is known to contain no record with a sort key.
func (o *op) fieldless() bool {
	f := &o.fields
	if slots := o.state.Slots; f.states == nil {
		f.from, f.states = slots.From, make([]slotState, slots.To-slots.From)
		for i := range o.run.writes {
			f.note(o.run.writes[i].key)
		}
	}
	state := &f.states[uint32(o.slot)-f.from]
	if *state == unexamined {
		*state = examineSlot(o.storage, o.slot)
	}
	return *state == fieldless
}

// examineSlot scans a slot for records with a sort key. If the scan fails, it returns mayHaveFields and drops
// the error, which the caller's next read will report.
func examineSlot(storage Storage, slot uint16) slotState {
	lower, upper := key.Slots{From: uint32(slot), To: uint32(slot) + 1}.Bounds()
	it, err := storage.NewIter(engine.IterOptions{Lower: lower, Upper: upper, Label: "apply"})
	if err != nil {
		return mayHaveFields
	}
	defer it.Close()
	var page engine.Page
	for rows, bytes := 0, 0; rows <= maxExaminedRows && bytes <= maxExaminedBytes; rows, bytes = rows+page.Len(), bytes+page.Bytes() {
		if it.Next(max(4, rows), maxExaminedBytes, &page) != nil {
			break
		}
		if page.Len() == 0 {
			return fieldless
		}
		for i := range page.Len() {
			if hasSortKey(page.Key(i)) {
				return mayHaveFields
			}
		}
	}
	return mayHaveFields
}
