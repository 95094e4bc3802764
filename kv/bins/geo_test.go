package bins

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func shape(kind, coordinates string, args ...any) value {
	return geoText(fmt.Appendf(nil, `{"type":%q,"coordinates":%s}`, kind, fmt.Sprintf(coordinates, args...)))
}

func writeOf(name string, v value) Op {
	return Op{Code: OpWrite, Name: name, Particle: v.particle, Value: v.data}
}

// A missing coordinate must not pass for zero: the record would be found in the Gulf of Guinea.
func TestIncompleteShapesAreRefused(t *testing.T) {
	for want, shapes := range map[uint8][]value{
		OK: {shape("Point", "[180,-90]"), shape("Point", "[1,2,300]"), shape("Polygon", "[[[0,0],[0,1],[1,1],[0,0]]]")},
		GeoInvalid: {
			shape("Point", "[]"), shape("Point", "[5]"), shape("Point", "null"), shape("Point", `["1","2"]`),
			shape("AeroCircle", "[]"), shape("AeroCircle", "[[1],5]"), shape("AeroCircle", "[[1,2]]"),
			shape("Polygon", "[]"), shape("Polygon", "[[]]"), shape("Polygon", "[[[0,0],[1,1]]]"), shape("Polygon", "[[[0,0],[1],[1,1],[0,0]]]"),
			shape("MultiPolygon", "[[]]"),
		},
	} {
		for _, v := range shapes {
			_, _, code := attempt(t, nil, writeOf("b", v))
			require.Equal(t, want, code, "%s", v.data[geoHead:])
		}
	}
}

func TestCirclesAgainstTheHaversineFormula(t *testing.T) {
	const radian = math.Pi / 180
	haversine := func(degrees float64) float64 { return math.Pow(math.Sin(degrees*radian/2), 2) }
	d := newDice(20)
	for range 150 {
		lng, lat, spread := 360*d.Float64()-180, 170*d.Float64()-85, oneOf(d, 0.001, 1, 100)
		toLng, toLat := math.Remainder(lng+spread*d.NormFloat64(), 360), max(-90, min(lat+spread*d.NormFloat64(), 90))
		h := haversine(toLat-lat) + math.Cos(lat*radian)*math.Cos(toLat*radian)*haversine(toLng-lng)
		meters, point := 2*6_371_000*math.Asin(math.Sqrt(h)), shape("Point", "[%v,%v]", toLng, toLat)
		requireExpressions(t, nil,
			list(exGeo, point, shape("AeroCircle", "[[%v,%v],%v]", lng, lat, meters*1.0001)), true,
			list(exGeo, shape("AeroCircle", "[[%v,%v],%v]", lng, lat, meters*0.9999), point), false,
		)
	}
}

// The picture is small enough for the earth to be flat. A ring may begin anywhere and run either way.
func TestConcavePolygon(t *testing.T) {
	picture := []string{
		".....",
		".#.#.",
		".#.#.",
		".###.",
		".....",
	}
	corners := strings.Fields("[1,1] [2,1] [2,3] [3,3] [3,1] [4,1] [4,4] [1,4]")
	for turn := range 6 {
		slices.Reverse(corners)
		ring := slices.Concat(corners[turn:], corners[:turn+1])
		region := newPlace(shape("Polygon", "[[%s]]", strings.Join(ring, ",")).data[geoHead:])
		for y, line := range picture {
			for x, mark := range line {
				point := newPlace(shape("Point", "[%d.5,%d.5]", x, y).data[geoHead:])
				require.Equal(t, mark == '#', point.meets(region), "%d, %d in %v", x, y, ring)
			}
		}
	}
}

func TestRegionsOnASphere(t *testing.T) {
	wide := shape("Polygon", "[[[-45,45],[45,45],[45,70],[-45,70],[-45,45]]]") // its southern edge bulges to 54.7 degrees
	island := shape("MultiPolygon", "[[[[0,0],[0,9],[9,9],[9,0]],[[2,2],[7,2],[7,7],[2,7]]],[[[4,4],[5,4],[5,5],[4,5]]]]")
	requireExpressions(t, nil,
		list(exGeo, shape("Point", "[0,54]"), wide), false,
		list(exGeo, shape("Point", "[0,55]"), wide), true,
		list(exGeo, shape("Point", "[3,3]"), island), false,
		list(exGeo, shape("Point", "[4.5,4.5]"), island), true,
		list(exGeo, shape("Point", "[179,0]"), shape("AeroCircle", "[[0,0],4e7]")), true,
		list(exGeo, binOf(typeGeo, "absent"), wide), NotApplicable,
		list(exGeo, geoText([]byte("{")), wide), NotApplicable,
		list(exGeo, "text", wide), Parameter,
	)
}

func TestCellsOfAClientAreNotStored(t *testing.T) {
	point := shape("Point", "[1,2]")
	sent := slices.Concat([]byte{0, 0, 2}, make([]byte, 2*8), point.data[geoHead:])
	after, _, _ := attempt(t, nil, writeOf("b", value{ParticleGeo, sent}))
	require.Equal(t, point, after)
}

func TestCoordinatesMustFitTheTypeOfShape(t *testing.T) {
	const triangle = "[[0,0],[0,1],[1,1]]"
	shapes := map[string]string{"Point": "[1,2]", "AeroCircle": "[[1,2],3]", "Polygon": "[" + triangle + "]", "MultiPolygon": "[[" + triangle + "]]"}
	for _, name := range []string{"Point", "AeroCircle", "Polygon", "MultiPolygon", "Other"} {
		for of, coordinates := range shapes {
			require.Equal(t, name == of, newPlace(shape(name, "%s", coordinates).data[geoHead:]) != nil, "%s with those of a %s", name, of)
		}
	}
}

func TestOnlyAPointAndARegionMeet(t *testing.T) {
	places := []value{shape("Point", "[1,1]"), shape("AeroCircle", "[[1,1],5000]"), shape("Polygon", "[[[0,0],[0,2],[2,2],[2,0]]]")}
	for i, a := range places {
		for j, b := range places {
			requireExpressions(t, nil, list(exGeo, a, b), (i == 0) != (j == 0))
		}
		requireExpressions(t, nil, list(exGeo, a, binOf(typeGeo, "absent")), NotApplicable, list(exGeo, a, geoText(nil)), NotApplicable)
	}
}

// The ray that counts crossings runs exactly through two corners here, each of which belongs to two edges.
func TestPointOnTheMeridianOfACorner(t *testing.T) {
	for _, ring := range []string{"[0,2],[2,0],[0,-2],[-2,0]", "[-2,0],[0,-2],[2,0],[0,2]"} {
		for lat, inside := range map[int]bool{-3: false, -1: true, 0: true, 3: false} {
			requireExpressions(t, nil, list(exGeo, shape("Point", "[0,%d]", lat), shape("Polygon", "[[%s]]", ring)), inside)
		}
	}
}
