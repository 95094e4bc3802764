package bins

import (
	"errors"
	"math"
	"slices"
)

// The results of this file affect replicated state, so they must be identical on all architectures.
// The float64 conversions around products are not redundant: they forbid the compiler to fuse a
// multiplication with an addition. sinCos replaces package math for the same purpose.

// within tells whether one of two GeoJSON values lies in the other: a point in a region.
// The earth is a sphere, and the edges of polygons are the shortest ways on it.
func within(c *compiler, a *arguments) expression {
	x, y := c.next(a, typeGeo), c.next(a, typeGeo)
	return expression{typeBool, func(s *scope) operand {
		p, q := x.eval(s), y.eval(s)
		if p.is != typeGeo || q.is != typeGeo || !s.left.spend(perGeoByte*(len(p.data)+len(q.data))) {
			return unknown
		}
		one, other := newPlace(p.data[geoHead:]), newPlace(q.data[geoHead:])
		if one == nil || other == nil {
			return unknown
		}
		return boolOperand(one.meets(other))
	}}
}

var errInvalidGeoJSON = errors.New("a GeoJSON constant is not a valid Point, Polygon, MultiPolygon or AeroCircle")

// checkGeoConstant returns an error if a constant is invalid GeoJSON. Only a front rejects such a constant. In the
// raft log it is valid, and makes within unknown.
func checkGeoConstant(o operand) error {
	if o.is == typeGeo && newPlace(o.data[geoHead:]) == nil {
		return errInvalidGeoJSON
	}
	return nil
}

// meets reports whether one of the two is a point and lies inside the other. Two regions never
// meet, even if they overlap.
func (p *place) meets(other *place) bool {
	if p.isPoint() {
		return other.has(p.center)
	}
	return other.isPoint() && p.has(other.center)
}

// vector is a point on the unit sphere. The z axis goes through the north pole, and the x axis
// through longitude 0.
type vector [3]float64

// place is a parsed GeoJSON shape: a point, a circle with a radius in meters, or a set of polygons.
type place struct {
	center   vector // of a point or circle
	radius   float64
	polygons [][][]vector // rings; the second and later are holes
}

const earthRadiusMeters = 6_371_000

func newCircle(center []float64, radius float64) *place {
	if !onEarth(center) || radius < 0 {
		return nil
	}
	return &place{center: newVector(center), radius: radius}
}

// newPolygons returns nil unless each polygon has a ring, and each ring three corners.
func newPolygons(polygons [][][][]float64) *place {
	p := &place{}
	for _, polygon := range polygons {
		if len(polygon) == 0 || slices.ContainsFunc(polygon, func(ring [][]float64) bool { return len(ring) < 3 }) {
			return nil
		}
		rings := make([][]vector, len(polygon))
		for i, ring := range polygon {
			for _, at := range ring {
				if !onEarth(at) {
					return nil
				}
				rings[i] = append(rings[i], newVector(at))
			}
		}
		p.polygons = append(p.polygons, rings)
	}
	return p
}

// onEarth checks a position. A third number is its altitude, which is ignored.
func onEarth(lngLat []float64) bool {
	return len(lngLat) >= 2 && math.Abs(lngLat[0]) <= 180 && math.Abs(lngLat[1]) <= 90
}

func (p *place) isPoint() bool { return p.radius == 0 && p.polygons == nil }

// has reports whether v lies in one of p's polygons, outside its holes, or in p's circle. A point
// contains nothing, not even itself.
func (p *place) has(v vector) bool {
	around := func(ring []vector) bool { return surrounds(ring, v) }
	for _, rings := range p.polygons {
		if around(rings[0]) && !slices.ContainsFunc(rings[1:], around) {
			return true
		}
	}
	// Compare chords instead of arcs, which avoids an inverse trigonometric function. On the unit
	// sphere, the chord of an angle is twice the sine of half that angle.
	half, _ := sinCos(min(p.radius/earthRadiusMeters/2*180/math.Pi, 90))
	d := vector{v[0] - p.center[0], v[1] - p.center[1], v[2] - p.center[2]}
	return p.radius > 0 && dot(d, d) <= 4*half*half
}

// surrounds reports whether v lies inside ring, whichever way the ring is oriented. It projects the
// ring onto the tangent plane at v and computes the winding number from the edges that cross the
// ray going north. A ring around the antipode of v winds too, so the vertices must also lie in v's
// hemisphere on average.
func surrounds(ring []vector, v vector) bool {
	across := math.Sqrt(float64(v[0]*v[0]) + float64(v[1]*v[1]))
	east := vector{0, 1, 0}
	if across > 0 {
		east = vector{-v[1] / across, v[0] / across, 0}
	}
	north := vector{-float64(v[2] * east[1]), float64(v[2] * east[0]), float64(v[0]*east[1]) - float64(v[1]*east[0])}
	turns, above := 0, 0.0
	for i := range ring {
		a, b := ring[i], ring[(i+1)%len(ring)]
		above += dot(a, v)
		ax, bx := dot(a, east), dot(b, east)
		if ax < 0 == (bx < 0) {
			continue
		}
		if y := float64(dot(a, north)*bx) - float64(dot(b, north)*ax); ax < 0 && y > 0 {
			turns++
		} else if ax >= 0 && y < 0 {
			turns--
		}
	}
	return turns != 0 && above > 0
}

func newVector(lngLat []float64) vector {
	sinLng, cosLng := sinCos(lngLat[0])
	sinLat, cosLat := sinCos(lngLat[1])
	return vector{float64(cosLat * cosLng), float64(cosLat * sinLng), float64(sinLat)}
}

// dot is the sum of products, each rounded by itself: see float.go.
func dot(a, b vector) float64 {
	return float64(float64(a[0]*b[0])+float64(a[1]*b[1])) + float64(a[2]*b[2])
}

// sinCos returns the sine and cosine of an angle in degrees. It subtracts the nearest multiple of
// 90° and evaluates the Taylor series of the remainder, which is at most 45°.
func sinCos(degrees float64) (sin, cos float64) {
	quarters := math.Round(degrees / 90)
	x := (degrees - float64(quarters*90)) * (math.Pi / 180)
	square := x * x
	sin, cos = 1, 1
	for n := 18.0; n > 0; n -= 2 {
		sin = 1 - float64(square/(n*(n+1))*sin)
		cos = 1 - float64(square/(n*(n-1))*cos)
	}
	sin *= x
	switch math.Mod(quarters, 4) {
	case 1, -3:
		return cos, -sin
	case 2, -2:
		return -sin, -cos
	case 3, -1:
		return -cos, sin
	}
	return sin, cos
}
