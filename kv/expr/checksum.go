package expr

import "hash/crc32"

// Checksums returns a checksum for each condition that "and" joins. They leave out the values of bounds and of
// "not in", which a paging loop may change as it goes, as with the present time. Page tokens hold them.
func (f *Filter) Checksums() []uint32 {
	if f == nil {
		return nil
	}
	return f.top.appendChecksums(nil)
}

func (n *node) appendChecksums(sums []uint32) []uint32 {
	if n.op != opAnd || n.negated {
		fixed := n.withoutMovingValues()
		return append(sums, crc32.ChecksumIEEE(fixed.appendTo(nil)))
	}
	for i := range n.parts {
		sums = n.parts[i].appendChecksums(sums)
	}
	return sums
}

func (n *node) withoutMovingValues() node {
	fixed := *n
	if n.op.orders() || n.op == opBetween || n.op == opIn && n.negated {
		fixed.constants = nil
	}
	fixed.parts = make([]node, len(n.parts))
	for i := range n.parts {
		fixed.parts[i] = n.parts[i].withoutMovingValues()
	}
	return fixed
}
