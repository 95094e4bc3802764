package original

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/arionkv/arion/kv/bins"
)

// packed is a value in MessagePack, with Aerospike's extensions.
type packed []byte

var (
	wildcard = packed{0xd4, 0xff, 0}
	infinity = packed{0xd4, 0xff, 1}
)

func pack(v any) packed {
	switch v := v.(type) {
	case nil:
		return packed{0xc0}
	case packed:
		return v
	case bool:
		if v {
			return packed{0xc3}
		}
		return packed{0xc2}
	case int:
		return bins.Pack(bins.ParticleInteger, binary.BigEndian.AppendUint64(nil, uint64(v)))
	case float64:
		return binary.BigEndian.AppendUint64(packed{0xcb}, math.Float64bits(v))
	case string:
		return bins.Pack(bins.ParticleString, []byte(v))
	case []byte:
		return bins.Pack(bins.ParticleBytes, v)
	}
	panic(fmt.Sprintf("cannot pack a %T", v))
}

// name encodes the name of a bin or variable, which has no particle type.
func name(s string) packed { return append(packed{0xa0 | byte(len(s))}, s...) }

func list(items ...any) packed { return collection(false, 0, items) }

func orderedList(items ...any) packed { return collection(false, 1, items) }

// mapOf encodes alternating keys and values.
func mapOf(order byte, items ...any) packed { return collection(true, order, items) }

func collection(isMap bool, order byte, items []any) packed {
	short, long := byte(0x90), byte(0xdc)
	count, mark := len(items), packed{0xc7, 0, order}
	if isMap {
		short, long = 0x80, 0xde
		count, mark = count/2, append(mark, 0xc0)
	}
	if order != 0 {
		count++
	} else {
		mark = nil
	}
	b := packed{short | byte(count)}
	if count > 15 {
		b = binary.BigEndian.AppendUint16(packed{long}, uint16(count))
	}
	b = append(b, mark...)
	for _, item := range items {
		b = append(b, pack(item)...)
	}
	return b
}

func (p packed) isList() bool { return p[0]&0xf0 == 0x90 || p[0] == 0xdc }

// elements and keys are in ascending order. They are few, so that commands often meet equal values.
var (
	elements = []any{
		nil, false, true, math.MinInt64, -40, -1, 0, 1, 2, 3, 4, 5, 200, math.MaxInt64, "", "a", "ab", "b",
		list(), list(1), list(1, 2), list(1, "a"), list(2, list(1)),
		mapOf(0), mapOf(0, 1, 1), mapOf(1, "a", 1), mapOf(0, "a", 2), mapOf(1, "a", 1, "b", 2),
		[]byte{}, []byte{1}, []byte{1, 2}, -2.5, 0.0, 1.0, 1.5, 1e300,
	}
	keys = []any{-1, 0, 1, 2, 3, 200, "", "a", "ab", "b", "c", []byte{1}}
)

func oneOf[T any](g *generator, choices ...T) T { return choices[g.IntN(len(choices))] }

func (g *generator) oneIn(n int) bool { return g.IntN(n) == 0 }

// elementIndex returns an index into elements.
func (g *generator) elementIndex() int {
	const zero = 6
	if g.mixed && !g.oneIn(4) {
		return g.IntN(len(elements))
	}
	return zero + g.IntN(6)
}

func (g *generator) element() any { return elements[g.elementIndex()] }

func (g *generator) key() any { return oneOf(g, keys...) }

// pattern returns a value to search for.
func (g *generator) pattern() any {
	if g.oneIn(12) {
		return oneOf[any](g, nil, wildcard, infinity, list(1, wildcard), list(1, infinity), list(wildcard))
	}
	return g.element()
}

func (g *generator) several(item func() any) []any {
	items := make([]any, oneOf(g, 0, 1, 1, 2, 2, 2, 3, 3, 3, 4))
	for i := range items {
		items[i] = item()
	}
	return items
}

func (g *generator) length() int {
	if g.oneIn(30) {
		return 14 + g.IntN(30)
	}
	return g.IntN(8)
}

// child returns an element of a collection. Above depth 0 it is usually a collection itself.
func (g *generator) child(depth int) any {
	if depth == 0 || g.oneIn(4) {
		return g.element()
	}
	return g.collection(g.oneIn(2), depth-1)
}

func (g *generator) collection(isMap bool, depth int) packed {
	if isMap && g.orderedMaps {
		return g.mapValue(oneOf[byte](g, 1, 1, 3), depth)
	}
	if isMap {
		return g.mapValue(oneOf[byte](g, 0, 0, 1, 1, 3), depth)
	}
	indexes := make([]int, g.length()/(1+depth))
	items := make([]any, len(indexes))
	if !g.oneIn(3) {
		for i := range items {
			items[i] = g.child(depth)
		}
		return list(items...)
	}
	for i := range indexes {
		indexes[i] = g.elementIndex()
	}
	slices.Sort(indexes)
	for i := range items {
		items[i] = elements[indexes[i]]
	}
	return orderedList(items...)
}

func (g *generator) mapValue(order byte, depth int) packed {
	chosen := g.Perm(len(keys))[:min(g.length(), len(keys))]
	if order != 0 || !g.oneIn(4) {
		slices.Sort(chosen)
	}
	var items []any
	for _, i := range chosen {
		items = append(items, keys[i], g.child(depth))
	}
	return mapOf(order, items...)
}

func (g *generator) blob() []byte {
	b := make([]byte, oneOf(g, 0, 1, 2, 3, 5, 9, 9, 12))
	for i := range b {
		b[i] = oneOf(g, 0, 0xff, 0x80, byte(g.Uint32()), byte(g.Uint32()))
	}
	return b
}

// sketch returns a HyperLogLog sketch of some small integers. It is encoded as an element of a list.
func (g *generator) sketch() packed {
	values := make([]any, oneOf(g, 0, 1, 5, 15, 40))
	for i := range values {
		values[i] = g.IntN(50)
	}
	index, minhash := g.indexBits, g.minhashBits
	if g.oneIn(4) {
		index, minhash = 4+g.IntN(3), oneOf(g, 0, 0, 4, 10)
	}
	_, results, _ := bins.Apply(nil, []bins.Op{
		{Code: bins.OpHLLModify, Name: Bin, Value: list(0, index, minhash, 0)},
		{Code: bins.OpHLLModify, Name: Bin, Value: list(1, list(values...), -1, -1, 0)},
		{Code: bins.OpRead, Name: Bin},
	}, bins.Env{})
	return bins.Pack(bins.ParticleHLL, results[len(results)-1].Value)
}

// write returns the operation that stores v in a bin. Collections keep the order in which they were generated.
func write(bin string, v any) bins.Op {
	p := pack(v)
	particle, data, _ := bins.Unpack(p)
	if particle == bins.ParticleList || particle == bins.ParticleMap {
		data = p
	}
	return bins.Op{Code: bins.OpWrite, Name: bin, Particle: particle, Value: data}
}
