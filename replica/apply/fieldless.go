package apply

import (
	"encoding/binary"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
)

// To set a string replaces the fields of its hash key, so it has to read first, on every replica. In a
// slot without any record that has a sort key it need not, and costs no more than a put.

// fieldSlots remembers which slots hold such records. It only saves reads and never changes an outcome,
// so replicas may differ in it. It takes memory from the first Edit on.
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

// A slot with more than this is not examined to its end, and counts as having fields.
const (
	maxExaminedRows  = 256
	maxExaminedBytes = 64 << 10
)

func hasSortKey(stored []byte) bool {
	_, _, sortKey, err := key.DecodeStored(stored)
	return err == nil && len(sortKey) > 0
}

// note must see every row that is written.
func (f *fieldSlots) note(stored []byte) {
	if f.states == nil || !hasSortKey(stored) {
		return
	}
	if i := uint32(binary.BigEndian.Uint16(stored)) - f.from; i < uint32(len(f.states)) {
		f.states[i] = mayHaveFields
	}
}

// fieldless reports whether o.slot is known to have no record with a sort key.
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

// examineSlot reads a slot. An error is left to the read that follows.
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
