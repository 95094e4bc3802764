package rdb

import "fmt"

// Values are not prefixed with their size, so skipping a value requires parsing its encoding.

// skipValue skips a value that is neither a string nor a hash, and returns its type.
func (d *decoder) skipValue(encoding byte) Type {
	const lastShared = 21 // higher encodings are specific to Redis
	if v, ok := otherValues[encoding]; ok && (encoding <= lastShared || !d.valkey()) {
		v.skip(d)
		return v.is
	}
	if encoding == moduleValue {
		name := moduleType(d.number())
		d.skipModuleValues()
		return name
	}
	if (encoding == opHashTemplate || (firstTemplateHash <= encoding && encoding <= lastTemplateHash)) && !d.valkey() {
		d.fail(errHashTemplates)
		return ""
	}
	d.fail(fmt.Errorf("a key has the encoding %d of RDB version %d, which is not supported; "+
		"copy_redis reads strings and hashes from a running server", encoding, d.version))
	return ""
}

const moduleValue = 7

// The range of Redis's encodings for a hash whose field names are in a shared template.
const firstTemplateHash, lastTemplateHash = 29, 32

// otherValues maps the encodings of the other built-in types to the type's name and a function that skips the
// value.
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
	const firstSpecial = 253 // bytes from 253 up stand for NaN and the infinities
	if size := d.byte(); size < firstSpecial {
		d.skip(uint64(size))
	}
}

// The sizes of the raw IDs and times in a stream. Elsewhere, an ID is stored as two length-encoded numbers.
const streamIDLen, timeLen = 16, 8

// skipStream skips a stream. generation selects one of the five versions of the stream encoding.
func (d *decoder) skipStream(generation int) {
	d.each(func() { d.skipString(); d.skipString() }) // blocks of entries
	d.skipNumbers(3)                                  // length, last id
	if generation >= 2 {
		d.skipNumbers(5) // first id, highest deleted id, entries added
	}
	d.each(func() { d.skipConsumerGroup(generation) })
	if generation >= 4 { // the state for idempotent producers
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
		skipIDs() // entries that consumers have released back to the group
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

// skipModuleValues skips the data that a module has saved. The data is a sequence of values, each preceded by
// its kind, and is terminated by a 0.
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

// moduleType extracts the type name from a module ID, which consists of nine 6-bit characters followed by a
// 10-bit version.
func moduleType(id uint64) Type {
	const characters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
	var name [9]byte
	for i := range name {
		name[i] = characters[id>>(58-6*i)&63]
	}
	return Type(name[:])
}
