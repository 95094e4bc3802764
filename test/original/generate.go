package original

import (
	"math"
	"math/rand/v2"

	"github.com/arionkv/arion/kv/bins"
)

type generator struct {
	*rand.Rand
	mixed                  bool // elements have all types, instead of being small integers
	orderedMaps            bool // no unordered maps are generated, except as elements
	indexBits, minhashBits int  // of most sketches
	variables              []variable
	inSelection            bool // expressions may refer to the current element
}

// Generate returns command number n of the sequence that seed selects.
func Generate(seed, n uint64) Command {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, n))}
	g.mixed, g.orderedMaps = g.oneIn(2), g.oneIn(3)
	g.indexBits, g.minhashBits = 4+g.IntN(3), oneOf(g, 0, 0, 4, 10)
	kind := oneOf(g, "list", "list", "list", "map", "map", "map", "path", "path", "select", "bits", "hll",
		"expression", "expression", "filter", "filter")
	var target any
	var o operation
	switch kind {
	case "list", "map":
		target, o = g.collection(kind == "map", 0), g.collectionOp(kind == "map")
	case "path":
		isMap := g.oneIn(2)
		target, o = g.collection(isMap, 2), g.collectionOp(g.oneIn(2))
		o.path = g.path(isMap)
	case "select":
		target, o = g.collection(g.oneIn(2), g.IntN(3)), g.selection()
	case "bits":
		target, o = g.blob(), g.bitsOp()
	case "hll":
		target, o = g.sketch(), g.hllOp()
	default:
		return g.expressionCommand(kind)
	}
	c := Command{Kind: kind, Record: []bins.Op{write("keep", 1)}}
	if g.oneIn(25) {
		target = g.element()
	}
	if target != nil && !g.oneIn(12) {
		c.Record = append(c.Record, write(Bin, target))
	}
	codes := [...][2]byte{
		moduleCollections: {bins.OpCDTRead, bins.OpCDTModify},
		moduleBits:        {bins.OpBitsRead, bins.OpBitsModify},
		moduleHLL:         {bins.OpHLLRead, bins.OpHLLModify},
	}[o.module]
	c.Op = bins.Op{Code: codes[0], Name: Bin, Particle: bins.ParticleBytes, Value: o.encode()}
	if o.modifies {
		c.Op.Code = codes[1]
	}
	return c
}

const (
	moduleCollections = iota
	moduleBits
	moduleHLL
)

// operation is an operation on a list, a map, a blob or a sketch.
type operation struct {
	module   int
	modifies bool
	path     []any
	call     []any // the opcode and the arguments
	returns  int   // the type of the result of a read, for expressions
}

func (o *operation) encode() packed {
	if o.path != nil {
		return list(255, list(o.path...), list(o.call...))
	}
	return list(o.call...)
}

// optional appends some of the optional arguments to a call.
func (g *generator) optional(call []any, arguments ...any) []any {
	if g.oneIn(4) {
		arguments = arguments[:g.IntN(len(arguments))]
	}
	return append(call, arguments...)
}

func (g *generator) index() int {
	if g.oneIn(3) {
		return g.IntN(21) - 10
	}
	return g.IntN(6) - 2
}

func (g *generator) count() int { return oneOf(g, 0, 1, 1, 2, 2, 3, 3, 5, 20) }

func (g *generator) number() any {
	return oneOf[any](g, 1, 1, 2, -3, 0, 1.5, -0.5, math.MaxInt64, g.element())
}

func (g *generator) collectionOp(isMap bool) operation {
	switch {
	case !g.oneIn(3):
		return g.getOrRemove(isMap)
	case g.oneIn(15) && isMap:
		return operation{call: []any{96}, returns: typeInteger}
	case isMap:
		return operation{modifies: true, call: g.mapChange()}
	case g.oneIn(8):
		return oneOf(g,
			operation{call: []any{16}, returns: typeInteger},
			operation{call: []any{17, g.index()}, returns: typeInteger},
			operation{call: g.optional([]any{18, g.index()}, g.count()), returns: typeList})
	}
	return operation{modifies: true, call: g.listChange()}
}

func (g *generator) listChange() []any {
	order, flags := g.IntN(2), oneOf(g, 0, 0, 0, 1, 1, 2, 5, 6, 13, g.IntN(16))
	items := list(g.several(g.element)...)
	return oneOf(g,
		[]any{0, order},
		oneOf(g, []any{1, g.element()}, []any{1, g.element(), order, flags}),
		oneOf(g, []any{2, items}, []any{2, items, order, flags}, []any{2, items, order, flags}),
		g.optional([]any{3, g.index(), g.element()}, flags),
		g.optional([]any{4, g.index(), items}, flags),
		oneOf(g, []any{5, g.index()}, []any{7, g.index()}, []any{11}),
		g.optional([]any{oneOf(g, 6, 8), g.index()}, g.count()),
		g.optional([]any{9, g.index(), g.element()}, flags),
		[]any{10, g.index(), g.count()},
		g.optional([]any{12, g.index()}, g.number(), order, flags),
		g.optional([]any{13}, g.IntN(4)),
	)
}

func (g *generator) mapChange() []any {
	order, flags := oneOf(g, 0, 0, 1, 1, 3, 0x11), oneOf(g, 0, 0, 1, 2, 5, 6, 13, 14, g.IntN(16))
	items := g.mapValue(oneOf[byte](g, 0, 1), 0)
	return oneOf(g,
		oneOf(g, []any{64, order}, []any{64, order}, []any{75}),
		oneOf(g, []any{65, g.key(), g.element(), order}, []any{69, g.key(), g.element()}),
		oneOf(g, []any{66, items, order}, []any{70, items}),
		g.optional([]any{67, g.key(), g.element(), order}, flags),
		g.optional([]any{68, items, order}, flags),
		g.optional([]any{oneOf(g, 73, 73, 74), g.key(), g.number()}, order),
	)
}

func (g *generator) getOrRemove(isMap bool) operation {
	type selector struct {
		list, inMap [2]int // the opcodes that get and remove
		single      bool
		arguments   []any
	}
	selectors := []selector{
		{[2]int{19, 32}, [2]int{98, 77}, true, []any{g.index()}},
		{[2]int{21, 34}, [2]int{100, 79}, true, []any{g.index()}},
		{[2]int{22, 35}, [2]int{102, 82}, false, []any{g.pattern()}},
		{[2]int{23, 36}, [2]int{108, 83}, false, []any{list(g.several(g.pattern)...)}},
		{[2]int{24, 37}, [2]int{104, 85}, false, g.optional([]any{g.index()}, g.count())},
		{[2]int{25, 38}, [2]int{105, 86}, false, g.optional([]any{g.pattern()}, g.pattern())},
		{[2]int{26, 39}, [2]int{106, 87}, false, g.optional([]any{g.index()}, g.count())},
		{[2]int{27, 40}, [2]int{110, 89}, false, g.optional([]any{g.pattern(), g.index()}, g.count())},
	}
	returns := oneOf(g, 0, 1, 2, 3, 4, 5, 7, 7, 7, 13, 13)
	if isMap {
		selectors = append(selectors,
			selector{inMap: [2]int{97, 76}, single: true, arguments: []any{g.key()}},
			selector{inMap: [2]int{103, 84}, arguments: g.optional([]any{oneOf(g, g.key(), g.key(), nil)}, g.key())},
			selector{inMap: [2]int{107, 81}, arguments: []any{list(g.several(g.key)...)}},
			selector{inMap: [2]int{109, 88}, arguments: g.optional([]any{g.key(), g.index()}, g.count())})
		returns = oneOf(g, returns, returns, oneOf(g, 6, 8, 16, 17))
	}
	s, remove := oneOf(g, selectors...), oneOf(g, 0, 0, 1)
	o := operation{modifies: remove == 1, returns: typeList}
	switch {
	case returns == 13:
		o.returns = typeBool
	case returns >= 8:
		o.returns = typeMap
	case returns == 5 || s.single:
		o.returns = typeInteger
	}
	if g.oneIn(30) || (!s.single && g.oneIn(3)) {
		returns |= 0x10000 // inverted
	}
	code := s.list[remove]
	if isMap {
		code = s.inMap[remove]
	}
	o.call = append([]any{code, returns}, s.arguments...)
	return o
}

// path returns up to three steps. The first one suits a map or a list.
func (g *generator) path(isMap bool) (steps []any) {
	for range oneOf(g, 1, 1, 1, 2, 2, 3) {
		kind, to := g.step(isMap)
		if g.oneIn(2) && (kind == 0x10 || kind == 0x22 || g.oneIn(10)) {
			kind |= oneOf(g, 0x40, 0x80, 0xc0) // create the element
		}
		steps, isMap = append(steps, kind, to), g.oneIn(2)
	}
	return steps
}

func (g *generator) step(isMap bool) (kind int, to any) {
	position := oneOf(g, 0, 0, -1, 1, g.index())
	switch {
	case g.oneIn(8) && isMap:
		return 0x23, g.pattern()
	case g.oneIn(4) && isMap:
		return oneOf(g, 0x20, 0x21), position
	case isMap:
		return 0x22, g.key()
	case g.oneIn(8):
		return 0x13, g.pattern()
	}
	return oneOf(g, 0x10, 0x10, 0x10, 0x11), position
}

// selection returns an operation that reads or modifies all the elements that a path leads to.
func (g *generator) selection() operation {
	g.inSelection = true
	defer func() { g.inSelection = false }()
	var steps []any
	for range 1 + g.IntN(2) {
		switch g.IntN(8) {
		case 0, 1:
			kind, to := g.step(g.oneIn(2))
			steps = append(steps, kind, to)
			if g.oneIn(5) {
				steps = append(steps, 0x204, g.expression(typeBool, 1))
			}
		case 2:
			steps = append(steps, 0x2a, list(g.several(g.key)...))
			if g.oneIn(2) {
				steps = append(steps, 0x204, g.expression(typeBool, 1))
			}
		case 3, 4:
			steps = append(steps, 0x04, g.expression(typeBool, 1))
		default:
			steps = append(steps, 0x04, true)
		}
	}
	noFail := oneOf(g, 0, 0x10, 0x10)
	if g.oneIn(3) {
		change := oneOf(g, list(100), g.expression(typeInteger, 1), g.expression(g.anyType(), 0))
		return operation{modifies: true, call: []any{254, list(steps...), 4 | noFail, change}}
	}
	return operation{call: []any{254, list(steps...), g.IntN(4) | noFail}, returns: typeList}
}

func (g *generator) bitsOp() operation {
	offset := oneOf(g, 0, 0, 8, g.IntN(20), g.IntN(20), -g.IntN(30), g.IntN(110))
	size := oneOf(g, 1, 8, 8, 16, 1+g.IntN(12), 1+g.IntN(12), 64, g.IntN(70))
	flags := oneOf(g, 0, 0, 0, 0, 2, 4, 8, 12, g.IntN(16))
	number := oneOf(g, 0, 1, 1, 3, -1, 100, 128, 255, -128, 70000, math.MaxInt64, math.MinInt64)
	o := operation{module: moduleBits, returns: typeInteger}
	if g.oneIn(3) {
		o.call = oneOf(g,
			[]any{50, offset, size}, []any{51, offset, size}, []any{oneOf(g, 52, 53), offset, size, g.oneIn(2)},
			g.optional([]any{54, offset, size}, g.IntN(2)))
		if o.call[0] == 50 {
			o.returns = typeBytes
		}
		return o
	}
	o.modifies = true
	o.call = oneOf(g,
		[]any{0, g.IntN(14), flags, oneOf(g, 0, 1, 2, 4, g.IntN(8))},
		[]any{1, g.index(), g.blob(), flags},
		[]any{2, g.index(), g.count(), flags},
		[]any{3 + g.IntN(4), offset, size, g.blob(), flags},
		[]any{7, offset, size, flags},
		[]any{8 + g.IntN(2), offset, size, oneOf(g, 0, 1, 3, 8, g.IntN(70)), flags},
		[]any{10 + g.IntN(2), offset, size, number, flags, g.IntN(6)},
		[]any{10 + g.IntN(2), offset, size, number, 0, g.IntN(6)},
		[]any{12, offset, size, number, flags},
	)
	return o
}

func (g *generator) hllOp() operation {
	index := oneOf(g, -1, -1, g.indexBits, g.indexBits, 4, 5, 6, 0, 3, 17)
	minhash := oneOf(g, -1, -1, g.minhashBits, g.minhashBits, 0, 4, 10, 2, 52)
	if !g.oneIn(4) {
		index, minhash = oneOf(g, -1, g.indexBits, 4), oneOf(g, -1, g.minhashBits)
	}
	flags := oneOf(g, 0, 0, 0, 1, 2, 4, 8, g.IntN(16))
	values := list(g.several(func() any { return oneOf[any](g, g.key(), g.IntN(50), g.element()) })...)
	sketches := list(g.several(func() any { return g.sketch() })...)
	o := oneOf(g,
		operation{modifies: true, call: []any{0, index, minhash, flags}},
		operation{modifies: true, call: []any{1, values, index, minhash, flags}},
		operation{modifies: true, call: []any{2, sketches, flags}},
		operation{modifies: true, call: oneOf(g, []any{3}, []any{4, index})},
		operation{call: oneOf(g, []any{50}, []any{52, sketches}, []any{56, values}), returns: typeInteger},
		operation{call: []any{53, sketches}, returns: typeInteger},
		operation{call: []any{54, sketches}, returns: typeFloat},
		oneOf(g, operation{call: []any{51, sketches}, returns: typeHLL}, operation{call: []any{55}, returns: typeList}),
	)
	o.module = moduleHLL
	return o
}
