package bins

import (
	"encoding/binary"
	"errors"
	"hash/fnv"
	"slices"

	"github.com/arionkv/arion/kv/release"
)

// Index defines a secondary index: which values of a record are indexed. They have one type and
// come from a bin, from a path inside a bin, or from an expression. Values of other types are
// ignored.
type Index struct {
	Set  string // whose records are in it; empty = all
	Bin  string
	Type byte // of the values: ParticleInteger, ParticleString, ParticleBytes or ParticleGeo
	Of   Part
	// Context is a path into the bin, see path.go; Expression stands in place of a bin. Both are
	// MessagePack, or empty.
	Context, Expression string
	// Revised evaluates Expression under the rules of release.Aerospike82. Other indexes keep the rules of release
	// level 0, under which their existing entries were made.
	Revised bool
	// Corrected evaluates Expression under the rules of release.OriginalResults instead. It requires Revised.
	Corrected bool
}

// SameSource reports whether two definitions are equal apart from their rules.
func (x *Index) SameSource(other Index) bool {
	other.Revised, other.Corrected = x.Revised, x.Corrected
	return *x == other
}

// ReleaseLevel returns the level that a cluster needs for the index.
func (x *Index) ReleaseLevel() int32 {
	switch {
	case x.Corrected:
		return release.OriginalResults.Level()
	case x.Revised:
		return release.Aerospike82.Level()
	}
	return 0
}

// Part is the part of a bin that has the values.
type Part uint8

// The parts, as the protocol numbers them.
const (
	Whole     Part = iota // the bin's value
	Elements              // of a list
	MapKeys               //
	MapValues             //
	// Members is an index of the records of a set. It has no entries: scans do without.
	Members
)

// Valid reports whether there can be such an index.
func (x *Index) Valid() bool { return x.Check() == nil }

// Check says why there can be no such index.
func (x *Index) Check() error {
	switch {
	case len(x.Set) > maxNameLen || len(x.Bin) > maxName || len(x.Context)+len(x.Expression) > maxIndexSource:
		return errors.New("set, bin, context or expression is too long")
	case x.Set != "" && *x == Index{Set: x.Set, Of: Members}:
		return nil
	case x.Of > MapValues:
		return errors.New("a set index must specify a set and nothing else")
	case !slices.Contains([]byte{ParticleInteger, ParticleString, ParticleBytes, ParticleGeo}, x.Type):
		return errors.New("the type must be numeric, string, blob or geo2dsphere")
	case (x.Bin == "") == (x.Expression == "") || x.Bin == "" && x.Context != "":
		return errors.New("an index needs either a bin with an optional context, or an expression, but not both")
	case x.Revised && x.Expression == "":
		return errors.New("only an index on an expression can be revised")
	case x.Corrected && !x.Revised:
		return errors.New("only a revised index can be corrected")
	case x.Expression != "":
		return x.checkExpression()
	case x.Context != "" && len(x.path()) == 0:
		return errors.New("the context is not a path to one element")
	}
	return nil
}

// checkExpression validates the expression of an index. Entries are computed from the stored bins
// alone, so it must not use the time or other metadata.
func (x *Index) checkExpression() error {
	c, valid := compileIn([]byte(x.Expression), new(maxWork), new(x.env()))
	switch {
	case !valid:
		return errors.New("the expression is not valid")
	case c.metadata:
		return errors.New("the expression may depend on bins only, not on time, key or other metadata")
	case c.is != [...]dataType{Whole: typeOf[x.Type], Elements: typeList, MapKeys: typeMap, MapValues: typeMap}[x.Of]:
		return errors.New("the expression does not return the indexed type")
	}
	return nil
}

// path is empty unless the context is one.
func (x *Index) path() []step {
	a := arguments{rest: []byte(x.Context), left: 1}
	steps, _ := path(a.patterns(), true)
	return steps
}

// maxIndexSource bounds the bytes of a context or expression, which are parsed again for every
// write of an indexed record.
const maxIndexSource = 16 << 10

// maxNameLen is the length of a name of a bin or set that a byte can tell.
const maxNameLen = 255

// ID returns a hash of the definition, which identifies the index in all shards. It must remain
// stable across releases.
func (x *Index) ID() uint64 {
	h := fnv.New64a()
	h.Write([]byte{x.Type, byte(x.Of), byte(len(x.Set)), byte(len(x.Bin))}) // never fails, as below
	h.Write([]byte(x.Set + x.Bin))
	h.Write([]byte(x.Context + x.Expression))
	if x.Revised {
		h.Write([]byte{revisedMark})
	}
	if x.Corrected {
		h.Write([]byte{revisedMark})
	}
	return h.Sum64()
}

// revisedMark distinguishes the ID of a revised index, and twice that of a corrected index. No MessagePack value
// begins with this byte.
const revisedMark = 0xc1

// IndexValueLen is the length of what stands for a value in an index.
const IndexValueLen = 8

// IndexValue returns the fixed-size key of a value in an index. Integers keep their order and
// support ranges. Other values are hashed, so they support only equality and may collide.
func IndexValue(particle byte, data []byte) (v [IndexValueLen]byte) {
	if particle == ParticleInteger && len(data) == len(v) {
		copy(v[:], data)
		v[0] ^= 0x80 // negative ones go first
		return v
	}
	h := fnv.New64a()
	h.Write(data)
	return indexNumber(h.Sum64())
}

func indexNumber(n uint64) (v [IndexValueLen]byte) {
	binary.BigEndian.PutUint64(v[:], n)
	return v
}

// Entries calls do with each index entry of a record and the value that it came from, until do
// returns false. Repeated elements give repeated entries, and a GeoJSON region gives several.
//
// Apply finds the entries to delete by calling this on the old record. The result must therefore
// depend on nothing but x and stored.
func (x *Index) Entries(stored []byte, do func(entry [IndexValueLen]byte, data []byte) (more bool)) {
	if x.Of == Members {
		return
	}
	x.Values(stored, func(data []byte) bool {
		if x.Type != ParticleGeo {
			return do(IndexValue(x.Type, data), data)
		}
		p := newPlace(data[geoHead:])
		return p == nil || !slices.ContainsFunc(p.entries(), func(n uint64) bool { return !do(indexNumber(n), data) })
	})
}

// env returns the rules under which the index's entries are made. They must never change, or existing entries could not
// be found again.
func (x *Index) env() Env { return Env{Level0: !x.Revised, Level13: !x.Corrected} }

// source is the value that is indexed, or whose elements are; none if the record has none.
func (x *Index) source(stored []byte) (found value) {
	if x.Expression != "" {
		s := scope{env: x.env(), left: maxWork}
		if c, valid := s.compile([]byte(x.Expression)); valid && s.rec.decode(stored) {
			return c.run(&s).value()
		}
		return value{}
	}
	Each(stored, func(name []byte, particle byte, data []byte) {
		if string(name) == x.Bin {
			found = value{particle, data}
		}
	})
	if x.Context == "" {
		return found
	}
	s, inner := scope{env: x.env(), left: maxWork}, value{}
	s.within(found, x.path(), false, func(v value) (value, uint8) { inner = v; return v, OK })
	return inner
}

// Values calls do for each value of a record that the index is about, until it returns false.
func (x *Index) Values(stored []byte, do func(data []byte) (more bool)) {
	found := x.source(stored)
	if x.Of == Whole {
		if x.takes(found) {
			do(found.data)
		}
		return
	}
	// Keys and values alternate in a map, so every second item is wanted there.
	particle, step, at := byte(ParticleList), 1, 0
	if x.Of != Elements {
		particle, step, at = ParticleMap, 2, int(x.Of-MapKeys)
	}
	if found.particle != particle {
		return
	}
	h := next(found.data)
	for i, rest := 0, found.data[h.size:]; i < h.count; i++ {
		var v []byte
		if v, rest = cut(rest); i%step != at {
			continue
		}
		if one := unpacked(v); x.takes(one) && !do(one.data) {
			return
		}
	}
}

// takes reports whether v has the indexed type. An index of blobs also takes those that are marked
// with a client's language.
func (x *Index) takes(v value) bool {
	return v.particle == x.Type || x.Type == ParticleBytes && v.isBytes()
}
