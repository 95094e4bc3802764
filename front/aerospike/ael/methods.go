package ael

import "slices"

// A family is a group of methods that share their type-checking and code generation logic.
type family uint8

const (
	readFamily       family = iota // reads, removes or modifies the elements that a path selects
	entryFamily                    // writes the element that the last step identifies
	containerFamily                // operates on the list or map that the steps lead to
	conversionFamily               // converts the value that the path reads
	stringFamily
	bitsFamily
	sketchFamily
)

// A method describes an AEL method, which can be called at the end of a path.
type method struct {
	family  family
	number  int // opcode, unless it depends on the container type
	on      typeSet
	params  []parameter
	result  typeSet  // 0 if it depends on the path
	changes bool     // returns the modified root value
	flags   []string // allowed flag suffixes
	creates bool     // the path may have order suffixes, which create missing containers
}

// Names of the flag suffixes, such as :NO_FAIL.
const (
	noFail       = "NO_FAIL"
	addUnique    = "ADD_UNIQUE"
	partial      = "PARTIAL"
	createOnly   = "CREATE_ONLY"
	updateOnly   = "UPDATE_ONLY"
	dropDups     = "DROP_DUPS"
	reverse      = "REVERSE"
	unordered    = "UNORDERED"
	unsortedPad  = "UNSORTED_PAD"
	persistIndex = "PERSIST_INDEX"
)

func read(result typeSet, flags ...string) *method {
	return &method{family: readFamily, result: result, flags: append(flags, noFail)}
}

func write(f family, on, argument typeSet, flags ...string) *method {
	return &method{
		family: f, on: on, params: takes(positional(argument)), changes: true, creates: true,
		flags: append(flags, noFail),
	}
}

func conversion(from, to typeSet) *method {
	return &method{family: conversionFamily, on: from, result: to}
}

func stringRead(number int, result typeSet, params ...parameter) *method {
	return &method{family: stringFamily, number: number, on: stringType, params: params, result: result}
}

func stringChange(number int, params ...parameter) *method {
	m := stringRead(number, 0, params...)
	m.changes, m.flags = true, []string{noFail}
	return m
}

func bitsRead(number int, result typeSet, params ...parameter) *method {
	return &method{family: bitsFamily, number: number, on: blobType, params: params, result: result}
}

// bitsChange describes a method that modifies bits. The method accepts :UPDATE_ONLY, :NO_FAIL and the given
// flags.
func bitsChange(number int, params []parameter, flags ...string) *method {
	m := bitsRead(number, 0, params...)
	m.changes, m.flags = true, slices.Concat(flags, []string{updateOnly, noFail})
	return m
}

// bitField returns the parameters of a method that operates on a range of bits: offset and size, followed by the
// given parameters.
func bitField(more ...parameter) []parameter {
	return append(takes(intArg("offset"), intArg("size")), more...)
}

func sketchRead(number int, result typeSet, params ...parameter) *method {
	return &method{family: sketchFamily, number: number, on: hllType, params: params, result: result}
}

func sketchChange(number int, params []parameter, flags ...string) *method {
	m := sketchRead(number, 0, params...)
	m.changes, m.flags = true, slices.Concat(flags, []string{createOnly, noFail})
	return m
}

func intArg(name string) parameter    { return named(name, intType) }
func stringArg(name string) parameter { return named(name, stringType) }

var (
	signedArg   = named("signed", boolType).constant().orAbsent()
	blobValue   = named("value", blobType)
	sketchesArg = positional(hllType | listType)
	patternArg  = stringArg("pattern") // takes a regex
	replaceArg  = stringArg("replace").constant()
	minHashArg  = intArg("minHashBits").orAbsent()
)

var methods = map[string]*method{
	"type":         {family: readFamily, result: intType},
	"exists":       read(boolType),
	"count":        read(intType),
	"getKeys":      read(listType),
	"getKeyValues": read(listType),
	"getTree":      read(0),
	"getMaps":      read(mapType, unordered),
	"getIndexes":   read(0, reverse),
	"getRanks":     read(0, reverse),
	"remove":       {family: readFamily, changes: true, flags: []string{noFail}},
	"modify":       {family: readFamily, changes: true, flags: []string{noFail}, params: takes(positional(anyType))},

	"setTo":       write(entryFamily, containerTypes, anyType, addUnique),
	"insert":      write(entryFamily, containerTypes, anyType, addUnique),
	"update":      write(entryFamily, mapType, anyType),
	"add":         write(entryFamily, containerTypes, numberTypes, addUnique),
	"insertItems": write(containerFamily, containerTypes, containerTypes, addUnique, partial),
	"append":      write(containerFamily, listType, anyType, addUnique),
	"appendItems": write(containerFamily, listType, listType, addUnique, partial),
	"putItems":    write(containerFamily, mapType, mapType, partial),
	"updateItems": write(containerFamily, mapType, mapType, partial),
	"clear":       {family: containerFamily, on: containerTypes, changes: true, flags: []string{noFail}},
	"sort":        {family: containerFamily, on: listType, changes: true, flags: []string{dropDups, noFail}},
	"join":        {family: containerFamily, on: listType, params: takes(positional(stringType)), result: stringType},

	"toInt":    conversion(numberTypes|stringType, intType),
	"toFloat":  conversion(numberTypes|stringType, floatType),
	"toString": conversion(numberTypes|stringType|blobType|boolType, stringType),

	"strlen":       stringRead(0, intType),
	"substr":       stringRead(1, stringType, intArg("from"), intArg("to").orAbsent()),
	"charAt":       stringRead(2, stringType, intArg("index")),
	"find":         stringRead(3, intType, stringArg("needle"), intArg("occurrence").orAbsent()),
	"contains":     stringRead(4, boolType, stringArg("needle")),
	"startsWith":   stringRead(5, boolType, positional(stringType)),
	"endsWith":     stringRead(6, boolType, positional(stringType)),
	"bytesLength":  stringRead(9, intType),
	"isNumeric":    stringRead(10, boolType),
	"isUpper":      stringRead(11, boolType),
	"isLower":      stringRead(12, boolType),
	"toBlob":       stringRead(13, blobType),
	"split":        stringRead(14, listType, positional(stringType)),
	"b64Decode":    stringRead(15, blobType),
	"splice":       stringChange(50, intArg("offset"), stringArg("value")),
	"overwrite":    stringChange(51, intArg("offset"), stringArg("value")),
	"snip":         stringChange(53, intArg("from"), intArg("to").orAbsent()),
	"replace":      stringChange(54, stringArg("find").constant(), replaceArg),
	"replaceAll":   stringChange(55, stringArg("find").constant(), replaceArg),
	"upper":        stringChange(56),
	"lower":        stringChange(57),
	"caseFold":     stringChange(58),
	"normalizeNFC": stringChange(59),
	"trimStart":    stringChange(60),
	"trimEnd":      stringChange(61),
	"trim":         stringChange(62),
	"padStart":     stringChange(63, intArg("length"), stringArg("pad")),
	"padEnd":       stringChange(64, intArg("length"), stringArg("pad")),
	"repeat":       stringChange(65, positional(intType)),
	"regexReplace": stringChange(66, patternArg, replaceArg),

	"bitResize":   bitsChange(0, takes(intArg("byteSize")), createOnly),
	"bitInsert":   bitsChange(1, takes(intArg("byteOffset"), blobValue), createOnly),
	"bitRemove":   bitsChange(2, takes(intArg("byteOffset"), intArg("byteSize")), partial),
	"bitSet":      bitsChange(3, bitField(blobValue), partial),
	"bitOr":       bitsChange(4, bitField(blobValue), partial),
	"bitXor":      bitsChange(5, bitField(blobValue), partial),
	"bitAnd":      bitsChange(6, bitField(blobValue), partial),
	"bitNot":      bitsChange(7, bitField(), partial),
	"bitLshift":   bitsChange(8, bitField(intArg("shift")), partial),
	"bitRshift":   bitsChange(9, bitField(intArg("shift")), partial),
	"bitAdd":      bitsChange(10, bitField(intArg("value"), signedArg)),
	"bitSubtract": bitsChange(11, bitField(intArg("value"), signedArg)),
	"bitSetInt":   bitsChange(12, bitField(intArg("value"))),
	"bitGet":      bitsRead(50, blobType, bitField()...),
	"bitCount":    bitsRead(51, intType, bitField()...),
	"bitLscan":    bitsRead(52, intType, bitField(named("value", boolType))...),
	"bitRscan":    bitsRead(53, intType, bitField(named("value", boolType))...),
	"bitGetInt":   bitsRead(54, intType, bitField(signedArg)...),
	"b64Encode":   bitsRead(55, stringType),

	"hllInit":           sketchChange(0, takes(intArg("indexBits"), minHashArg), updateOnly),
	"hllAdd":            sketchChange(1, takes(positional(listType), intArg("indexBits").orAbsent(), minHashArg)),
	"hllCount":          sketchRead(50, intType),
	"hllUnion":          sketchRead(51, hllType, sketchesArg),
	"hllUnionCount":     sketchRead(52, intType, sketchesArg),
	"hllIntersectCount": sketchRead(53, intType, sketchesArg),
	"hllSimilarity":     sketchRead(54, floatType, sketchesArg),
	"hllDescribe":       sketchRead(55, listType),
	"hllMayContain":     sketchRead(56, intType, positional(listType)),
}

// formerMethods maps methods from the 0.9 SDK's version of AEL to their replacements, which error messages
// suggest.
var formerMethods = map[string]string{
	"get": "a suffix such as :INT", "asInt": "toInt()", "asFloat": "toFloat()", "size": "count()",
}
