package bins

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/skip"
)

type (
	plain string // a string without a type: the name of a bin or variable, a pattern
	pairs []any  // a map: key, value, …
)

// pack writes a value as clients send it inside lists and maps.
func pack(v any) []byte {
	all := func(dst []byte, vs []any) []byte {
		for _, v := range vs {
			dst = append(dst, pack(v)...)
		}
		return dst
	}
	switch v := v.(type) {
	case nil:
		return packedNil
	case bool:
		return boolean(v).packed()
	case int:
		return appendInteger(nil, int64(v))
	case float64:
		return appendFloat(nil, v)
	case string:
		return appendTyped(nil, ParticleString, []byte(v))
	case plain:
		return append([]byte{0xa0 | byte(len(v))}, v...) // below 32 bytes
	case value:
		return v.packed()
	case []any:
		return all(appendHead(nil, kindList, len(v), 0), v)
	case pairs:
		return all(appendHead(nil, kindMap, len(v)/2, 0), v)
	}
	panic(fmt.Sprintf("%T", v))
}

func list(vs ...any) []any { return vs }

func listOf(vs ...any) value { return value{ParticleList, pack(vs)} }

// do carries out one operation on the bin b.
func do(t *testing.T, before value, code byte, request ...any) (after, result value) {
	var stored []byte
	if before.particle != ParticleNone {
		stored = storedRecord(t, map[string]value{"b": before})
	}
	next, results, end := Apply(stored, []Op{{Code: code, Name: "b", Value: pack(request)}}, Env{})
	require.Equal(t, OK, end, "%v", request)
	if len(results) > 0 {
		result = value{results[0].Particle, results[0].Value}
	}
	return binsOf(t, next)["b"], result
}

func TestStoredForm(t *testing.T) {
	stored := storedRecord(t, map[string]value{"a": integer(1), "text": {ParticleString, []byte("xyz")}})
	require.Equal(t, "\x01"+"\x01a\x01\x08\x00\x00\x00\x00\x00\x00\x00\x01"+"\x04text\x03\x03xyz", string(stored))

	next, _, code := Apply(stored, []Op{{Code: OpWrite, Name: "a"}, {Code: OpWrite, Name: "text"}}, Env{})
	require.Equal(t, OK, code)
	require.Nil(t, next)
	for _, damaged := range []string{"", "\x02", "\x01\x01", "\x01\x01a\x01\x07\x00\x00\x00\x00\x00\x00\x00", "\x01\x01a\x63\x01x", "\x01\x01a\x03\x09x"} {
		_, _, code := Apply([]byte(damaged), nil, Env{})
		require.Equal(t, ServerError, code, "%q", damaged)
	}
}

// TestManyBins has more bins than are looked through one by one.
func TestManyBins(t *testing.T) {
	const n = 3 * few
	name := func(i int) string { return fmt.Sprint("bin", i) }
	var ops []Op
	for i := range n {
		ops = append(ops, Op{Code: OpWrite, Name: name(i), Particle: ParticleString, Value: []byte(name(i))})
	}
	for i := 0; i < n; i += 2 {
		ops = append(ops, Op{Code: OpWrite, Name: name(i)})
	}
	ops = append(ops, Op{Code: OpAppend, Name: name(2), Particle: ParticleString, Value: []byte("again")})
	next, _, code := Apply(nil, ops, Env{})
	require.Equal(t, OK, code)
	got := binsOf(t, next)
	require.Len(t, got, n/2+1)
	require.Equal(t, "again", string(got[name(2)].data))
	require.Equal(t, name(n-1), string(got[name(n-1)].data))
}

func TestLimits(t *testing.T) {
	skip.IfShort(t)
	stored := storedRecord(t, map[string]value{"b": {ParticleString, make([]byte, MaxBytes-10)}})
	one := Op{Code: OpAppend, Name: "b", Particle: ParticleString, Value: make([]byte, 10)}
	_, _, code := Apply(stored, []Op{one}, Env{})
	require.Equal(t, TooBig, code)
	_, _, code = Apply(stored, []Op{{Code: OpRead, Name: strings.Repeat("n", maxName+1)}}, Env{})
	require.Equal(t, BinName, code)

	// Each of these copies the text.
	one.Value = nil
	_, _, code = Apply(stored, []Op{one}, Env{})
	require.Equal(t, OK, code)
	many := make([]Op, int(maxWork)/MaxBytes+10)
	for i := range many {
		many[i] = one
	}
	_, _, code = Apply(stored, many, Env{})
	require.Equal(t, Parameter, code)

	// A list that ends far away would be filled up.
	_, _, code = Apply(stored, []Op{{Code: OpCDTModify, Name: "l", Value: pack(list(9, 1<<50, 1))}}, Env{})
	require.Equal(t, TooBig, code)
	// So would many lists, each of which is small enough.
	many = nil
	for i := range 20 {
		many = append(many, Op{Code: OpCDTModify, Name: fmt.Sprint(i), Value: pack(list(9, MaxBytes/3, 1))})
	}
	_, _, code = Apply(stored, many, Env{})
	require.NotEqual(t, OK, code)
	deep := any(1)
	for range maxDepth + 1 {
		deep = list(deep)
	}
	_, _, code = Apply(stored, []Op{{Code: OpWrite, Name: "l", Particle: ParticleList, Value: pack(deep)}}, Env{})
	require.Equal(t, Parameter, code)
}

func TestResultsAreBounded(t *testing.T) {
	stored := storedRecord(t, map[string]value{"b": {ParticleString, make([]byte, MaxBytes-10)}})
	for _, read := range []Op{{Code: OpRead, Name: "b"}, {Code: OpRead}} {
		_, _, code := Apply(stored, []Op{read, read, read}, Env{})
		require.Equal(t, OK, code)
		_, _, code = Apply(stored, []Op{read, read, read, read, read}, Env{})
		require.Equal(t, TooBig, code)
	}
}

func TestFilter(t *testing.T) {
	stored := storedRecord(t, map[string]value{"i": integer(5), "s": {ParticleString, []byte("b.c")}, "l": listOf(3, 1, 2)})
	env := Env{
		NowMS: 10_000, UpdatedMS: 4_000, ExpiresMS: 12_500, Set: "users", Key: []byte("\x03ann"),
		Digest: []byte("................\x07\x00\x00\x00"),
	}
	binI, binL := list(81, 2, plain("i")), list(81, 4, plain("l"))
	for _, c := range []struct {
		match bool
		when  any
	}{
		{true, list(1, binI, 5)},
		{false, list(1, list(81, 2, plain("none")), 5)},
		{false, list(18, list(1, list(81, 2, plain("none")), 5))},
		{true, list(1, list(82, plain("s")), 3)},
		{true, list(1, list(64, 4), 3)},
		{true, list(1, list(66), 4_000_000_000)},
		{true, list(1, list(67), 6_000)},
		{true, list(1, list(68), 12_500_000_000)},
		{true, list(1, list(69), 2)},
		{true, list(1, list(70), "users")},
		{true, list(71)},
		{false, list(72)},
		{true, list(1, list(74), 96)},
		{true, list(1, list(80, 3), "ann")},
		{false, list(1, list(80, 2), 1)},
		{true, list(7, 0, plain("^b.c$"), list(81, 3, plain("s")))},
		{true, list(7, 0, plain(`b\.c\{1\}`), list(81, 3, plain("s")))},
		{false, list(7, 0, plain("(b)"), list(81, 3, plain("s")))},
		{true, list(7, 1, plain("(b)[[:punct:]]"), list(81, 3, plain("s")))},
		{true, list(7, 3, plain("B|x"), list(81, 3, plain("s")))},
		{true, list(125, plain("x"), list(20, binI, 1), list(1, list(124, plain("x")), 6))},
		{true, list(1, list(127, 2, 0, list(16), binL), 3)},
		{true, list(1, list(127, 2, 0, list(19, 7, list(21, binI, 4)), binL), 1)},
		{true, list(1, list(127, 4, 0x40, list(1, 9), binL), list(126, list(3, 1, 2, 9)))},
		{true, list(1, list(101, pairs{"a", 1, "b", 2}), list(126, list("a", "b")))},
	} {
		filter, code := NewFilter(pack(c.when))
		require.Equal(t, OK, code, "%v", c.when)
		require.Equal(t, c.match, filter.Match(stored, env), "%v", c.when)
	}
	for _, wrong := range []any{
		5, list(), list(1, 5), list(1, 5, 5.0), list(1, binI, "5"), list(200), list(124, plain("x")), list(1, binI, 5, 5),
		list(7, 1, plain("("), "a"), list(16, 1), list(18, true, true), list(20, 1, 2),
	} {
		_, code := NewFilter(pack(wrong))
		require.Equal(t, Parameter, code, "%v", wrong)
	}
}

func TestExpressionWrites(t *testing.T) {
	b := integer(1)
	for _, c := range []struct {
		before value
		what   any
		flags  int
		code   uint8
		after  value
	}{
		{b, list(20, list(81, 2, plain("b")), 4), 0, OK, integer(5)},
		{value{}, 7, 1, OK, integer(7)},
		{b, 7, 1, BinExists, b},
		{b, 7, 1 | 8, OK, b},
		{value{}, 7, 2, BinNotFound, value{}},
		{b, nil, 0, NotApplicable, b},
		{b, nil, 4, OK, value{}},
		{b, list(81, 2, plain("none")), 0, NotApplicable, b},
		{b, list(81, 2, plain("none")), 16, OK, b},
		{b, list(126, list(1, pairs{"b", 1, "a", 2})), 0, OK, listOf(1, pairs{"a", 2, "b", 1})},
	} {
		bins := map[string]value{"keep": integer(0)}
		if c.before.particle != ParticleNone {
			bins["b"] = c.before
		}
		next, _, code := Apply(storedRecord(t, bins), []Op{{Code: OpExpWrite, Name: "b", Value: pack(list(c.what, c.flags))}}, Env{})
		require.Equal(t, c.code, code, "%v", c)
		if code == OK {
			require.Equal(t, c.after, binsOf(t, next)["b"], "%v", c)
		}
	}
}

// TestSelect follows paths that lead to several values.
func TestSelect(t *testing.T) {
	books := value{ParticleMap, pack(pairs{"book", list(
		pairs{"price", 8.0, "title", "A"}, pairs{"price", 20.0, "title", "B"}, pairs{"price", 9.0, "title", "C"},
	)})}
	price := list(127, 7, 0, list(97, 7, "price"), list(122, 5, 1))
	cheap := list(5, price, 10.0)
	is := func(key string) any { return list(1, list(122, 3, 0), key) }

	path := list(0x22, "book", 0x04, cheap, 0x04, is("title"))
	_, got := do(t, books, OpCDTRead, 254, path, selectValues)
	require.Equal(t, listOf("A", "C"), got)
	_, got = do(t, books, OpCDTRead, 254, path, selectValues|selectKeys)
	require.Equal(t, listOf("title", "A", "title", "C"), got)
	_, got = do(t, books, OpCDTRead, 254, path, selectTree)
	require.Equal(t, value{ParticleMap, pack(pairs{"book", list(pairs{"title", "A"}, pairs{"title", "C"})})}, got)
	_, got = do(t, books, OpCDTRead, 254, list(0x22, "book", 0x04, true, 0x2a, list("title"), 0x204, list(1, list(122, 3, 1), "B")), selectValues)
	require.Equal(t, listOf("B"), got)

	twice := list(22, list(122, 7, 1), 2.0)
	after, _ := do(t, books, OpCDTModify, 254, list(0x22, "book", 0x04, cheap, 0x04, is("price")), selectChange, twice)
	_, got = do(t, after, OpCDTRead, 254, list(0x22, "book", 0x04, true, 0x22, "price"), selectValues)
	require.Equal(t, listOf(16.0, 20.0, 18.0), got)
	after, _ = do(t, books, OpCDTModify, 254, list(0x22, "book", 0x04, cheap), selectChange, list(100))
	require.Equal(t, value{ParticleMap, pack(pairs{"book", list(pairs{"price", 20.0, "title", "B"})})}, after)
}

func TestZeroIndexBitsAreThoseOfTheBin(t *testing.T) {
	sketch, _ := do(t, value{}, OpHLLModify, 1, list("a"), 10, 0)
	sketch, _ = do(t, sketch, OpHLLModify, 1, list("b"), 0, 0)
	_, bits := do(t, sketch, OpHLLRead, 55)
	require.Equal(t, value{ParticleList, pack(list(10, 0))}, bits)
}

func TestSketchEstimates(t *testing.T) {
	const n = 20_000
	var a, b []any
	for i := range n {
		a, b = append(a, i), append(b, i+n/2)
	}
	for _, minhash := range []int{0, 20} {
		first, changed := do(t, value{}, OpHLLModify, 1, a, 12, minhash)
		require.Positive(t, changed.integer())
		_, changed = do(t, first, OpHLLModify, 1, a)
		require.Zero(t, changed.integer())
		second, _ := do(t, value{}, OpHLLModify, 1, b, 12, minhash)
		_, count := do(t, first, OpHLLRead, 50)
		require.InEpsilon(t, n, count.integer(), 0.06)
		_, count = do(t, first, OpHLLRead, 52, list(second))
		require.InEpsilon(t, n*3/2, count.integer(), 0.06)
		_, similarity := do(t, first, OpHLLRead, 54, list(second))
		require.InDelta(t, 1.0/3, similarity.float(), 0.06)
	}
	folded, _ := do(t, value{}, OpHLLModify, 1, a, 14, 0)
	folded, _ = do(t, folded, OpHLLModify, 4, 12)
	direct, _ := do(t, value{}, OpHLLModify, 1, a, 12, 0)
	require.Equal(t, direct, folded)
}

// TestFloatFunctions compares with those of package math, which are right but for the
// last bits.
func TestFloatFunctions(t *testing.T) {
	for _, x := range []float64{1e-300, 0.001, 0.5, 0.999, 1.001, 2, 3, 10, 1234.5, 1e300} {
		require.InEpsilon(t, math.Log(x), logarithm(x), 1e-14, x)
		for _, y := range []float64{-3, -0.5, 0.1, 1, 2, 0.3333, 7} {
			want := math.Pow(x, y)
			if want == 0 || math.IsInf(want, 0) {
				require.Equal(t, want, power(x, y), "%v^%v", x, y)
			} else {
				require.InEpsilon(t, want, power(x, y), 1e-12, "%v^%v", x, y)
			}
		}
	}
	require.Equal(t, -8.0, power(-2, 3))
	require.Equal(t, 4.0, power(-2, 2))
	require.True(t, math.IsNaN(power(-2, 0.5)))
	require.True(t, math.IsNaN(logarithm(-1)))
	require.True(t, math.IsInf(logarithm(0), -1))
	require.Equal(t, math.Inf(1), power(10, 400))
}

func TestGeo(t *testing.T) {
	for _, degrees := range []float64{0, 1, 44, 46, 90, 179.5, -30, -91, -180, 725} {
		sin, cos := sinCos(degrees)
		require.InDelta(t, math.Sin(degrees*math.Pi/180), sin, 1e-14)
		require.InDelta(t, math.Cos(degrees*math.Pi/180), cos, 1e-14)
	}
	const (
		box     = `{"type":"Polygon","coordinates":[[[-124.5,32.5],[-114,32.5],[-114,42],[-124.5,42],[-124.5,32.5]]]}`
		holed   = `{"type":"Polygon","coordinates":[[[0,0],[0,9],[9,9],[9,0],[0,0]],[[3,3],[6,3],[6,6],[3,6],[3,3]]]}`
		pacific = `{"type":"MultiPolygon","coordinates":[[[[170,-10],[-170,-10],[-170,10],[170,10],[170,-10]]]]}`
		feature = `{"type":"Feature","geometry":{"type":"Polygon","coordinates":[[[0,0],[0,9],[9,9],[9,0],[0,0]]]}}`
		circle  = `{"type":"AeroCircle","coordinates":[[-122,37.5],50000]}`
		polar   = `{"type":"Polygon","coordinates":[[[0,80],[90,80],[180,80],[-90,80],[0,80]]]}`
	)
	for _, c := range []struct {
		region   string
		lng, lat float64
		inside   bool
	}{
		{box, -122.4194, 37.7749, true}, {box, -118.2437, 34.0522, true}, {box, -73.9352, 40.7306, false},
		{box, 57.6, -37.7, false}, // on the other side of the earth
		{holed, 1, 1, true}, {holed, 4, 4, false}, {holed, 7, 5, true}, {holed, -1, 5, false},
		{feature, 4, 4, true}, {feature, 4, 10, false},
		{pacific, 179, 0, true}, {pacific, -179, 5, true}, {pacific, 0, 0, false},
		{circle, -122.4194, 37.7749, true}, {circle, -118.2437, 34.0522, false},
		{polar, 45, 89, true}, {polar, 45, 70, false}, {polar, 0, 90, true},
	} {
		point := geoText([]byte(fmt.Sprintf(`{"type":"Point","coordinates":[%v,%v]}`, c.lng, c.lat)))
		filter, code := NewFilter(pack(list(8, point, geoText([]byte(c.region)))))
		require.Equal(t, OK, code)
		require.Equal(t, c.inside, filter.Match(nil, Env{}), "%v", c)
	}
}

func TestUnsignedNumbersAreKept(t *testing.T) {
	v := value{ParticleList, []byte("\x91\xcf\xff\xff\xff\xff\xff\xff\xff\xff")}
	after, first := do(t, v, OpCDTRead, 17, 0)
	require.Equal(t, v, after)
	require.Equal(t, integer(-1), first)
}

func TestClassesOfTheCLibrary(t *testing.T) {
	re := posix(`^\w+\sb`, 1, nil, nil)
	require.NotNil(t, re)
	require.True(t, re.MatchString("aa b"))
}
