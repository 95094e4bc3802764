package catalog

import (
	"encoding/binary"
	"maps"
	"math"
	"slices"

	"github.com/arionkv/arion/internal/cursor"
	"github.com/arionkv/arion/kv/key"
)

// encoder appends values: numbers as varints (signed ones in zigzag form), text as length and bytes.
type encoder struct{ buf []byte }

func (e *encoder) uint(v uint64) { e.buf = binary.AppendUvarint(e.buf, v) }
func (e *encoder) int(v int64)   { e.buf = binary.AppendVarint(e.buf, v) }

func (e *encoder) bool(v bool) {
	b := byte(0)
	if v {
		b = 1
	}
	e.buf = append(e.buf, b)
}

func (e *encoder) str(s string) {
	e.uint(uint64(len(s)))
	e.buf = append(e.buf, s...)
}

func (e *encoder) ints(list []int64) {
	e.uint(uint64(len(list)))
	for _, v := range list {
		e.int(v)
	}
}

func (e *encoder) strings(list []string) {
	e.uint(uint64(len(list)))
	for _, s := range list {
		e.str(s)
	}
}

// text writes a map in key order, so that equal maps give equal bytes.
func (e *encoder) text(m map[string]string) {
	e.uint(uint64(len(m)))
	for _, k := range slices.Sorted(maps.Keys(m)) {
		e.str(k)
		e.str(m[k])
	}
}

func (e *encoder) replicas(list []Replica) {
	e.uint(uint64(len(list)))
	for _, r := range list {
		e.int(r.ID)
		e.int(r.NodeID)
		e.bool(r.Voting)
		e.bool(r.Leaving)
		e.bool(r.Outdated)
		e.int(r.Replaces)
		e.uint(uint64(r.Why))
	}
}

// numbers writes a map in key order, as text does.
func (e *encoder) numbers(m map[string]int64) {
	e.uint(uint64(len(m)))
	for _, k := range slices.Sorted(maps.Keys(m)) {
		e.str(k)
		e.int(m[k])
	}
}

// decoder reads what encoder wrote. Errors are sticky, so callers read all fields and check once,
// with Finish. The argument of Count is a lower bound on the encoded size of an element; it lets
// the cursor reject a length that the remaining input cannot hold.
type decoder struct{ cursor.Cursor }

func newDecoder(b []byte) decoder { return decoder{cursor.New(b, ErrMalformed)} }

func (d *decoder) int32() int32 {
	v := d.Int()
	if v < math.MinInt32 || v > math.MaxInt32 {
		d.Fail("number out of range")
		return 0
	}
	return int32(v)
}

func (d *decoder) bool() bool {
	v := d.Byte()
	if v > 1 {
		d.Fail("bool")
	}
	return v == 1
}

func (d *decoder) str() string { return d.Text(d.Count(1)) }

func (d *decoder) ints() []int64 {
	var out []int64
	for n := d.Count(1); n > 0 && d.OK(); n-- {
		out = append(out, d.Int())
	}
	return out
}

func (d *decoder) strings() []string {
	var out []string
	for n := d.Count(1); n > 0 && d.OK(); n-- {
		out = append(out, d.str())
	}
	return out
}

// text reads a map of strings. The result is never nil, so that commands can write to a clone of a
// restored map.
func (d *decoder) text() map[string]string {
	n := d.Count(2)
	m := make(map[string]string, n)
	for ; n > 0 && d.OK(); n-- {
		k := d.str()
		m[k] = d.str()
	}
	return m
}

func (d *decoder) replicas() []Replica {
	var out []Replica
	for n := d.Count(7); n > 0 && d.OK(); n-- {
		out = append(out, Replica{ID: d.Int(), NodeID: d.Int(), Voting: d.bool(), Leaving: d.bool(), Outdated: d.bool(), Replaces: d.Int(), Why: d.reason()})
	}
	return out
}

func (d *decoder) reason() Reason {
	v := d.Uint()
	if v > uint64(ForOperator) {
		d.Fail("reason")
		return 0
	}
	return Reason(v)
}

func (d *decoder) numbers() map[string]int64 {
	n := d.Count(2)
	m := make(map[string]int64, n)
	for ; n > 0 && d.OK(); n-- {
		k := d.str()
		m[k] = d.Int()
	}
	return m
}

// slot reads a bound of a slot range. key.SlotCount itself is valid, as the exclusive end of the
// last range.
func (d *decoder) slot() uint32 {
	v := d.Uint()
	if v > key.SlotCount {
		d.Fail("slot")
		return 0
	}
	return uint32(v)
}
