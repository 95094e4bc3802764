package shard

import "sync/atomic"

// Handover counts the writes that must be passed from the parent shard to the child during a split. The gate
// maintains the counts, and does not let later writes reach the child before these writes.
type Handover struct {
	// Submitted counts unanswered writes that were submitted to the parent while it still owned the slots.
	Submitted atomic.Int64
	// Parked counts writes that are waiting for the child.
	Parked atomic.Int64
}

// Pending reports whether any write is submitted or parked. The order of the two loads matters: a write that
// the parent rejects is added to Parked before it is removed from Submitted.
func (h *Handover) Pending() bool { return h.Submitted.Load() > 0 || h.Parked.Load() > 0 }

// Handover returns the counters for a slot that the next split may move, or that the last split has moved. It
// returns nil for any other slot.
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
