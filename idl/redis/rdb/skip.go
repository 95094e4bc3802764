package rdb

import "fmt"

// Values do not state their size, so stepping over one takes a knowledge of its encoding.

// skipValue steps over a value that is neither a string nor a hash, and returns its type.
func (d *decoder) skipValue(encoding byte) Type {
	const lastShared = 21 // the later encodings are Redis's alone
	if v, ok := otherValues[encoding]; ok && (encoding <= lastShared || !d.valkey()) {
		v.skip(d)
		return v.is
	}
	if encoding == moduleValue {
		name := moduleType(d.number())
		d.skipModuleValues()
		return name
	}
	d.fail(fmt.Errorf("a key has the encoding %d of RDB version %d, which is not supported", encoding, d.version))
	return ""
}

const moduleValue = 7

// otherValues has the built-in types by their encodings.
var otherValues = map[byte]struct {
	is   Type
	skip func(*decoder)
}{
	1:  {"list", (*decoder).skipStrings},
	10: {"list", (*decoder).skipString},
	14: {"list", (*decoder).skipStrings},
	18: {"list", func(d *decoder) { d.each(func() { d.number(); d.skipString() }) }},
	2:  {"set", (*decoder).skipStrings},
	11: {"set", (*decoder).skipString},
	20: {"set", (*decoder).skipString},
	3:  {"zset", func(d *decoder) { d.each(func() { d.skipString(); d.skipScoreText() }) }},
	5:  {"zset", func(d *decoder) { d.each(func() { d.skipString(); d.skip(8) }) }},
	12: {"zset", (*decoder).skipString},
	17: {"zset", (*decoder).skipString},
	15: {"stream", func(d *decoder) { d.skipStream(1) }},
	19: {"stream", func(d *decoder) { d.skipStream(2) }},
	21: {"stream", func(d *decoder) { d.skipStream(3) }},
	26: {"stream", func(d *decoder) { d.skipStream(4) }},
	27: {"stream", func(d *decoder) { d.skipStream(5) }},
	28: {"array", (*decoder).skipArray},
}

func (d *decoder) skipStrings() { d.each(d.skipString) }

func (d *decoder) skipScoreText() {
	const firstSpecial = 253 // not a number, and the infinities
	if size := d.byte(); size < firstSpecial {
		d.skip(uint64(size))
	}
}

// The sizes of a stream's raw ids and times. Elsewhere an id is two numbers.
const streamIDLen, timeLen = 16, 8

// skipStream steps over a stream in one of the five generations of its encoding.
func (d *decoder) skipStream(generation int) {
	d.each(func() { d.skipString(); d.skipString() }) // blocks of entries
	d.skipNumbers(3)                                  // length, last id
	if generation >= 2 {
		d.skipNumbers(5) // first id, highest deleted id, entries added
	}
	d.each(func() { d.skipConsumerGroup(generation) })
	if generation >= 4 { // what makes producers idempotent
		d.skipNumbers(2)
		d.each(func() {
			d.skipString()
			d.each(func() { d.skipString(); d.skipNumbers(2) })
		})
		d.skipNumbers(2)
	}
}

func (d *decoder) skipConsumerGroup(generation int) {
	skipIDs := func() { d.each(func() { d.skip(streamIDLen) }) }
	d.skipString()
	d.skipNumbers(2) // last id
	if generation >= 2 {
		d.number() // entries read
	}
	d.each(func() { d.skip(streamIDLen + timeLen); d.number() }) // pending entries
	d.each(func() {                                              // consumers
		d.skipString()
		if d.skip(timeLen); generation >= 3 {
			d.skip(timeLen)
		}
		skipIDs()
	})
	if generation >= 5 {
		skipIDs() // entries that were handed back
	}
}

func (d *decoder) skipArray() {
	const integer, float = 1, 2 // the other kinds of element are strings
	count := d.number()
	if hasPosition := d.number(); hasPosition != 0 {
		d.number()
	}
	for ; count > 0 && d.err == nil; count-- {
		d.number() // the index
		if kind := d.number(); kind == integer || kind == float {
			d.skip(8)
		} else {
			d.skipString()
		}
	}
}

// skipModuleValues steps over what a module has saved: values that each begin with their kind, and then a 0.
func (d *decoder) skipModuleValues() {
	const signedInteger, unsignedInteger, float, double, text = 1, 2, 3, 4, 5
	for kind := d.number(); kind != 0 && d.err == nil; kind = d.number() {
		switch kind {
		case signedInteger, unsignedInteger:
			d.number()
		case float:
			d.skip(4)
		case double:
			d.skip(8)
		case text:
			d.skipString()
		default:
			d.fail(fmt.Errorf("a module's value has the unknown kind %d", kind))
		}
	}
}

// moduleType returns the name in a module's id: nine characters of six bits, before ten bits of version.
func moduleType(id uint64) Type {
	const characters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
	var name [9]byte
	for i := range name {
		name[i] = characters[id>>(58-6*i)&63]
	}
	return Type(name[:])
}
