package ael

// A parameter describes one parameter of an AEL function or method.
type parameter struct {
	name     string  // empty if the argument is positional
	types    typeSet // 0 means the function's shared type
	optional bool
	literal  bool // the argument must be a constant
}

func positional(types typeSet) parameter         { return parameter{types: types} }
func named(name string, types typeSet) parameter { return parameter{name: name, types: types} }

func (p parameter) orAbsent() parameter {
	p.optional = true
	return p
}

func (p parameter) constant() parameter {
	p.literal = true
	return p
}

func takes(params ...parameter) []parameter { return params }

// Opcodes of compiled expressions that the compiler refers to by name. The other opcodes appear only in the
// tables below.
const (
	codeUnknown        = 0
	codeEqual          = 1
	codeNotEqual       = 2
	codeGreater        = 3
	codeGreaterOrEqual = 4
	codeSubtract       = 21
	codeToInt          = 30
	codeToFloat        = 31
	codeKey            = 80
	codeBin            = 81
	codeBinType        = 82
	codeToString       = 99
	codeRemove         = 100
	codeElement        = 122
	codeWhen           = 123
	codeVariable       = 124
	codeLet            = 125
	codeQuote          = 126
	codeCall           = 127
)

// chaining specifies which operands of a binary operator are flattened into its argument list when they use
// the same operator, as in a + b + c.
type chaining uint8

const (
	noChain chaining = iota
	chainLeft
	chainBoth
)

// A function describes an operator, a named function or a record metadata accessor such as ttl.
type function struct {
	code     int
	params   []parameter
	variadic bool    // the last parameter can be repeated
	shared   typeSet // allowed types for the one type that all untyped parameters share
	result   typeSet // 0 means the shared type
	chains   chaining
}

var (
	oneShared = takes(parameter{})
	twoShared = takes(parameter{}, parameter{})
)

func unaryOn(code int, types typeSet) *function {
	return &function{code: code, params: oneShared, shared: types}
}

func binaryOn(code int, types typeSet, chains chaining) *function {
	return &function{code: code, params: twoShared, variadic: chains != noChain, shared: types, chains: chains}
}

func comparison(code int) *function {
	return &function{code: code, params: twoShared, shared: anyType, result: boolType}
}

// Precedence levels that the parser treats specially: comparisons are non-associative, and exponentiation is
// right-associative.
const (
	comparisonPrecedence = 3
	powerPrecedence      = 10
)

var binaryOperators = map[string]struct {
	precedence int
	*function
}{
	"or":  {1, binaryOn(17, boolType, chainBoth)},
	"and": {2, binaryOn(16, boolType, chainBoth)},
	"==":  {comparisonPrecedence, comparison(codeEqual)},
	"!=":  {comparisonPrecedence, comparison(codeNotEqual)},
	">":   {comparisonPrecedence, comparison(codeGreater)},
	">=":  {comparisonPrecedence, comparison(codeGreaterOrEqual)},
	"<":   {comparisonPrecedence, comparison(5)},
	"<=":  {comparisonPrecedence, comparison(6)},
	"in": {comparisonPrecedence, &function{
		code: 9, params: takes(positional(anyType), positional(listType)), result: boolType,
	}},
	"=~":  {comparisonPrecedence, &function{params: twoShared, shared: stringType, result: boolType}},
	"|":   {4, binaryOn(33, intType, chainBoth)},
	"^":   {5, binaryOn(34, intType, chainBoth)},
	"&":   {6, binaryOn(32, intType, chainBoth)},
	"<<":  {7, binaryOn(36, intType, noChain)},
	">>>": {7, binaryOn(37, intType, noChain)},
	">>":  {7, binaryOn(38, intType, noChain)},
	"+":   {8, binaryOn(20, numberTypes|stringType, chainBoth)},
	"-":   {8, binaryOn(codeSubtract, numberTypes, chainLeft)},
	"*":   {9, binaryOn(22, numberTypes, chainBoth)},
	"/":   {9, binaryOn(23, numberTypes, chainLeft)},
	"%":   {9, binaryOn(26, intType, noChain)},
	"**":  {powerPrecedence, binaryOn(24, floatType, noChain)},
}

var (
	negation = unaryOn(codeSubtract, numberTypes)
	identity = unaryOn(0, numberTypes)
	unknown  = &function{code: codeUnknown, result: anyType}

	prefixOperators = map[string]*function{"-": negation, "+": identity, "~": unaryOn(35, intType)}
)

var functions = map[string]*function{
	"not":          unaryOn(18, boolType),
	"exclusive":    {code: 19, params: twoShared, variadic: true, shared: boolType},
	"abs":          unaryOn(27, numberTypes),
	"min":          binaryOn(50, numberTypes, chainBoth),
	"max":          binaryOn(51, numberTypes, chainBoth),
	"floor":        unaryOn(28, floatType),
	"ceil":         unaryOn(29, floatType),
	"pow":          {code: 24, params: takes(named("base", 0), named("exponent", 0)), shared: floatType},
	"log":          {code: 25, params: takes(named("value", 0), named("base", 0)), shared: floatType},
	"countOneBits": unaryOn(39, intType),
	"findBitLeft":  {code: 40, params: takes(named("x", 0), named("value", boolType)), shared: intType},
	"findBitRight": {code: 41, params: takes(named("x", 0), named("value", boolType)), shared: intType},
	"geoCompare":   {code: 8, params: twoShared, shared: geoType, result: boolType},
}

var facts = map[string]*function{
	"digestModulo":        {code: 64, params: takes(positional(intType).constant()), result: intType},
	"deviceSize":          {code: 65, result: intType},
	"lastUpdateTime":      {code: 66, result: intType},
	"timeSinceLastUpdate": {code: 67, result: intType},
	"voidTime":            {code: 68, result: intType},
	"ttl":                 {code: 69, result: intType},
	"setName":             {code: 70, result: stringType},
	"keyExists":           {code: 71, result: boolType},
	"isTombstone":         {code: 72, result: boolType},
	"memorySize":          {code: 73, result: intType},
	"recordSize":          {code: 74, result: intType},
	"key":                 {code: codeKey, shared: keyTypes},
}

// A selector describes one kind of path step, such as a map key or a range of list indexes.
type selector struct {
	kind        int     // identifies the selector in a compiled path
	get, remove int     // opcodes that read and remove the selected elements
	in          typeSet // container types that the selector applies to
	multiple    bool
	enumerates  bool // its arguments are encoded as a single list
}

func oneOf(in typeSet, kind, get, remove int) *selector {
	return &selector{kind: kind, get: get, remove: remove, in: in}
}

func manyOf(in typeSet, kind, get, remove int) *selector {
	return &selector{kind: kind, get: get, remove: remove, in: in, multiple: true}
}

func listedOf(in typeSet, kind, get, remove int) *selector {
	return &selector{kind: kind, get: get, remove: remove, in: in, multiple: true, enumerates: true}
}

// An axis groups the path selectors that are written with the same opening bracket. Every axis can select one
// element or a range. The key and value axes can also select an explicit list of elements. The rank axes and the
// map index axis can also select a relative range. The list index axis supports neither addition.
type axis struct{ one, between, listed, relative *selector }

var (
	mapKeys = axis{
		one: oneOf(mapType, 0x22, 97, 76), between: manyOf(mapType, 0x2c, 103, 84),
		listed: listedOf(mapType, 0x2a, 107, 81),
	}
	mapValues = axis{
		one: oneOf(mapType, 0x23, 99, 78), between: manyOf(mapType, 0x2d, 105, 86),
		listed: listedOf(mapType, 0x2b, 108, 83),
	}
	mapIndexes = axis{
		one: oneOf(mapType, 0x20, 98, 77), between: manyOf(mapType, 0x28, 104, 85),
		relative: manyOf(mapType, 0x2e, 109, 88),
	}
	mapRanks = axis{
		one: oneOf(mapType, 0x21, 100, 79), between: manyOf(mapType, 0x29, 106, 87),
		relative: manyOf(mapType, 0x2f, 110, 89),
	}
	listValues = axis{
		one: oneOf(listType, 0x13, 20, 33), between: manyOf(listType, 0x1d, 25, 38),
		listed: listedOf(listType, 0x1b, 23, 36),
	}
	listIndexes = axis{one: oneOf(listType, 0x10, 19, 32), between: manyOf(listType, 0x18, 24, 37)}
	listRanks   = axis{
		one: oneOf(listType, 0x11, 21, 34), between: manyOf(listType, 0x19, 26, 39),
		relative: manyOf(listType, 0x1f, 27, 40),
	}

	// axes maps each opening token to its axis. The tokens exclude the "!" that inverts a step.
	axes = map[string]*axis{
		"{@": &mapKeys, "{=": &mapValues, "{": &mapIndexes, "{#": &mapRanks,
		"[=": &listValues, "[": &listIndexes, "[#": &listRanks,
	}

	children  = &selector{kind: 0x04, in: containerTypes, multiple: true} // * and *[?(e)]
	narrowing = &selector{kind: 0x204}                                    // &[?(e)]
)

// An order describes a suffix such as :KEY_ORDERED, which creates a missing list or map with that ordering.
type order struct {
	of       typeSet
	stepBits int // ORed into the kind of the step that descends into the container
	argument int // order argument for operations on the container
}

var orders = map[string]order{
	"UNORDERED": {mapType, 0x40, 0}, "KEY_ORDERED": {mapType, 0x80, 1}, "KEY_VALUE_ORDERED": {mapType, 0xc0, 3},
	"UNSORTED": {listType, 0x40, 0}, "UNSORTED_PAD": {listType, 0x80, 0}, "SORTED": {listType, 0xc0, 1},
}

// order returns the order that the suffixes specify, or the zero order if there is none.
func (s suffixes) order() order {
	for _, flag := range s {
		if o, ok := orders[flag.text]; ok {
			return o
		}
	}
	return order{}
}
