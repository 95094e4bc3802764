package sst

// A filter is a Bloom filter in which all bits for a key are in the same 64-byte line.
type filter struct {
	lines  []byte
	probes int
}

const (
	lineBytes = 64
	// filterTail is the size of the trailer after the lines, whose bytes are 0xff, 0, the number of probes, 0, 0.
	filterTail = 5
	maxProbes  = 30
	// probeMix is the multiplier that derives each probe of a key from the previous one.
	probeMix = 0x9e3779b9
)

// parseFilter parses a Bloom filter block. The result keeps a reference to the content slice. If the kind of
// filter is not supported, the result is a filter that passes every key.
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

// passes reports whether the table may contain the key with the given hash. The low 32 bits of the hash
// select the line, and the high 32 bits select the bits within it.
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
