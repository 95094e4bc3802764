package bins

// distinctBits is the precision of a Distinct. It results in a size of 3 KB and a standard error of 1.6 %.
const distinctBits = 12

// Distinct estimates the number of distinct values added to it, using a fixed amount of memory.
type Distinct struct{ sketch *sketch }

// NewDistinct returns an empty Distinct.
func NewDistinct() Distinct { return Distinct{newSketch(distinctBits, 0)} }

// Add adds a value. It does not retain the slice.
func (d Distinct) Add(value []byte) { d.sketch.raise(d.sketch.place(value)) }

// Merge adds all values that were added to other.
func (d Distinct) Merge(other Distinct) {
	for i := range d.sketch.size() {
		d.sketch.raise(i, other.sketch.get(i))
	}
}

// Count returns the estimated number of distinct values.
func (d Distinct) Count() uint64 { return uint64(d.sketch.count()) }
