package bins

import (
	"iter"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/seed"
)

// runGroups runs groups of operations on a record. A series never extends beyond a group.
func runGroups(t *testing.T, stored []byte, env Env, groups iter.Seq[[]Op]) (next []byte, code uint8, effects []any) {
	r := run{scope: scope{env: env, left: maxWork}}
	require.True(t, r.rec.decode(stored))
	for ops := range groups {
		code = r.all(ops, false)
		if code != OK {
			return nil, code, []any{r.left, r.cause}
		}
	}
	for i := range r.results {
		r.results[i].Op = 0 // the position within the group
	}
	next, status := r.rec.encode(&env)
	return next, status.Code, []any{r.left, r.rec.live, r.rec.changed, r.results}
}

func TestSeriesEqualsSingleOperations(t *testing.T) {
	d := dice{seed.Rand(t)}
	request := func() []any {
		key := d.IntN(40)
		switch d.IntN(40) {
		case 0:
			return list(76, 0, key) // remove
		case 1:
			return list(64, d.IntN(2)) // set the order
		case 2:
			return list(inPath, list(stepMap|stepByKey|makePlain, "inner"), list(73, key, 1))
		case 3:
			return oneOf(d, list(65, key, 1), list(69, key, 1), list(73), list(73, list(), 1), list(75))
		case 4, 5, 6:
			return list(67, key, 1, 0, oneOf(d, writeCreateOnly, writeUpdateOnly)|writeNoFail)
		case 7, 8, 9, 10:
			return list(67, oneOf(d, "a", "b"), strings.Repeat("x", d.IntN(300)))
		}
		return list(73+d.IntN(2), key, d.IntN(200))
	}
	codes := map[uint8]int{}
	var stored []byte
	for range 2000 {
		ops := make([]Op, d.IntN(30))
		for i := range ops {
			ops[i] = Op{Code: OpCDTModify, Name: "m", Value: pack(request())}
			switch d.IntN(20) {
			case 0:
				ops[i].Name = "other"
			case 1:
				ops[i] = Op{Code: OpRead, Name: oneOf(d, "m", "")}
			}
		}
		env := Env{Writes: true, Level13: d.IntN(4) == 0, Level0: d.IntN(8) == 0, MaxBytes: oneOf(d, 0, 0, 150)}
		want, wantCode, wantEffects := runGroups(t, stored, env, slices.Chunk(ops, 1))
		next, code, effects := runGroups(t, stored, env, slices.Values([][]Op{ops}))
		require.Equal(t, []any{want, wantCode, wantEffects}, []any{next, code, effects})
		codes[code]++
		if code == OK || d.IntN(10) == 0 {
			stored = next
		}
	}
	for _, code := range []uint8{OK, Parameter, TooBig, ElementExists} {
		require.Positive(t, codes[code], code)
	}
}

func TestSeriesDecodesItsMapOnce(t *testing.T) {
	increments := func(n int) (ops []Op) {
		for key := range n {
			ops = append(ops, Op{Code: OpCDTModify, Name: "m", Value: pack(list(73, key, 1))})
		}
		return ops
	}
	allocated := func(n int) uint64 {
		ops := increments(n)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, results, code := Apply(nil, ops, Env{})
		runtime.ReadMemStats(&after)
		require.Equal(t, OK, code)
		require.Len(t, results, n)
		return after.TotalAlloc - before.TotalAlloc
	}
	require.Less(t, allocated(2000), uint64(10<<20), "decoding the map for each operation allocates 100 MB")

	_, _, code := Apply(nil, increments(4000), Env{})
	require.Equal(t, Parameter, code, "each operation is still charged for the whole map")
}
