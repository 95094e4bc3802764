package ael

import (
	"math/bits"
	"strings"

	"github.com/arionkv/arion/kv/bins"
)

// A typeSet is a bit set of the types that a value can have. Bit n represents the type with number n in
// compiled expressions.
type typeSet uint16

const (
	nilType typeSet = 1 << iota
	boolType
	intType
	stringType
	listType
	mapType
	blobType
	floatType
	geoType
	hllType

	anyType        = hllType<<1 - 1
	numberTypes    = intType | floatType
	containerTypes = listType | mapType
	keyTypes       = intType | stringType | blobType
)

// typeWords lists the type names, indexed by type number.
var typeWords = [...]string{"NIL", "BOOL", "INT", "STRING", "LIST", "MAP", "BLOB", "FLOAT", "GEO", "HLL"}

// typeNames maps each type name that is valid in a :TYPE suffix to its type.
var typeNames = func() map[string]typeSet {
	names := map[string]typeSet{}
	for number := 1; number < len(typeWords); number++ {
		names[typeWords[number]] = 1 << number
	}
	return names
}()

// particles maps each type to its particle type number, which is the value of the type's name when it is used
// as an operand.
var particles = map[typeSet]int64{
	boolType: bins.ParticleBool, intType: bins.ParticleInteger, stringType: bins.ParticleString,
	listType: bins.ParticleList, mapType: bins.ParticleMap, blobType: bins.ParticleBytes,
	floatType: bins.ParticleFloat, geoType: bins.ParticleGeo, hllType: bins.ParticleHLL,
}

func (s typeSet) single() bool { return bits.OnesCount16(uint16(s)) == 1 }

// number returns the lowest type number in s.
func (s typeSet) number() int { return bits.TrailingZeros16(uint16(s)) }

func (s typeSet) String() string {
	if s|nilType == anyType {
		return "a value"
	}
	var words []string
	for number, word := range typeWords {
		if s&(1<<number) != 0 {
			words = append(words, word)
		}
	}
	return alternatives(words)
}

// alternatives joins words as in "a, b or c".
func alternatives(words []string) string {
	last := len(words) - 1
	if last < 1 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:last], ", ") + " or " + words[last]
}

// A typeVar is a type variable for type inference. Variables that must have the same type are linked in a
// union-find tree, whose root holds the set of possible types.
type typeVar struct {
	parent *typeVar
	set    typeSet
}

func newType(set typeSet) *typeVar { return &typeVar{set: set} }

func (v *typeVar) root() *typeVar {
	root := v
	for root.parent != nil {
		root = root.parent
	}
	for v != root {
		next := v.parent
		v.parent = root
		v = next
	}
	return root
}

func (v *typeVar) types() typeSet { return v.root().set }

// narrow restricts v to the wanted types. It reports a type mismatch if no possible type remains.
func (v *typeVar) narrow(at span, wanted typeSet) {
	root := v.root()
	if root.set&wanted == 0 {
		failAt(at, "type mismatch: expected %v, found %v", wanted, root.set)
	}
	root.set &= wanted
}

// unify constrains v and wanted to have the same type. It reports a type mismatch if they have no type in
// common.
func (v *typeVar) unify(at span, wanted *typeVar) {
	v.narrow(at, wanted.types())
	if root, other := v.root(), wanted.root(); root != other {
		other.set, root.parent = root.set, other
	}
}
