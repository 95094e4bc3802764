package bins

import (
	"math"
	"slices"
)

// Places are indexed by an octree of the cube around the globe. Unlike a grid of degrees it has no
// poles and no date line, and it needs only arithmetic that is the same on all machines.
//
// A point is entered under its smallest cell, numbered in Z-order, so that the points of a larger
// cell are one range. A region is entered under the cells, at most eight, that cover it; a point
// finds it by looking up the one cell of each level that it lies in.
const (
	leafLevel  = 21      // cells of 6 m; three times as many bits are a number
	regionMark = 1 << 63 // keeps the entries of regions apart from those of points
)

// cell is a position on each axis, at some level.
type cell [3]uint64

// cellAt returns the cell that contains v moved by shift on every axis, clamped to the cube from -1
// to 1. Level 0 is the whole cube, and each further level halves the edges.
func cellAt(v vector, shift float64, level int) (c cell) {
	for axis, x := range v {
		leaf := min(max((x+shift+1)*(1<<(leafLevel-1)), 0), 1<<leafLevel-1)
		c[axis] = uint64(leaf) >> (leafLevel - level)
	}
	return c
}

// number interleaves the bits of the three coordinates into a Morton code.
func (c cell) number() (n uint64) {
	for bit := leafLevel - 1; bit >= 0; bit-- {
		n = n<<3 | c[0]>>bit&1<<2 | c[1]>>bit&1<<1 | c[2]>>bit&1
	}
	return n
}

// regionEntry returns the index value for a cell that covers a region. A sentinel bit above the
// Morton code encodes the level, which keeps equal codes of different levels apart.
func regionEntry(number uint64, level int) uint64 { return regionMark | 1<<(3*level) | number }

// bounds returns a ball in space that contains the region, on a globe of radius 1. It need not be
// the smallest: a larger one only makes queries check more candidates. slack allows for rounding,
// and a radius of 2 contains the whole globe from any center on it.
func (p *place) bounds() (center vector, radius float64) {
	const slack, everything = 1e-9, 2
	if p.polygons == nil {
		return p.center, p.radius/earthRadiusMeters + slack // an arc is longer than its chord
	}
	corners := slices.Concat(slices.Concat(p.polygons...)...)
	for _, v := range corners {
		center = vector{center[0] + v[0], center[1] + v[1], center[2] + v[2]}
	}
	length := math.Sqrt(dot(center, center))
	if length < slack {
		return vector{}, everything
	}
	center = vector{center[0] / length, center[1] / length, center[2] / length}
	for _, v := range corners {
		d := vector{v[0] - center[0], v[1] - center[1], v[2] - center[2]}
		radius = max(radius, math.Sqrt(dot(d, d)))
	}
	if radius > 1 { // near a hemisphere, edges no longer stay in the ball that holds the corners
		return center, everything
	}
	return center, radius + slack
}

// cover returns the numbers of cells that cover a region, in order: at most across on each axis.
//
// It picks the finest level at which the region's bounding box fits. The cover is conservative, so
// results must be checked against the exact shape.
func (p *place) cover(across uint64) (numbers []uint64, level int) {
	center, radius := p.bounds()
	var low, high cell
	for level = leafLevel - 1; ; level-- {
		low, high = cellAt(center, -radius, level), cellAt(center, radius, level)
		if max(high[0]-low[0], high[1]-low[1], high[2]-low[2]) < across {
			break
		}
	}
	for x := low[0]; x <= high[0]; x++ {
		for y := low[1]; y <= high[1]; y++ {
			for z := low[2]; z <= high[2]; z++ {
				numbers = append(numbers, cell{x, y, z}.number())
			}
		}
	}
	slices.Sort(numbers)
	return numbers, level
}

// entries are the values under which a place is indexed.
func (p *place) entries() []uint64 {
	if p.isPoint() {
		return []uint64{cellAt(p.center, 0, leafLevel).number()}
	}
	numbers, level := p.cover(2)
	for i, n := range numbers {
		numbers[i] = regionEntry(n, level)
	}
	return numbers
}

// spans returns the index ranges to scan for a query. For a point these are its enclosing cells,
// one per level, under which regions are entered. For a region they are the ranges of the points in
// its cover, with adjacent cells merged.
func (p *place) spans() (all []Span) {
	if p.isPoint() {
		for level := range leafLevel {
			v := indexNumber(regionEntry(cellAt(p.center, 0, level).number(), level))
			all = append(all, Span{v, v})
		}
		return all
	}
	numbers, level := p.cover(3)
	shift := 3 * (leafLevel - level)
	for i, n := range numbers {
		if i == 0 || numbers[i-1] != n-1 {
			all = append(all, Span{Lower: indexNumber(n << shift)})
		}
		all[len(all)-1].Upper = indexNumber((n+1)<<shift - 1)
	}
	return all
}
