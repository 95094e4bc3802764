package bins

import (
	"encoding/binary"
	"math/bits"
	"slices"
)

// A record is stored as a version and its bins, in the order in which they were made:
//
//	┌────────────┬──────────────────────────────────────────────────────────────────────┐
//	│ version u8 │ n u8 │ name, n bytes │ particle u8 │ m uvarint │ value, m bytes │ … │
//	└────────────┴──────────────────────────────────────────────────────────────────────┘
//
// Values are as they are on the wire, so that reading one is copying it, and the others
// are skipped.
const (
	formatVersion = 1

	maxName = 15    // bytes of a bin's name
	maxBins = 32767 // of a record
)

// value is a typed value: a bin's, an argument's or a result's. Its bytes are shared,
// and never written to.
type value struct {
	particle byte
	data     []byte
}

type bin struct {
	name []byte
	value
}

// record is a decoded record. A bin that is removed keeps its place, with ParticleNone, so that the
// positions in byName stay valid; encode leaves it out.
type record struct {
	bins    []bin
	room    [8]bin         // for bins, unless there are more
	byName  map[string]int // places in bins, once there are more than few
	changed bool
	stored  []byte // as it was before any operation
	live    int    // bytes of the values now
}

// few is the number of bins up to which find searches linearly instead of building byName.
const few = 16

// decode reads a stored record; its bins alias b. It reports whether b is one.
func (r *record) decode(b []byte) bool {
	if b == nil {
		return true
	}
	r.bins, r.stored, r.live = r.room[:0], b, len(b)
	return Each(b, func(name []byte, particle byte, data []byte) {
		r.bins = append(r.bins, bin{name, value{particle, data}})
	})
}

// cutBin takes the first bin off b.
func cutBin(b []byte) (one bin, rest []byte, ok bool) {
	n := int(b[0])
	if len(b) < 1+n+1+1 {
		return bin{}, nil, false
	}
	one.name, one.particle, b = b[1:1+n], b[1+n], b[2+n:]
	size, width := binary.Uvarint(b)
	if width <= 0 || size > uint64(len(b)-width) {
		return bin{}, nil, false
	}
	end := width + int(size)
	one.data = b[width:end:end]
	return one, b[end:], one.sized()
}

// sized reports whether v has a known particle type and a length that is valid for it. Accessors
// such as integer rely on this.
func (v value) sized() bool {
	return v.fits() && int(v.particle) < len(typeOf) && typeOf[v.particle] != typeNil
}

// fits reports whether there are as many bytes as the type wants, if it wants some number.
func (v value) fits() bool {
	switch v.particle {
	case ParticleInteger, ParticleFloat:
		return len(v.data) == 8
	case ParticleBool:
		return len(v.data) == 1
	case ParticleGeo:
		return len(v.data) >= geoHead
	}
	return true
}

// encode returns the stored form, nil for no bins.
func (r *record) encode(env *Env) ([]byte, Status) {
	size, bins := 1, 0
	for i := range r.bins {
		if b := &r.bins[i]; b.particle != ParticleNone {
			size += 1 + len(b.name) + 1 + uvarintLen(len(b.data)) + len(b.data)
			bins++
		}
	}
	switch {
	case bins == 0:
		return nil, Status{}
	case bins > maxBins && !env.level12():
		return nil, Status{Parameter, SubBinCount}
	case size > env.maxBytes() || bins > maxBins:
		return nil, Status{Code: TooBig}
	}
	dst := append(make([]byte, 0, size), formatVersion)
	for i := range r.bins {
		if b := &r.bins[i]; b.particle != ParticleNone {
			dst = append(append(dst, byte(len(b.name))), b.name...)
			dst = binary.AppendUvarint(append(dst, b.particle), uint64(len(b.data)))
			dst = append(dst, b.data...)
		}
	}
	return dst, Status{}
}

func uvarintLen(n int) int { return (bits.Len(uint(n)|1) + 6) / 7 }

func (r *record) empty() bool {
	return !slices.ContainsFunc(r.bins, func(b bin) bool { return b.particle != ParticleNone })
}

// get returns a bin's value, of ParticleNone if there is no such bin.
func (r *record) get(name string) value {
	if i := r.find(name); i >= 0 {
		return r.bins[i].value
	}
	return value{}
}

// set gives a bin a value. One of ParticleNone removes it.
func (r *record) set(name string, v value) {
	r.changed = true
	r.live += len(v.data)
	if i := r.find(name); i >= 0 {
		r.live -= len(r.bins[i].data)
		r.bins[i].value = v
		return
	}
	if r.byName != nil {
		r.byName[name] = len(r.bins)
	}
	r.bins = append(r.bins, bin{[]byte(name), v})
}

func (r *record) find(name string) int {
	if len(r.bins) > few {
		return r.findByMap(name)
	}
	for i := range r.bins {
		if string(r.bins[i].name) == name {
			return i
		}
	}
	return -1
}

func (r *record) findByMap(name string) int {
	if r.byName == nil {
		r.byName = make(map[string]int, len(r.bins))
		for i := range r.bins {
			r.byName[string(r.bins[i].name)] = i
		}
	}
	if i, ok := r.byName[name]; ok {
		return i
	}
	return -1
}
