package original

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/arionkv/arion/kv/bins"
)

// difference is a command that Aerospike and Arion have answered differently.
type difference struct {
	*exchange // with Aerospike's answer
	arion     Answer
}

// declared lists the differences that docs/reference/aerospike.md declares. Inside an expression, the answer does
// not show which part has caused a difference, so the presence of the cause has to suffice.
var declared = []struct {
	name    string
	matches func(d difference) bool
}{
	{"both fail, with different codes", difference.bothFail},
	{"the order of indexes and ranks", difference.positionsDiffer},
	{"the order and flags of a map", difference.mapOrderDiffers},
	{"the last digits of a similarity", difference.roundingDiffers},
	{"Arion accepts the arguments", difference.lenient},
	{"Arion rejects an invalid expression earlier", difference.stricter},
	{"Arion compares unordered maps", difference.comparesUnorderedMaps},
	{"Arion's selection continues", difference.selectionContinues},
	{"a selection by rank takes another of several equal values", difference.breaksTies},
	{"a defect of Aerospike", difference.defect},
}

func (d difference) kind() string {
	for _, k := range declared {
		if k.matches(d) {
			return k.name
		}
	}
	return ""
}

func (n node) integer(i int) int {
	if i >= len(n.children) {
		return math.MinInt
	}
	number, err := strconv.Atoi(n.children[i].scalar)
	if err != nil {
		return math.MinInt
	}
	return number
}

// has reports whether n or any list in it satisfies the test.
func (n node) has(test func(node) bool) bool {
	if len(n.children) > 0 && !n.isMap && test(n) {
		return true
	}
	return slices.ContainsFunc(n.children, func(child node) bool { return child.has(test) })
}

func (n node) is(codes ...int) bool { return slices.Contains(codes, n.integer(0)) }

func (d difference) isExpression() bool { return d.Kind == "expression" || d.Kind == "filter" }

// hasCall reports whether the command runs an operation of the module that satisfies the test.
func (d difference) hasCall(module int, test func(call node) bool) bool {
	atEnd := func(call node) bool { return test(call) || (call.is(255) && test(call.children[2])) }
	own := map[string]int{"bits": moduleBits, "hll": moduleHLL}[d.Kind]
	if !d.isExpression() && own == module && atEnd(d.request()) {
		return true
	}
	return d.request().has(func(n node) bool {
		return n.is(127) && len(n.children) == 5 && n.integer(2)&^0x40 == module && atEnd(n.children[3])
	})
}

// nested reports whether an operation's failure may be hidden in the answer.
func (d difference) nested() bool { return d.isExpression() || d.Kind == "select" }

func failed(a Answer) bool { return a.Code != bins.OK && a.Code != filteredOut }

func (d difference) bothFail() bool { return failed(d.Answer) && failed(d.arion) }

func (d difference) positionsDiffer() bool {
	positions := func(call node) bool {
		returns := call.integer(1) &^ 0x10000
		return call.integer(0) >= 22 && !call.is(254, 255) && returns >= 1 && returns <= 4
	}
	set := func(v Value) (all []string) {
		for _, child := range v.node().children {
			all = append(all, child.scalar)
		}
		slices.Sort(all)
		return slices.Compact(all)
	}
	if !d.hasCall(moduleCollections, positions) {
		return false
	}
	if d.nested() {
		return d.hasCall(moduleCollections, func(call node) bool {
			return positions(call) && (call.integer(1) > 4 || call.is(103, 107, 108))
		})
	}
	return d.Result.Particle == bins.ParticleList && slices.Equal(set(d.Result), set(d.arion.Result)) &&
		d.Stored.node().String() == d.arion.Stored.node().String()
}

// unordered returns the text of n with the entries of maps sorted, and only the flags that select an order.
func (n node) unordered() string {
	var items []string
	for i, child := range n.children {
		if n.isMap && i%2 == 1 {
			items[i/2] += ":" + child.unordered()
		} else {
			items = append(items, child.unordered())
		}
	}
	if n.isMap {
		slices.Sort(items)
	}
	return n.scalar + strconv.Itoa(int(n.order&3)) + "(" + strings.Join(items, " ") + ")"
}

func (d difference) mapOrderDiffers() bool {
	same := func(a, b Value) bool { return a.node().unordered() == b.node().unordered() }
	if d.Code == d.arion.Code && same(d.Result, d.arion.Result) && same(d.Stored, d.arion.Stored) {
		return d.nested() || d.hasCall(moduleCollections, func(call node) bool { return call.is(64) })
	}
	// The operand of an operation is a literal with unsorted keys, or a selection of entries in rank order.
	return d.request().has(func(n node) bool {
		if !n.is(127) || len(n.children) != 5 {
			return false
		}
		operand := n.children[4]
		return operand.hasUnsortedMap() || (operand.is(127) && operand.children[3].integer(1)&^0x10000 == 8)
	})
}

func (n node) hasUnsortedMap() bool {
	last := -1
	for i, child := range n.children {
		if n.isMap && i%2 == 0 {
			position := slices.IndexFunc(keys, func(key any) bool { return parsed(pack(key)).scalar == child.scalar })
			if position < last {
				return true
			}
			last = position
		}
	}
	return slices.ContainsFunc(n.children, node.hasUnsortedMap)
}

func (d difference) roundingDiffers() bool {
	number := func(a Answer) float64 {
		v := a.Result
		if d.Writes() {
			v = a.Stored
		}
		f, err := strconv.ParseFloat(strings.TrimSuffix(v.node().scalar, "f"), 64)
		if err != nil {
			return math.NaN()
		}
		return f
	}
	return d.hasCall(moduleHLL, func(call node) bool { return call.is(54) }) &&
		math.Abs(number(d.Answer)-number(d.arion)) < 1e-12
}

// lenient recognises arguments that Aerospike rejects, although they have an obvious meaning.
func (d difference) lenient() bool {
	if !d.nested() && !failed(d.Answer) {
		return false
	}
	collections := func(call node) bool {
		flags := call.integer(len(call.children) - 1)
		return (call.is(2, 4) && flags&(4|8) == 8) || (call.is(13, 76) && failed(d.Answer))
	}
	blobs := func(call node) bool {
		return (call.is(0) && (call.integer(2)&3 == 3 || call.integer(3)&6 == 6)) ||
			(call.is(1) && (call.children[2].scalar == "x" || call.integer(3)&3 == 3))
	}
	sketches := func(call node) bool {
		valid := func(at int) bool {
			index, minhash := call.integer(at), call.integer(at+1)
			return (index == -1 || (index >= 4 && index <= 16)) && minhash != 2 && minhash != 52
		}
		if !call.is(1, 56) {
			return call.is(0) && !valid(1)
		}
		values := call.children[1]
		if d.nested() && values.is(126) {
			values = values.children[1]
		}
		isCollection := func(n node) bool { return n.scalar == "" }
		return len(values.children) == 0 || slices.ContainsFunc(values.children, isCollection) ||
			(call.is(1) && !valid(2))
	}
	comparesSketches := d.Code == bins.Parameter && d.request().has(func(n node) bool {
		return n.is(1, 2, 3, 4, 5, 6) && len(n.children) == 3 && n.children[1].mayHaveType(typeHLL)
	})
	return comparesSketches || d.hasCall(moduleCollections, collections) || d.hasCall(moduleBits, blobs) ||
		d.hasCall(moduleHLL, sketches)
}

func (n node) mayHaveType(is int) bool {
	switch {
	case n.isMap:
		return is == typeMap
	case n.is(81, 122, 127):
		return n.integer(1) == is
	case n.is(101, 102, 126):
		return is == typeList
	}
	return n.is(123, 124, 125) || (is == typeHLL && strings.HasPrefix(n.scalar, "hll"))
}

// stricter recognises a mistyped expression that Aerospike does not check, or checks only if the bin exists.
func (d difference) stricter() bool {
	unchecked := func(n node) bool { return n.is(101, 102, 254) }
	withoutBins, _, _ := bins.Apply(nil, d.Record[:1], bins.Env{})
	_, _, code := bins.Apply(withoutBins, []bins.Op{d.Op}, bins.Env{})
	invalid := d.Filter != nil || code == bins.Parameter || bins.CheckOps([]bins.Op{d.Op}) != nil
	numericFilter := func(call node) bool {
		isNumber := func(n node) bool { return n.integer(0) >= 20 && n.integer(0) <= 51 }
		return call.is(254) && slices.ContainsFunc(call.children[1].children, isNumber)
	}
	return (d.arion.Code == bins.Parameter && invalid && d.request().has(unchecked)) ||
		(failed(d.arion) && d.hasCall(moduleCollections, numericFilter))
}

var unorderedMap = regexp.MustCompile(`[^^]\{|\[127 5 0 |\[25[45] |\[64 0\]`)

func (d difference) comparesUnorderedMaps() bool {
	return d.nested() && unorderedMap.MatchString(d.String()) && d.request().has(func(n node) bool {
		return n.is(1, 2, 3, 4, 5, 6) && len(n.children) == 3 &&
			(n.children[1].mayHaveType(typeMap) || n.children[1].mayHaveType(typeList))
	})
}

// selectionContinues recognises the selections that fail in Aerospike, or cannot know an index or a bin.
func (d difference) selectionContinues() bool {
	return d.hasCall(moduleCollections, func(call node) bool {
		unknowable := call.has(func(n node) bool { return n.is(81, 82) || (n.is(122) && n.integer(2) == 2) })
		noValue := d.isExpression() && d.Result.Particle == bins.ParticleNone
		return call.is(254) && (unknowable || failed(d.Answer) || noValue)
	})
}

func (d difference) breaksTies() bool {
	return d.hasCall(moduleCollections, func(call node) bool {
		byRank := func(n node) bool { return n.scalar == "17" || n.scalar == "33" }
		return call.is(254) && d.Code == d.arion.Code && slices.ContainsFunc(call.children[1].children, byRank)
	})
}

// defect recognises the answers of Aerospike that contradict its documentation.
func (d difference) defect() bool {
	collections := func(call node) bool {
		wildcard := call.is(23, 25, 36, 38, 83, 108) && strings.Contains(call.children[2].String(), "*")
		updatesEmptyMap := call.is(68) && call.integer(3)&14 == 14
		return wildcard || updatesEmptyMap || (call.is(254, 255) && d.defectInPath(call))
	}
	blobs := func(call node) bool {
		overflow := call.is(10, 11) && call.integer(5)&1 == 1
		return overflow || (call.is(53) && (d.nested() || strings.HasPrefix(d.Result.node().scalar, "-")))
	}
	minhash := func(call node) bool { return call.is(53, 54) && withMinhash.MatchString(d.String()) }
	ignoresNil := d.Op.Code == bins.OpExpWrite && d.Code == bins.OK && d.arion.Code == bins.NotApplicable &&
		d.Stored.node().scalar == "7"
	return ignoresNil || d.hasCall(moduleCollections, collections) || d.hasCall(moduleBits, blobs) ||
		d.hasCall(moduleHLL, minhash)
}

var withMinhash = regexp.MustCompile(`hll\(\d+,[1-9]`)

func (d difference) defectInPath(call node) bool {
	steps := call.children[1].children
	for step := range slices.Chunk(steps, 2) {
		padsBackwards := step[0].scalar == "144" && strings.HasPrefix(step[1].scalar, "-")
		wildcard := (step[0].scalar == "19" || step[0].scalar == "35") && strings.Contains(step[1].String(), "*")
		if wildcard || (padsBackwards && (d.nested() || failed(d.arion))) {
			return true
		}
	}
	// A modification inside a nested ordered list also sorts the list around it.
	return call.is(254) && len(call.children) == 4 && len(steps) > 2 && strings.Contains(d.String(), "1^[")
}
