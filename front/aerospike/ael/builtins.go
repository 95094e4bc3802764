package ael

// A parameter of a function or method.
type parameter struct {
	name     string  // empty if the argument is positional
	types    typeSet // 0: the argument has the function's shared type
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

// Codes of compiled expressions that need special treatment. The tables below have the others.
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

// chaining says which operands of an operator join its own argument list if they use the same operator.
type chaining uint8

const (
	noChain chaining = iota
	chainLeft
	chainBoth
)

// A function is an operator, a named function or a fact about the record.
type function struct {
	code     int
	params   []parameter
	variadic bool    // the last parameter repeats
	shared   typeSet // the choices for the one type of all parameters without their own
	result   typeSet // 0: the shared type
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

// Precedences that the parser treats specially: comparisons do not chain, and powers group to the right.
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

// A selector is a kind of step.
type selector struct {
	kind        int     // its number in a compiled path
	get, remove int     // the operations that read and remove what it selects
	in          typeSet // what it looks into
	multiple    bool
	enumerates  bool // its arguments travel as one list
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

// An axis holds the selectors that share an opening bracket. It has either enumerations (of keys
// or values) or relative ranges (of indexes or ranks), except that list indexes have neither.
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

	// axes holds the axes by their opening token, without the "!" that inverts a step.
	axes = map[string]*axis{
		"{@": &mapKeys, "{=": &mapValues, "{": &mapIndexes, "{#": &mapRanks,
		"[=": &listValues, "[": &listIndexes, "[#": &listRanks,
	}

	children  = &selector{kind: 0x04, in: containerTypes, multiple: true} // * and *[?(e)]
	narrowing = &selector{kind: 0x204}                                    // &[?(e)]
)

// An order is a suffix that asks for a list or map to be created if it is absent.
type order struct {
	of       typeSet
	stepBits int // added to the kind of the step that looks into the container
	argument int // of an operation on the container
}

var orders = map[string]order{
	"UNORDERED": {mapType, 0x40, 0}, "KEY_ORDERED": {mapType, 0x80, 1}, "KEY_VALUE_ORDERED": {mapType, 0xc0, 3},
	"UNSORTED": {listType, 0x40, 0}, "UNSORTED_PAD": {listType, 0x80, 0}, "SORTED": {listType, 0xc0, 1},
}

// order returns the order among the suffixes, or the zero order.
func (s suffixes) order() order {
	for _, flag := range s {
		if o, ok := orders[flag.text]; ok {
			return o
		}
	}
	return order{}
}
