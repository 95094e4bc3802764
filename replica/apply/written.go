package apply

import "github.com/arionkv/arion/kv"

// Written lists the slots in which recently applied writes may have changed records. Changes made by
// transactions are not included; TakeChangedSlots returns those. A Written exists only in memory, and does not
// affect the result of any write.
type Written struct {
	Slots []uint16
	// Anywhere means that any slot may have changed.
	Anywhere bool

	bySlot bool
}

func (wr *Written) note(w kv.Write) {
	if _, step := w.(*kv.KeyStep); step || wr.Anywhere {
		return
	}
	if wr.bySlot {
		place := w.Place()
		if slot, ok := place.Slot(); ok && place.Scope == kv.OneHashKey {
			wr.Slots = append(wr.Slots, slot)
			return
		}
	}
	wr.Anywhere = true
}

// TakeWritten returns the slots written since the previous call. The result is valid until the next entry is
// applied. If bySlot is false, subsequent writes only set Anywhere, which is cheaper than tracking slots.
func (a *Applier) TakeWritten(bySlot bool) Written {
	taken := a.touched
	a.touched = Written{Slots: taken.Slots[:0], bySlot: bySlot}
	return taken
}
