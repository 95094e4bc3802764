package bins

import (
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLimitsOfAnIndexDefinition(t *testing.T) {
	text := func(n int) string { return strings.Repeat("x", n) }
	for name, c := range map[string]struct {
		most int
		with func(n int) Index
	}{
		"set":        {255, func(n int) Index { return Index{Set: text(n), Bin: "b"} }},
		"bin":        {15, func(n int) Index { return Index{Bin: text(n)} }},
		"context":    {16 << 10, func(n int) Index { return Index{Bin: "b", Context: string(pack(list(0x22, text(n-6))))} }},
		"expression": {16 << 10, func(n int) Index { return Index{Expression: string(pack(text(n - 4)))} }},
	} {
		longest, longer := c.with(c.most), c.with(c.most+1)
		longest.Type, longer.Type = ParticleString, ParticleString
		require.NoError(t, longest.Check(), name)
		require.ErrorContains(t, longer.Check(), "too long", name)
	}
}

func TestExpressionOfAnIndexFitsItsPart(t *testing.T) {
	for of, fitting := range map[Part]dataType{Whole: typeInteger, Elements: typeList, MapKeys: typeMap, MapValues: typeMap} {
		for is := range endOfTypes {
			x := Index{Type: ParticleInteger, Of: of, Expression: string(pack(binOf(is, "b")))}
			require.Equal(t, is == fitting, x.Valid(), "part %d of type %d", of, is)
		}
	}
}

func TestIndexOfASetHasNothingElse(t *testing.T) {
	require.NoError(t, (&Index{Set: "s", Of: Members}).Check())
	for _, x := range []Index{{Set: "s"}, {Set: "s", Of: Members, Bin: "b"}, {Set: "s", Of: Members, Type: ParticleInteger}, {Set: "s", Of: Members + 1}} {
		require.Error(t, x.Check(), "%+v", x)
	}
}

func TestIndexedExpressionMaySelect(t *testing.T) {
	doubled := list(selectInPath, list(stepList, 0, stepChildren, true), selectChange, list(exMul, elementOf(typeInteger), 2))
	e := list(exCall, int(typeList), 0, list(17, 0), list(exCall, int(typeList), 0x40, doubled, binOf(typeList, "b")))
	x := Index{Type: ParticleInteger, Of: Elements, Expression: string(pack(e))}
	require.Equal(t, 1, hits(t, x, listOf(list(3, 4)), integer(8).data))

	x.Expression = string(pack(list(exCond, list(71), e, e)))
	require.ErrorContains(t, x.Check(), "bins only", "metadata in front of the selection")
}

func TestEveryPlaceOfAListIsIndexed(t *testing.T) {
	x := Index{Bin: "b", Type: ParticleGeo, Of: Elements}
	places := listOf(shape("Point", "[1,1]"), geoText([]byte("no place")), shape("Point", "[50,50]"), shape("AeroCircle", "[[-9,-9],10]"))
	for _, asked := range []value{shape("AeroCircle", "[[1,1],10]"), shape("AeroCircle", "[[50,50],10]"), shape("Point", "[-9,-9]")} {
		require.Equal(t, 1, hits(t, x, places, asked.data[geoHead:]), "%s", asked.data)
	}
}

// Entries of integers have the sign flipped. Text of the same length must still be hashed.
func TestEightLettersAreNoInteger(t *testing.T) {
	require.NotEqual(t, IndexValue(ParticleInteger, []byte("12345678")), IndexValue(ParticleString, []byte("12345678")))
}

func TestMalformedSearches(t *testing.T) {
	for _, c := range []struct {
		is         byte
		begin, end []byte
		want       uint8
	}{
		{ParticleInteger, nil, integer(math.MaxInt64).data, Parameter},
		{ParticleInteger, integer(math.MinInt64).data, nil, Parameter},
		{ParticleGeo, make([]byte, MaxBytes), nil, GeoInvalid},
		{ParticleGeo, make([]byte, MaxBytes+1), nil, TooBig},
	} {
		_, code := (&Index{Bin: "b", Type: c.is}).Search(c.begin, c.end)
		require.Equal(t, c.want, code)
	}
}

// The corners of these have no center, or one that is far from much of the region.
func TestHugePolygonsAreCoveredByTheWholeGlobe(t *testing.T) {
	for _, ring := range []string{"[0,0],[90,0],[180,0],[-90,0]", "[0,1],[1,1],[2,1],[120,1],[-120,1]"} {
		_, radius := newPlace(shape("Polygon", "[[%s]]", ring).data[geoHead:]).bounds()
		require.Equal(t, 2.0, radius, ring)
	}
}

// A record in which an index finds no value has no entry. With an entry for zero, queries would
// return it.
func TestRecordsWithoutEntries(t *testing.T) {
	stored := storedRecord(t, map[string]value{"b": listOf(1), "": alone(pairs{1, nil})})
	for _, c := range []struct {
		name   string
		index  Index
		stored []byte
	}{
		{"index of a set", Index{Set: "s", Of: Members}, stored},
		{"path beyond the end", Index{Bin: "b", Type: ParticleInteger, Context: string(pack(list(stepList, 1)))}, stored},
		{"path that would create", Index{Bin: "b", Type: ParticleInteger, Context: string(pack(list(stepList|makeFilled, 1)))}, stored},
		{"division by zero", Index{Type: ParticleInteger, Expression: string(pack(list(exDiv, 1, 0)))}, stored},
		{"damaged record", Index{Type: ParticleInteger, Expression: string(pack(7))}, stored[:len(stored)-1]},
	} {
		t.Run(c.name, func(t *testing.T) {
			require.NoError(t, c.index.Check())
			c.index.Entries(c.stored, func(entry [IndexValueLen]byte, _ []byte) bool {
				t.Errorf("entry %x", entry)
				return true
			})
		})
	}
}
