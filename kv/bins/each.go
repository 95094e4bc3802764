package bins

// Each calls do for each bin of a stored record, in order, without allocating. Name and value alias
// stored. It returns false if the record is malformed, by which time the bins in front of the
// damage have been visited. The content of lists and maps is not checked.
func Each(stored []byte, do func(name []byte, particle byte, value []byte)) bool {
	if len(stored) == 0 || stored[0] != formatVersion {
		return false
	}
	for b := stored[1:]; len(b) > 0; {
		one, rest, ok := cutBin(b)
		if !ok {
			return false
		}
		do(one.name, one.particle, one.data)
		b = rest
	}
	return true
}

// Valid reports whether a record that another cluster has sent is safe to store. Operations trust
// the size of a record, and that its lists and maps are whole and not too deep.
func Valid(stored []byte) bool {
	sound := len(stored) <= LargestBytes
	whole := sound && Each(stored, func(_ []byte, particle byte, data []byte) {
		if particle == ParticleList || particle == ParticleMap {
			c := check{rest: data}
			// The deepest value can be put into a list at the end of the longest path.
			sound = sound && c.value(-maxDepth-1) && len(c.rest) == 0 && unpacked(data).particle == particle
		}
	})
	return whole && sound
}
