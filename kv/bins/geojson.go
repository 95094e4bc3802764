package bins

import (
	"slices"
	"strconv"
	"strings"

	"github.com/arionkv/arion/kv/expr"
)

// maxGeoNesting is the maximum nesting depth of arrays and objects in GeoJSON, including within its
// properties.
const maxGeoNesting = 10_000

// geometry holds the members of a GeoJSON object that describe its shape and location.
type geometry struct {
	kind        string
	coordinates expr.JSON
}

// geoReader parses GeoJSON. Conditions in the raft log depend on its exact rules, so they must not change.
// Member names are case-insensitive, and the last of several members with the same name wins. null is treated
// as a missing string or object, an empty array, or zero.
type geoReader struct {
	bad bool // a value had the wrong type, or a number was too large
}

// newPlace parses a GeoJSON Point, Polygon or MultiPolygon, or Aerospike's AeroCircle, optionally wrapped in
// a Feature. It returns nil for anything else. Positions are [longitude, latitude] in degrees. A ring does
// not have to repeat its first vertex, and is not checked for self-intersection.
func newPlace(text []byte) *place {
	object, ok := expr.ParseJSON(text, maxGeoNesting)
	if !ok {
		return nil
	}
	var r geoReader
	var shape, wrapped geometry
	r.geometry(object, &shape)
	for name, member := range object.Members() {
		if strings.EqualFold(name, "geometry") {
			r.geometry(member, &wrapped)
		}
	}
	if shape.kind == "Feature" {
		shape = wrapped
	}
	p := r.place(shape)
	if r.bad {
		return nil
	}
	return p
}

func (r *geoReader) require(holds bool) { r.bad = r.bad || !holds }

func (r *geoReader) geometry(object expr.JSON, into *geometry) {
	r.require(object.IsObject() || object.IsNull())
	for name, member := range object.Members() {
		if strings.EqualFold(name, "coordinates") {
			into.coordinates = member
		} else if strings.EqualFold(name, "type") && !member.IsNull() {
			kind, ok := member.Text()
			r.require(ok)
			into.kind = kind
		}
	}
}

func (r *geoReader) place(shape geometry) *place {
	switch shape.kind {
	case "Point":
		return newCircle(r.position(shape.coordinates), 0)
	case "AeroCircle":
		return r.circle(shape.coordinates)
	case "Polygon":
		return newPolygons([][][][]float64{r.polygon(shape.coordinates)})
	case "MultiPolygon":
		polygons := readArray(r, shape.coordinates, r.polygon)
		r.require(len(polygons) > 0)
		return newPolygons(polygons)
	}
	return nil
}

// circle parses a position and a radius. Additional elements are ignored, except that any numbers in them
// must be valid.
func (r *geoReader) circle(coordinates expr.JSON) *place {
	parts := slices.Collect(coordinates.Elements())
	if len(parts) < 2 || parts[1].IsNull() {
		return nil
	}
	for number := range coordinates.Numbers() {
		r.number(number)
	}
	return newCircle(r.position(parts[0]), r.number(parts[1]))
}

func (r *geoReader) polygon(v expr.JSON) [][][]float64 { return readArray(r, v, r.ring) }

func (r *geoReader) ring(v expr.JSON) [][]float64 { return readArray(r, v, r.position) }

func (r *geoReader) position(v expr.JSON) []float64 { return readArray(r, v, r.number) }

func (r *geoReader) number(v expr.JSON) float64 {
	if v.IsNull() {
		return 0
	}
	f, err := strconv.ParseFloat(string(v), 64)
	r.require(err == nil)
	return f
}

func readArray[T any](r *geoReader, array expr.JSON, read func(expr.JSON) T) (all []T) {
	r.require(array.IsArray() || array.IsNull())
	for element := range array.Elements() {
		all = append(all, read(element))
	}
	return all
}
