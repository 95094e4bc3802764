package ael

import (
	"math/bits"
	"strings"

	"github.com/arionkv/arion/kv/bins"
)

// A typeSet holds the types that a value may still have. Bit n stands for the type that compiled
// expressions number n.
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

// typeWords lists the names of the types by number.
var typeWords = [...]string{"NIL", "BOOL", "INT", "STRING", "LIST", "MAP", "BLOB", "FLOAT", "GEO", "HLL"}

// typeNames holds the types that a suffix can name.
var typeNames = func() map[string]typeSet {
	names := map[string]typeSet{}
	for number := 1; number < len(typeWords); number++ {
		names[typeWords[number]] = 1 << number
	}
	return names
}()

// particles holds the numbers that type names stand for as operands.
var particles = map[typeSet]int64{
	boolType: bins.ParticleBool, intType: bins.ParticleInteger, stringType: bins.ParticleString,
	listType: bins.ParticleList, mapType: bins.ParticleMap, blobType: bins.ParticleBytes,
	floatType: bins.ParticleFloat, geoType: bins.ParticleGeo, hllType: bins.ParticleHLL,
}

func (s typeSet) single() bool { return bits.OnesCount16(uint16(s)) == 1 }

// number returns the number of the first type in s.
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

// A typeVar is the type of one or more values. Variables that must be equal form a union-find
// tree, whose root holds their set.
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

// narrow restricts v to the wanted types, and fails if none of them is possible.
func (v *typeVar) narrow(at span, wanted typeSet) {
	root := v.root()
	if root.set&wanted == 0 {
		failAt(at, "type mismatch: expected %v, found %v", wanted, root.set)
	}
	root.set &= wanted
}

// unify makes v the same type as wanted, and fails if they have no type in common.
func (v *typeVar) unify(at span, wanted *typeVar) {
	v.narrow(at, wanted.types())
	if root, other := v.root(), wanted.root(); root != other {
		other.set, root.parent = root.set, other
	}
}
