package bins

import (
	"slices"
	"strconv"
	"strings"

	"github.com/arionkv/arion/kv/expr"
)

// maxGeoNesting bounds the levels of arrays and objects in GeoJSON, including its properties.
const maxGeoNesting = 10_000

// geometry has the members of a GeoJSON object that say where it is.
type geometry struct {
	kind        string
	coordinates expr.JSON
}

// geoReader reads GeoJSON by rules on which logged conditions depend. Names match in any case, the last of two members
// with one name counts, and null stands for an absent text or object, an empty array, or zero.
type geoReader struct {
	bad bool // a value had the wrong type, or a number was too large
}

// newPlace parses a GeoJSON Point, Polygon or MultiPolygon, or Aerospike's AeroCircle, optionally
// wrapped in a Feature. It returns nil for anything else. Positions are [longitude, latitude] in
// degrees. Rings need not repeat their first corner, and are not checked for crossing themselves.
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

// circle reads a position and a radius. Of further elements, it only checks the numbers.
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
