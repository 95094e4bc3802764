package aerospike

import (
	"encoding/binary"
	"iter"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/key"
)

// cursors tracks the partitions that a scan or an index query has to serve, identified by their first
// slots, and where to resume in each. Most queries want all 4096 from the start, so the table of
// positions is allocated only when there is one.
type cursors struct {
	wanted [aerospike.Partitions]bool
	count  int
	after  *[aerospike.Partitions][]byte
}

// set marks a partition as wanted, to be resumed after a stored key or an index entry, or from the
// start if that is nil.
func (p *cursors) set(slot uint16, after []byte) {
	if wanted := &p.wanted[slot/slotsPerPartition]; !*wanted {
		*wanted = true
		p.count++
	}
	if after == nil {
		return
	}
	if p.after == nil {
		p.after = new([aerospike.Partitions][]byte)
	}
	p.after[slot/slotsPerPartition] = after
}

// setAll marks the partitions in a request's list as wanted.
func (p *cursors) setAll(list []byte) {
	for ; len(list) > 0; list = list[2:] {
		p.set(binary.LittleEndian.Uint16(list)%aerospike.Partitions*slotsPerPartition, nil)
	}
}

func (p *cursors) get(slot uint16) (after []byte, wanted bool) {
	if p.after != nil {
		after = p.after[slot/slotsPerPartition]
	}
	return after, p.wanted[slot/slotsPerPartition]
}

// in yields the first slot of each wanted partition in s, in order.
func (p *cursors) in(s key.Slots) iter.Seq[uint16] {
	return func(yield func(uint16) bool) {
		for slot := endOfPartition(s.From); slot < s.To; slot += slotsPerPartition {
			if p.wanted[slot/slotsPerPartition] && !yield(uint16(slot)) {
				return
			}
		}
	}
}

// runs returns the runs of consecutive wanted partitions in s.
func (p *cursors) runs(s key.Slots) (all []key.Slots) {
	for slot := range p.in(s) {
		if len(all) == 0 || all[len(all)-1].To != uint32(slot) {
			all = append(all, key.Slots{From: uint32(slot)})
		}
		all[len(all)-1].To = uint32(slot) + slotsPerPartition
	}
	return all
}

// firstResumed returns the slot of the lowest partition in s that has a position, or s.To if none has.
func (p *cursors) firstResumed(s key.Slots) uint32 {
	if p.after == nil {
		return s.To
	}
	for slot := range p.in(s) {
		if p.after[slot/slotsPerPartition] != nil {
			return uint32(slot)
		}
	}
	return s.To
}

// first returns the slot of the lowest wanted partition. There must be one.
func (p *cursors) first() uint16 {
	for slot := range p.in(key.AllSlots) {
		return slot
	}
	return 0
}

// forget marks the partitions in s as no longer wanted.
func (p *cursors) forget(s key.Slots) {
	for slot := range p.in(s) {
		p.wanted[slot/slotsPerPartition] = false
		p.count--
	}
}
