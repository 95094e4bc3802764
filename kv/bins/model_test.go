package bins

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// This file has what the tests share that compare with a model: random values as plain Go, and the
// order of values as the protocol describes it.

// raw is MessagePack that pack cannot make.
func raw(b string) value { return value{ParticleList, []byte(b)} }

var wildcard, infinity = raw("\xd4\xff\x00"), raw("\xd4\xff\x01")

type dice struct{ *rand.Rand }

func newDice(seed uint64) dice { return dice{rand.New(rand.NewPCG(seed, 0))} }

func oneOf[T any](d dice, of ...T) T { return of[d.IntN(len(of))] }

// around is a number from -n to n.
func (d dice) around(n int) int { return d.IntN(2*n+1) - n }

// key draws from few, so that some are equal. Long texts differ only behind what a sortKey holds.
func (d dice) key() any {
	return oneOf[any](d, d.around(3), d.around(3), math.MinInt64, math.MaxInt64, 300, "", "a", "a\x00", "eight ch1", "eight ch2", bytesOf(0), bytesOf(0xff))
}

func (d dice) value(depth int) any {
	switch n := d.IntN(8); {
	case n == 0 && depth > 0:
		return d.values(d.IntN(3), depth-1)
	case n == 1 && depth > 0:
		return d.pairs(d.IntN(3), depth-1)
	case n < 4:
		return oneOf[any](d, nil, false, true, -2.5, -1.0, 0.0, 1.0, math.Inf(1), math.Inf(-1))
	}
	return d.key()
}

func (d dice) values(n, depth int) []any {
	vs := []any{}
	for range n {
		vs = append(vs, d.value(depth))
	}
	return vs
}

// pairs is a map of at most n entries, in the order of its keys.
func (d dice) pairs(n, depth int) (m pairs) {
	var keys []any
	for range n {
		keys = append(keys, d.key())
	}
	for _, k := range distinct(keys) {
		m = append(m, k, d.value(depth))
	}
	return m
}

func rising(vs []any) []any { return slices.SortedStableFunc(slices.Values(vs), modelCompare) }

func distinct(vs []any) []any {
	return slices.CompactFunc(rising(vs), func(a, b any) bool { return modelCompare(a, b) == 0 })
}

func has(vs []any, v any) bool {
	return slices.ContainsFunc(vs, func(other any) bool { return modelCompare(other, v) == 0 })
}

func modelCompare(a, b any) int {
	types := []string{"<nil>", "bool", "int", "string", "[]interface {}", "bins.pairs", "bins.value", "float64"}
	if order := slices.Index(types, fmt.Sprintf("%T", a)) - slices.Index(types, fmt.Sprintf("%T", b)); order != 0 {
		return cmp.Compare(order, 0)
	}
	switch a := a.(type) {
	case int:
		return cmp.Compare(a, b.(int))
	case float64:
		return cmp.Compare(a, b.(float64))
	case value:
		return bytes.Compare(a.data, b.(value).data)
	case []any:
		return slices.CompareFunc(a, b.([]any), modelCompare)
	case pairs:
		return cmp.Or(cmp.Compare(len(a), len(b.(pairs))), slices.CompareFunc(a, b.(pairs), modelCompare))
	}
	return cmp.Compare(fmt.Sprint(a), fmt.Sprint(b)) // also false before true
}

// flagged is a list or map with flags of order.
func flagged(v any, flags byte) value {
	c := open(pack(v))
	c.flags = flags
	return c.value()
}

// alone is a value as a bin or a result has it; nil is none.
func alone(v any) value { return unpacked(pack(v)) }

// attempt carries out one operation on the bin b of a record that has another bin too.
func attempt(t *testing.T, before any, op Op) (after, result value, code uint8) {
	stored := storedRecord(t, map[string]value{"b": alone(before), "keep": integer(1)})
	next, results, code := Apply(stored, []Op{op}, Env{})
	if len(results) > 0 {
		result = value{results[0].Particle, results[0].Value}
	}
	return binsOf(t, next)["b"], result, code
}

func requireValue(t *testing.T, want any, got value, about ...any) {
	t.Helper()
	if w := alone(want); !w.equal(got) {
		t.Fatalf("%v:\n got %s\nwant %s", about, AppendJSON(nil, got.particle, got.data), AppendJSON(nil, w.particle, w.data))
	}
}

// example is a bin, a request, and the code of its refusal, or else the bin after a change or the
// result of a read.
type example struct {
	before  any
	request []any
	want    any
}

func requireExamples(t *testing.T, op byte, examples []example) {
	t.Helper()
	for i, c := range examples {
		after, got, code := attempt(t, c.before, onB(op, c.request...))
		refusal, refused := c.want.(uint8)
		require.Equal(t, refusal, code, "example %d: %v", i, c.request)
		if slices.Contains([]byte{OpCDTModify, OpBitsModify, OpHLLModify, OpTextModify}, op) {
			got = after
		}
		if !refused {
			requireValue(t, c.want, got, i, c.request)
		}
	}
}

func nested(depth int, v any) any {
	for range depth {
		v = list(v)
	}
	return v
}
