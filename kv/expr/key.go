package expr

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// KeyCut is the maximum number of bytes of a string, or digits of a number, that an index key contains.
// Values that only differ beyond that length get the same key.
const KeyCut = 256

// AppendKey appends the index key of a row. Keys sort in the same order as the values of the paths, and no
// key is a prefix of another. The order of types is: missing, null, false, true, numbers, strings, arrays,
// objects. All arrays share one key, and all objects share another. $value is treated as a number if it has
// the syntax of a number, and otherwise as a string.
//
// If the first path is missing, the row has no key, and dst is returned unchanged. A path with [*] counts as
// missing; see Keys.
func (p *Paths) AppendKey(dst []byte, r Row) (key []byte, ok bool) {
	var buf textBuffer
	doc, checked := r.Value, false
	for i := range p.Len() {
		v := p.list[i].path.read(&r, doc, buf[:0])
		if v.kind != kindMissing && len(p.list[i].path.steps) > 0 && !checked {
			if checked = true; !isJSON(doc, MaxNesting) {
				doc, v = nil, value{}
			}
		}
		if i == 0 && v.kind == kindMissing {
			return dst, false
		}
		dst = v.as(kindNumber).appendKey(dst)
	}
	return dst, p != nil
}

// ParsesTimes reports whether the keys of the paths depend on which strings are timestamps.
func ParsesTimes(p *Paths) bool {
	return slices.ContainsFunc(p.list, func(t term) bool { return t.isTime() })
}

// Limits on the index keys that an array in one row can produce. A write cannot be rejected for exceeding them,
// because index builds and duplication must accept any data that is already stored. Instead, such a row gets a
// single index key, which contains overflowKey in place of an array element. Every query on the index also reads
// these overflow keys.
const (
	// MaxElements is the maximum number of elements per row that are indexed individually.
	MaxElements = 1000
	// MaxKeysBytes is the maximum total size of one row's keys in one index.
	MaxKeysBytes = 64 << 10
	// maxKeysPerByte also limits the total size of a row's keys, to a multiple of the size of its value. Each
	// key repeats the hash key, so a single write of many small arrays could otherwise exhaust a server's
	// memory.
	maxKeysPerByte = 64

	overflowKey = 0xfe
)

// Keys is like Paths.AppendKey, but for a list of paths in which one path contains the array wildcard [*]. It
// returns one index key per distinct array element, in ascending order. If there are no elements, that path
// counts as missing. Each key is allocated with spare capacity, whose size in bytes is the extra argument. The
// spare capacity counts towards MaxKeysBytes.
func Keys(p *Paths, r Row, extra int) [][]byte {
	var d Document
	d.Reset(r)
	var before, after []byte
	var keys [][]byte
	for i := range p.list {
		switch {
		case p.list[i].depth > 0:
			keys = d.elementKeys(&p.list[i].path)
		case keys == nil:
			before = d.Value(p, i).AppendKey(before)
		default:
			after = d.Value(p, i).AppendKey(after)
		}
	}
	shared := len(before) + len(after) + extra
	size := 0
	for _, element := range keys {
		size += shared + len(element)
	}
	if size > min(MaxKeysBytes, maxKeysPerByte*len(r.Value)) && len(keys) > 1 {
		keys = [][]byte{{overflowKey}}
	}
	for i, element := range keys {
		key := append(make([]byte, 0, shared+len(element)), before...)
		keys[i] = append(append(key, element...), after...)
	}
	if kind(keys[0][0]) == kindMissing {
		return nil
	}
	return keys
}

// elementKeys returns the sorted, distinct keys for a path with [*]. It always returns at least one key.
func (d *Document) elementKeys(p *path) (keys [][]byte) {
	complete := p.each(d.row.Former, d.json(), d.buf[:0], func(v value) bool {
		keys = append(keys, v.appendKey(nil))
		return len(keys) <= MaxElements
	})
	switch {
	case !complete:
		return [][]byte{{overflowKey}}
	case keys == nil:
		return [][]byte{{byte(kindMissing)}}
	}
	slices.SortFunc(keys, bytes.Compare)
	return slices.CompactFunc(keys, bytes.Equal)
}

// KeyLen returns the length of the prefix of an index key that encodes the given number of paths. If the key
// is malformed, it returns the whole length.
func KeyLen(key []byte, paths int) (n int) {
	for range paths {
		n += firstKeyLen(key[n:])
	}
	return n
}

func firstKeyLen(key []byte) int {
	start := 1
	var terminator []byte
	k, sign := kind(at(key, 0)), int(at(key, 1))-1
	switch {
	case k == kindText:
		terminator = []byte{0, 1}
	case k == kindNumber && sign == 0:
		start = 2
	case k == kindNumber:
		start, terminator = 3, []byte{0}
		if at(key, 2) == 0 || at(key, 2) == 0xff {
			start += 4
		}
		if sign < 0 {
			terminator[0] = 0xff
		}
	}
	_, rest, _ := bytes.Cut(key[min(start, len(key)):], terminator)
	return len(key) - len(rest)
}

// appendKey appends the kind, followed by:
//
//	text:    | bytes, with 00 as 00 ff | 00 01 |
//	number:  | sign + 1 | exponent, 1 or 5 bytes | 1 + each pair of digits | 00 |
//
// The key for zero ends after the sign. In a negative number, the bytes after the sign are inverted.
func (v value) appendKey(dst []byte) []byte {
	switch v.kind {
	case kindText:
		return append(appendTextPrefix(dst, v.data), 0, 1)
	case kindNumber:
		return v.appendMagnitude(append(dst, byte(kindNumber), byte(v.sign+1)))
	}
	return append(dst, byte(v.kind))
}

// appendTextPrefix appends the common key prefix of all strings that start with prefix.
func appendTextPrefix(dst, prefix []byte) []byte {
	return appendEscaped(append(dst, byte(kindText)), prefix[:min(len(prefix), KeyCut)])
}

// textOfKey returns the string in the index key of one path.
func textOfKey(key []byte) (text []byte, isText bool) {
	if kind(at(key, 0)) != kindText {
		return nil, false
	}
	text, isText = bytes.CutSuffix(key[1:], []byte{0, 1})
	if bytes.IndexByte(text, 0) >= 0 {
		text = bytes.ReplaceAll(text, []byte{0, 0xff}, []byte{0})
	}
	return text, isText
}

func appendEscaped(dst, text []byte) []byte {
	for _, c := range text {
		if dst = append(dst, c); c == 0 {
			dst = append(dst, 0xff)
		}
	}
	return dst
}

func (v value) appendMagnitude(dst []byte) []byte {
	if v.sign == 0 {
		return dst
	}
	start := len(dst)
	short := byte(min(max(v.exponent+0x80, 0), 0xff))
	if dst = append(dst, short); short == 0 || short == 0xff {
		dst = binary.BigEndian.AppendUint32(dst, uint32(v.exponent))
	}
	for n, rest := 0, v.data; n < KeyCut && len(rest) > 0; n += 2 {
		var tens, ones byte
		tens, rest = nextDigit(rest)
		ones, rest = nextDigit(rest)
		dst = append(dst, 1+10*tens+ones)
	}
	dst = append(dst, 0)
	if v.sign < 0 {
		for i := start; i < len(dst); i++ {
			dst[i] = ^dst[i]
		}
	}
	return dst
}
