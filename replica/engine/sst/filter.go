package sst

// filter is a bloom filter in which all bits of a key lie in one line of 64 bytes.
type filter struct {
	lines  []byte
	probes int
}

const (
	lineBytes = 64
	// filterTail follows the lines: 0xff, 0, the number of probes, 0, 0.
	filterTail = 5
	maxProbes  = 30
	// probeMix leads from one probe of a key to the next.
	probeMix = 0x9e3779b9
)

// parseFilter keeps content. A filter of another kind passes every key.
func parseFilter(content []byte) filter {
	n := len(content) - filterTail
	if n <= 0 || n%lineBytes != 0 {
		return filter{}
	}
	probes := content[n+2]
	if probes > maxProbes || [filterTail]byte(content[n:]) != [filterTail]byte{0xff, 0, probes} {
		return filter{}
	}
	return filter{content[:n], int(probes)}
}

// passes reports whether the table may have a key. The lower half of its hash selects the line, and the upper half the bits.
func (f *filter) passes(hash uint64) bool {
	line := f.lines[(uint64(uint32(hash))*uint64(len(f.lines)/lineBytes))>>32*lineBytes:]
	probe := uint32(hash >> 32)
	for range f.probes {
		if bit := probe >> 23; line[bit/8]&(1<<(bit%8)) == 0 {
			return false
		}
		probe *= probeMix
	}
	return true
}
