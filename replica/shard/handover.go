package shard

import "sync/atomic"

// Handover counts the writes that a split has to pass from the parent to the child. The gate keeps the counts,
// and lets no later write reach the child before them.
type Handover struct {
	// Submitted writes were given to the parent while it had the slots, and have no answer yet.
	Submitted atomic.Int64
	// Parked writes wait for the child.
	Parked atomic.Int64
}

// Pending reports whether any write is on its way. A write that the parent returns is counted as parked
// before it stops being counted as submitted, so the order of the two loads matters.
func (h *Handover) Pending() bool { return h.Submitted.Load() > 0 || h.Parked.Load() > 0 }

// Handover returns the counts for a slot that the next split may take away, or that the last one has taken.
// It returns nil for any other slot.
func (p *Shard) Handover(slot uint16) *Handover {
	switch o := p.machine.owned.Load(); {
	case o.slots.Has(slot):
		return o.next
	case o.given.Has(slot):
		return o.last
	}
	return nil
}

// BornOfSplit reports whether this replica was created by a split when it was opened.
func (p *Shard) BornOfSplit() bool { return !p.born.IsZero() }
