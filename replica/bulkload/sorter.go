package bulkload

import (
	"encoding/binary"
	"iter"
	"slices"
	"sync"

	"github.com/arionkv/arion/replica/command"
)

// sortBytes is how much of a file is sorted at once: several memtables, which then do not overlap.
const sortBytes = 32 << 20

var sorters = sync.Pool{New: func() any { return new(sorter) }}

// sorter brings records from the order of Pegasus into that of stored keys. These are the same keys
// with a slot in front, so a stable sort by slot is enough.
type sorter struct {
	records []byte   // see command.AppendLoaded
	starts  []uint32 // of each record, and the end of the last
	order   []uint64 // slot in the upper half, number of the record in the lower
	step    []byte
}

func (s *sorter) reset() {
	s.records, s.starts, s.order = s.records[:0], append(s.starts[:0], 0), s.order[:0]
}

// add copies a record, and returns how many bytes the sorter holds.
func (s *sorter) add(stored, value []byte, expire uint32) int {
	s.order = append(s.order, uint64(binary.BigEndian.Uint16(stored))<<32|uint64(len(s.order)))
	s.records = command.AppendLoaded(s.records, stored, value, expire)
	s.starts = append(s.starts, uint32(len(s.records)))
	return len(s.records)
}

// steps gives the sorted records in pieces of about a size, each valid until the next.
func (s *sorter) steps(size int) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		slices.Sort(s.order)
		for rest := s.order; len(rest) > 0; {
			for s.step = s.step[:0]; len(rest) > 0 && len(s.step) < size; rest = rest[1:] {
				n := uint32(rest[0])
				s.step = append(s.step, s.records[s.starts[n]:s.starts[n+1]]...)
			}
			if !yield(s.step) {
				return
			}
		}
	}
}
