package bins

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

// hits says how often a query by an index returns a record with the bin b.
func hits(t *testing.T, x Index, b value, asked []byte) (n int) {
	require.NoError(t, x.Check())
	stored := storedRecord(t, map[string]value{"b": b})
	s, code := x.Search(asked, asked)
	require.Equal(t, OK, code)
	x.Entries(stored, func(v [IndexValueLen]byte, _ []byte) bool {
		for _, span := range s.Spans {
			if bytes.Compare(span.Lower[:], v[:]) <= 0 && bytes.Compare(v[:], span.Upper[:]) <= 0 && s.Matches(v[:], stored) {
				n++
			}
		}
		return true
	})
	return n
}

// TestGeoIndex: the index finds, once, what comparing without it finds, for regions of all sizes,
// also at the poles and across the date line.
func TestGeoIndex(t *testing.T) {
	r, x, inside := rand.New(rand.NewPCG(3, 4)), Index{Bin: "b", Type: ParticleGeo}, 0
	for i := range 2000 {
		lng, lat, degrees := float64(r.IntN(13)*30-180), float64(r.IntN(7)*30-90), math.Pow(10, r.Float64()*7-5)
		near := func() string {
			return fmt.Sprintf("[%v,%v]", math.Remainder(lng+degrees*r.NormFloat64(), 360), max(-90, min(lat+degrees*r.NormFloat64(), 90)))
		}
		point := fmt.Appendf(nil, `{"type":"Point","coordinates":%s}`, near())
		region := fmt.Appendf(nil, `{"type":"AeroCircle","coordinates":[%s,%v]}`, near(), degrees*150_000)
		if i%2 == 0 && math.Abs(lat) < 90 {
			region = fmt.Appendf(nil, `{"type":"Polygon","coordinates":[[%s,%s,%s,%[1]s]]}`, near(), near(), near())
		}
		want := 0
		if newPlace(point).meets(newPlace(region)) {
			want = 1
		}
		inside += want
		require.Equal(t, want, hits(t, x, geoText(point), region), "%s in %s", point, region)
		require.Equal(t, want, hits(t, x, geoText(region), point), "%s around %s", region, point)
	}
	require.Greater(t, inside, 400)
	_, code := x.Search([]byte(`{"type":"Point","coordinates":[0,91]}`), nil)
	require.Equal(t, GeoInvalid, code)
}

func TestIndexByContextAndExpression(t *testing.T) {
	last := Index{Bin: "b", Type: ParticleString, Of: MapKeys, Context: string(pack(list(stepList, -1)))}
	b := listOf(pairs{"x", 1}, pairs{"y", 1})
	require.Equal(t, 1, hits(t, last, b, []byte("y")))
	require.Zero(t, hits(t, last, b, []byte("x")))
	require.Zero(t, hits(t, last, integer(1), []byte("y")))

	twice := Index{Type: ParticleInteger, Expression: string(pack(list(22, list(81, 2, plain("b")), 2)))}
	require.Equal(t, 1, hits(t, twice, integer(4), integer(8).data))
	require.Zero(t, hits(t, twice, integer(4), integer(4).data))
	require.Zero(t, hits(t, twice, b, integer(0).data))

	for want, x := range map[string]Index{
		"bins only":    {Type: ParticleInteger, Expression: string(pack(list(69)))},
		"indexed type": {Type: ParticleString, Expression: twice.Expression},
		"either":       {Bin: "b", Type: ParticleInteger, Expression: twice.Expression},
		"not a path":   {Bin: "b", Type: ParticleInteger, Context: "\x91"},
		"nothing else": {Of: Members},
	} {
		require.ErrorContains(t, x.Check(), want)
	}
}

func TestWhatAnIndexTakesOfABin(t *testing.T) {
	l, m := list(1, "a", list(2), 3, 4.0, value{ParticleJava, []byte{5}}), flagged(pairs{1, "a", "b", 2}, ordered)
	for i, c := range []struct {
		bin  any
		of   Part
		is   byte
		want []any
	}{
		{7, Whole, ParticleInteger, list(7)},
		{7.0, Whole, ParticleInteger, nil},
		{"a", Whole, ParticleBytes, nil},
		{l, Whole, ParticleInteger, nil},
		{l, Elements, ParticleInteger, list(1, 3)},
		{l, Elements, ParticleBytes, list(bytesOf(5))},
		{l, MapValues, ParticleInteger, nil},
		{m, Elements, ParticleInteger, nil},
		{m, MapKeys, ParticleString, list("b")},
		{m, MapValues, ParticleString, list("a")},
		{bytesOf(pack(l)...), Elements, ParticleInteger, nil},
		{list(geoText([]byte("no place"))), Elements, ParticleGeo, nil},
	} {
		x, got := Index{Bin: "b", Type: c.is, Of: c.of}, list()
		x.Entries(storedRecord(t, map[string]value{"b": alone(c.bin), "bb": integer(9)}), func(_ [IndexValueLen]byte, data []byte) bool {
			got = append(got, value{c.is, data})
			return true
		})
		requireValue(t, c.want, listOf(got...), i)
	}
}

func TestRangesOfIntegersKeepTheirSign(t *testing.T) {
	x, numbers := Index{Bin: "b", Type: ParticleInteger}, []int64{math.MinInt64, -256, -1, 0, 1, 255, math.MaxInt64}
	for _, from := range numbers {
		for _, to := range numbers {
			_, code := x.Search(integer(from).data, integer(to).data)
			require.Equal(t, from <= to, code == OK, "%d to %d", from, to)
		}
	}
	_, code := x.Search([]byte{1}, []byte{1})
	require.Equal(t, Parameter, code)
}

// Indexes with the same id would share their entries.
func TestIndexesDifferInTheirIDs(t *testing.T) {
	seen := map[uint64]bool{}
	for _, x := range []Index{
		{Set: "ab", Bin: "c"}, {Set: "a", Bin: "bc"}, {Bin: "abc"}, {Bin: "ab", Context: "c"}, {Expression: "abc"},
		{Bin: "abc", Type: ParticleInteger}, {Bin: "abc", Of: Elements},
	} {
		require.NotContains(t, seen, x.ID(), "%+v", x)
		seen[x.ID()] = true
	}
}

// Entries are read before their records, and hashes of text can collide.
func TestEntryAloneDoesNotMakeAMatch(t *testing.T) {
	x := Index{Bin: "b", Type: ParticleString, Of: Elements}
	s, _ := x.Search([]byte("wanted"), nil)
	matches := func(entry string, elements ...any) bool {
		v := IndexValue(ParticleString, []byte(entry))
		return s.Matches(v[:], storedRecord(t, map[string]value{"b": listOf(elements...)}))
	}
	require.True(t, matches("wanted", "before", "wanted", "behind"))
	require.False(t, matches("wanted", "changed since"))
	require.False(t, matches("colliding", "colliding", "wanted"))
}

// Both are part of stored keys. The hashes are FNV-1a, whose value for "a" is a published test vector.
func TestStoredFormOfIndexEntries(t *testing.T) {
	require.Equal(t, indexNumber(0xaf63dc4c8601ec8c), IndexValue(ParticleString, []byte("a")))
	require.Equal(t, indexNumber(0x7fffffffffffffff), IndexValue(ParticleInteger, integer(-1).data))
	x := Index{Set: "users", Bin: "age", Type: ParticleInteger, Of: MapKeys, Context: "ctx"}
	require.Equal(t, IndexValue(ParticleBytes, []byte("\x01\x02\x05\x03usersagectx")), indexNumber(x.ID()))
}

// Entries are computed from the bins alone, so such an index would silently hold the wrong ones.
func TestNoMetadataAnywhereInAnIndexedExpression(t *testing.T) {
	for _, fact := range []any{list(64, 2), list(65), list(66), list(67), list(68), list(69), list(70), list(71), list(72), list(73), list(74), list(80, 2)} {
		when := list(exEq, fact, fact)
		for _, request := range []any{
			list(22, returnValue, when),
			list(selectInPath, list(stepChildren, when), selectValues),
			list(selectInPath, list(stepList, 0, stepAnd|stepChildren, when), selectValues),
			list(selectInPath, list(stepChildren, true), selectChange, when),
		} {
			x := Index{Type: ParticleInteger, Of: Elements, Expression: string(pack(list(exCall, int(typeList), 0, request, binOf(typeList, "b"))))}
			require.ErrorContains(t, x.Check(), "bins only", "%v", request)
		}
	}
}
