package bins

import (
	"encoding/binary"
	"math"
	"slices"
)

func (r *run) read(op *Op) (value, uint8) { return r.rec.get(op.Name), OK }

func (r *run) readAll(op int) {
	for i := range r.rec.bins {
		if b := &r.rec.bins[i]; b.particle != ParticleNone {
			r.addResult(op, string(b.name), b.value)
		}
	}
}

// write replaces a bin. Writing ParticleNone deletes it, and does not count as a change if it was
// already missing.
func (r *run) write(op *Op) (value, uint8) {
	v, code := r.checked(value{op.Particle, op.Value})
	if code == OK && (v.particle != ParticleNone || r.rec.get(op.Name).particle != ParticleNone) {
		r.rec.set(op.Name, v)
	}
	return value{}, code
}

// touch leaves the bins alone. Package row updates the expiry and the generation.
func (r *run) touch(*Op) (value, uint8) { return value{}, OK }

func (r *run) deleteAll(*Op) (value, uint8) {
	r.rec = record{changed: true}
	return value{}, OK
}

// add increments an integer or float bin by a value of the same type. Integers wrap around. A
// missing bin is set to the value, even if that is not a number.
func (r *run) add(op *Op) (value, uint8) {
	by, code := r.checked(value{op.Particle, op.Value})
	if code != OK {
		return value{}, code
	}
	old := r.rec.get(op.Name)
	switch {
	case by.particle == ParticleNone:
		return value{}, Parameter
	case old.particle == ParticleNone:
		r.rec.set(op.Name, by)
	case old.particle == ParticleInteger && by.particle == ParticleInteger:
		r.rec.set(op.Name, integer(old.integer()+by.integer()))
	case old.particle == ParticleFloat && by.particle == ParticleFloat:
		r.rec.set(op.Name, float(old.float()+by.float()))
	default:
		return value{}, BinType
	}
	return value{}, OK
}

// join appends text to text or bytes to bytes, or prepends it. A missing bin is set to the value,
// whatever its type.
func (r *run) join(op *Op) (value, uint8) {
	v := value{op.Particle, op.Value}
	old := r.rec.get(op.Name)
	switch joinable := v.isText() || v.isBytes(); {
	case !joinable && (r.env.Level0 || v.particle == ParticleNone):
		return value{}, Parameter
	case !joinable && old.particle == ParticleNone:
		return r.write(op)
	case !joinable:
		return value{}, BinType
	case old.particle == ParticleNone:
		r.rec.set(op.Name, v)
		return value{}, OK
	case old.particle != v.particle:
		return value{}, BinType
	case len(old.data)+len(v.data) > r.env.maxBytes():
		return value{}, TooBig
	case !r.left.spend(len(old.data)):
		return value{}, Parameter
	}
	first, second := old.data, v.data
	if op.Code == OpPrepend {
		first, second = second, first
	}
	r.rec.set(op.Name, value{v.particle, slices.Concat(first, second)})
	return value{}, OK
}

func (v value) isText() bool { return v.particle == ParticleString }

func (v value) isBytes() bool {
	return v.particle == ParticleBytes || v.particle >= ParticleJava && v.particle <= ParticleErlang
}

// checked validates a value from a client and converts it to its stored form. Other code relies on
// this, for example when it reads an integer without checking its length.
func (s *scope) checked(v value) (value, uint8) {
	valid := false
	switch v.particle {
	case ParticleNone:
		return value{}, OK
	case ParticleInteger, ParticleFloat:
		valid = v.sized()
	case ParticleBool:
		valid = v.sized() && v.data[0] <= 1
	case ParticleGeo:
		return geo(v.data)
	case ParticleHLL:
		k := readSketch(v.data)
		if k == nil {
			return value{}, Parameter
		}
		if s.env.Level0 {
			return k.valueAt(true), OK
		}
		v.data = slices.Clone(v.data)
		v.data[0] = 0 // no flags are defined
		ClearForeignCount(v.data)
		return v, OK
	case ParticleList, ParticleMap:
		v.data = stored(v.data)
		valid = unpacked(v.data).particle == v.particle
	default:
		valid = v.isText() || v.isBytes()
	}
	if !valid {
		return value{}, Parameter
	}
	return v, OK
}

// geoHead is the header size of a GeoJSON particle: one byte that is ignored here and a big-endian
// 16-bit count of cells. The cells, 8 bytes each, and the JSON text follow. Stored values have no
// cells.
const geoHead = 3

// geo drops the cells that a client may have sent with its GeoJSON, since they can be
// computed from the text.
func geo(b []byte) (value, uint8) {
	if len(b) < geoHead {
		return value{}, Parameter
	}
	cells := 8 * int(binary.BigEndian.Uint16(b[1:]))
	if len(b) < geoHead+cells || newPlace(b[geoHead+cells:]) == nil {
		return value{}, GeoInvalid
	}
	return geoText(b[geoHead+cells:]), OK
}

func geoText(text []byte) value {
	return value{ParticleGeo, append([]byte{0, 0, 0}, text...)}
}

func integer(n int64) value {
	return value{ParticleInteger, binary.BigEndian.AppendUint64(nil, uint64(n))}
}

func float(f float64) value {
	return value{ParticleFloat, binary.BigEndian.AppendUint64(nil, floatBits(f))}
}

// floatBits returns the bits of f, with one canonical NaN. Processors produce different NaN bit
// patterns, which would make replicas diverge.
func floatBits(f float64) uint64 {
	if math.IsNaN(f) {
		return 0x7ff8000000000000
	}
	return math.Float64bits(f)
}

func boolean(b bool) value {
	if b {
		return value{ParticleBool, []byte{1}}
	}
	return value{ParticleBool, []byte{0}}
}

// integer is the value of ParticleInteger.
func (v value) integer() int64 { return int64(binary.BigEndian.Uint64(v.data)) }

// float is the value of ParticleFloat.
func (v value) float() float64 { return math.Float64frombits(binary.BigEndian.Uint64(v.data)) }
