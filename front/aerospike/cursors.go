package aerospike

import (
	"iter"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/key"
)

// cursors tracks the partitions that an index query still has to serve, identified by their first
// slots, and where to resume in each. Most queries want all 4096 from the start, so only resume
// positions are kept in a map; a map of all partitions took a third of a short query's time.
type cursors struct {
	wanted [aerospike.Partitions]bool
	count  int
	after  map[uint16][]byte
}

// set marks a partition as wanted, to be resumed after an index entry, or from the start if that is nil.
func (p *cursors) set(slot uint16, after []byte) {
	if wanted := &p.wanted[slot/slotsPerPartition]; !*wanted {
		*wanted = true
		p.count++
	}
	if after == nil {
		return
	}
	if p.after == nil {
		p.after = map[uint16][]byte{}
	}
	p.after[slot] = after
}

func (p *cursors) get(slot uint16) (after []byte, wanted bool) {
	return p.after[slot], p.wanted[slot/slotsPerPartition]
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
