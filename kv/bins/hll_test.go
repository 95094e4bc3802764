package bins

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// sketchOf has the numbers from one on and below another.
func sketchOf(t *testing.T, index, minhash, from, to int) value {
	var vs []any
	for n := from; n < to; n++ {
		vs = append(vs, n)
	}
	k, _ := do(t, value{}, OpHLLModify, 1, vs, index, minhash)
	return k
}

// Registers lie across bytes at every offset; the widest fill a word together with it.
func TestRegistersDoNotOverlap(t *testing.T) {
	d := newDice(10)
	for minhash := minMinhash; minhash <= maxMinhash; minhash++ {
		k, want := newSketch(minIndex, minhash), [1 << minIndex]uint64{}
		for range 50 {
			i, v := d.IntN(len(want)), d.Uint64N(1<<(rankBits+minhash))
			require.Equal(t, v > want[i], k.raise(i, v))
			want[i] = max(want[i], v)
		}
		k = readSketch(k.value().data)
		for i, v := range want {
			require.Equal(t, v, k.get(i), "register %d with %d bits of minhash", i, minhash)
		}
	}
}

func TestMakingSketches(t *testing.T) {
	empty := func(index, minhash int) value { return newSketch(index, minhash).value() }
	old := sketchOf(t, 6, 8, 0, 10)
	require.Len(t, empty(4, 0).data, 23, "as a real server has it")
	requireExamples(t, OpHLLModify, []example{
		{nil, list(0, 4, -1), empty(4, 0)},
		{nil, list(0, 13, 51), empty(13, 51)},
		{nil, list(0, 14, 51), Parameter},
		{nil, list(0, 3, 0), Parameter},
		{nil, list(0, 17, 0), Parameter},
		{nil, list(0, 4, 3), Parameter},
		{nil, list(0, 4, 52), Parameter},
		{nil, list(0, -1, -1, writeNoFail), NotApplicable},
		{nil, list(0, 4, 0, writeUpdateOnly), BinNotFound},
		{nil, list(0, 4, 0, writeUpdateOnly|writeNoFail), nil},
		{old, list(0, -1, -1), empty(6, 8)},
		{old, list(0, 5, -1), empty(5, 8)},
		{old, list(0, 4, 0, writeCreateOnly), BinExists},
		{old, list(0, 4, 0, writeCreateOnly|writeNoFail), old},
		{old, list(1, list(10), -1, -1), sketchOf(t, 6, 8, 0, 11)},
		{old, list(1, list(10), -1, -1, writeCreateOnly), BinExists},
		{old, list(1, 10), Parameter},
		{old, list(3), old},
		{nil, list(3), BinNotFound},
		{old, list(5), Parameter},
		{bytesOf(old.data...), list(3), BinType},
	})
	requireExamples(t, OpHLLRead, []example{
		{old, list(55), list(6, 8)},
		{old, list(56, list(0, 5, 9)), 1},
		{empty(4, 0), list(56, list(0)), 0},
		{empty(4, 0), list(50), 0},
		{nil, list(50), nil},
		{old, list(57), Parameter},
	})
}

// A union is the very sketch that all values would have made.
func TestUnionsOfSketches(t *testing.T) {
	low, high, both := sketchOf(t, 8, 0, 0, 200), sketchOf(t, 8, 0, 100, 300), sketchOf(t, 8, 0, 0, 300)
	coarse, hashed := sketchOf(t, 5, 0, 100, 300), sketchOf(t, 8, 9, 0, 200)
	requireExamples(t, OpHLLModify, []example{
		{low, list(2, list(high)), both},
		{nil, list(2, list(high, low, high)), both},
		{hashed, list(2, list(sketchOf(t, 8, 9, 100, 300))), sketchOf(t, 8, 9, 0, 300)},
		{coarse, list(2, list(low)), sketchOf(t, 5, 0, 0, 300)},
		{low, list(2, list(coarse), hllFold), sketchOf(t, 5, 0, 0, 300)},
		{low, list(2, list(coarse)), NotApplicable},
		{low, list(2, list(coarse), writeNoFail), NotApplicable},
		{nil, list(2, list(low), writeUpdateOnly), BinNotFound},
		{nil, list(2, list()), Parameter},
		{coarse, list(4, 6), NotApplicable},
		{hashed, list(4, 6), NotApplicable},
		{low, list(4, 3), Parameter},
		{nil, list(4, 6), BinNotFound},
	})
	requireExamples(t, OpHLLRead, []example{
		{low, list(51, list(high)), both},
		{hashed, list(54, times(5, hashed)), 1.0},
		{low, list(53, times(40, low)), Parameter}, // would take 2^41 unions
	})
}

func TestForgedSketches(t *testing.T) {
	good := sketchOf(t, 4, 0, 0, 5)
	with := func(at int, b byte) []byte { return slices.Replace(slices.Clone(good.data), at, at+1, b) }
	write := func(b []byte) Op { return Op{Code: OpWrite, Name: "b", Particle: ParticleHLL, Value: b} }
	for _, b := range [][]byte{nil, good.data[:len(good.data)-1], append(with(0, 0), 0), with(1, 5), with(1, 255), with(2, 1)} {
		_, _, code := attempt(t, nil, write(b))
		require.Equal(t, Parameter, code, "%x", b)
		forged := list(value{ParticleHLL, b})
		requireExamples(t, OpHLLModify, []example{{good, list(2, forged), Parameter}})
		requireExamples(t, OpHLLRead, []example{
			{good, list(51, forged), Parameter},
			{good, list(54, forged), Parameter},
			{forged, list(inPath, list(stepList, 0), list(50)), BinType},
		})
	}
	after, _, _ := attempt(t, nil, write(with(10, 99)))
	require.Equal(t, good, after, "a count in the wrong byte order is dropped")
	after, _, _ = attempt(t, nil, write(with(3, 99)))
	require.Equal(t, with(3, 99), after.data, "that of the original is kept")
	count := int(readSketch(good.data).cardinality())
	requireExamples(t, OpHLLRead, []example{{after, list(50), count}}) // and not believed
}

func TestEachSketchOperationHasItsOwnFlags(t *testing.T) {
	k := sketchOf(t, 6, 0, 0, 5)
	requireExamples(t, OpHLLModify, []example{
		{k, list(0, 6, 0, hllFold|writeNoFail), Parameter},
		{k, list(1, list(1), 6, 0, hllFold), Parameter},
		{k, list(2, list(k), 16), Parameter},
		{k, list(2, list(k), writeUpdateOnly|hllFold), k},
		{k, list(1, list(5), 6, 0, writeNoFail), sketchOf(t, 6, 0, 0, 6)},
	})
}

// Bits that are wrong in themselves are the fault of the request, which no flag excuses.
func TestBitsThatDoNotFitTheStoredSketch(t *testing.T) {
	wide, fine := newSketch(4, 51).value(), newSketch(14, 0).value()
	requireExamples(t, OpHLLModify, []example{
		{wide, list(0, 14, -1), NotApplicable},
		{fine, list(0, -1, 51), NotApplicable},
		{wide, list(0, 14, -1, writeNoFail), NotApplicable},
		{wide, list(0, 14, 51, writeNoFail), Parameter},
		{wide, list(0, 3, 0), Parameter},
		{wide, list(0, 17, -1), Parameter},
		{wide, list(0, -1, 52), Parameter},
		{nil, list(0, 3, -1), Parameter},
		{wide, list(1, list(), 5, 51), wide}, // the bits of an add are for a new sketch
		{wide, list(1, list(), 4, 0), wide},
	})
}

func TestFoldingAtTheEndsOfItsRange(t *testing.T) {
	k := sketchOf(t, 6, 0, 0, 50)
	requireExamples(t, OpHLLModify, []example{
		{k, list(4, 4), sketchOf(t, 4, 0, 0, 50)},
		{k, list(4, 6), k},
		{k, list(4, 16), NotApplicable},
		{k, list(4, 17), Parameter},
	})
}

func TestSketchOfTheRightLengthForImpossibleBits(t *testing.T) {
	for _, c := range [][2]byte{{3, 0}, {17, 0}, {4, 3}, {4, 52}, {14, 51}} {
		b := make([]byte, 11+(6+int(c[1]))<<c[0]/8)
		b[1], b[2] = c[0], c[1]
		require.Equal(t, Parameter, codeOf(nil, writeOf("b", value{ParticleHLL, b})), c)
	}
}

func TestEmptySketchesHaveNothingInCommon(t *testing.T) {
	for _, minhash := range []int{0, 8} {
		k := newSketch(4, minhash).value()
		requireExamples(t, OpHLLRead, []example{{k, list(53, list(k)), 0}})
	}
}
