package ael

import (
	"cmp"
	"encoding/base64"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"

	"github.com/arionkv/arion/kv/bins"
)

func (p *parser) literal() node {
	from := p.token.from
	return p.finish(&literal{constant: p.constant(0, "an operand")}, from)
}

// constant parses a literal. The depth is the number of lists and maps that enclose it. The string argument
// describes the expected input in error messages.
func (p *parser) constant(depth int, what string) constant {
	t := p.token
	switch {
	case (t.is("[") || t.is("{")) && depth == maxDepth:
		failAt(t.span, "lists and maps may be nested at most %d levels deep", maxDepth)
	case t.is("["):
		return p.list(depth + 1)
	case t.is("{"):
		return p.mapLiteral(depth + 1)
	case typeNames[t.text] != 0:
		return integerConstant(particles[typeNames[p.advance().text]])
	}
	return p.scalar(what)
}

func (p *parser) scalar(what string) (c constant) {
	switch t := p.token; {
	case t.kind == integerToken:
		c = integerConstant(parseInteger(t))
	case t.kind == floatToken:
		f, _ := strconv.ParseFloat(t.text, 64) // cannot overflow, given maxNumberLen
		c = floatConstant(f)
	case t.kind == stringToken:
		c = textConstant(stringType, unescaped(t))
	case t.kind == bytesToken:
		c = textConstant(blobType, decodeBytes(t))
	case t.is("true"):
		c = trueConstant
	case t.is("false"):
		c = falseConstant
	case t.is("NIL"):
		c = nilConstant
	default:
		p.expected(what)
	}
	p.advance()
	return c
}

// word is like scalar, but also accepts an unquoted name as a string.
func (p *parser) word(what string) constant {
	if p.token.kind == nameToken {
		return textConstant(stringType, p.advance().text)
	}
	return p.scalar(what)
}

func parseInteger(t token) int64 {
	base := 10 // a leading zero does not mean octal
	if strings.ContainsAny(t.text, "xXbB") {
		base = 0
	}
	n, err := strconv.ParseInt(t.text, base, 64)
	if err != nil {
		failAt(t.span, "expected an integer that fits in 64 bits, found %v", t)
	}
	return n
}

// unquoted returns the content of a string token without expanding its escapes.
func unquoted(t token) string { return t.text[1 : len(t.text)-1] }

func unescaped(t token) string {
	const letters, meanings = `\'"nrt0`, "\\'\"\n\r\t\x00"
	var out []byte
	for rest := unquoted(t); ; {
		before, after, found := strings.Cut(rest, `\`)
		out = append(out, before...)
		if !found {
			return string(out)
		}
		switch i := strings.IndexByte(letters, after[0]); {
		case i >= 0:
			out, rest = append(out, meanings[i]), after[1:]
		case len(after) >= 3 && after[0] == 'x' && isHex(after[1]) && isHex(after[2]):
			b, _ := strconv.ParseUint(after[1:3], 16, 8) // the digits were validated above
			out, rest = append(out, byte(b)), after[3:]
		default:
			at := t.to - len(after) - 2
			failAt(span{at, at + 2}, `unknown escape: expected \\, \', \", \n, \r, \t, \0 or \xHH`)
		}
	}
}

func decodeBytes(t token) string {
	digits := t.text[strings.IndexAny(t.text, `'"`)+1 : len(t.text)-1]
	decode, what := base64.StdEncoding.DecodeString, "base64 whose length is a multiple of four"
	if t.text[0]|0x20 == 'x' {
		decode, what = hex.DecodeString, "an even number of hexadecimal digits"
	}
	b, err := decode(digits)
	if err != nil {
		failAt(t.span, "expected %s", what)
	}
	return string(b)
}

// orderSuffix parses an optional suffix, which must be one of names. It returns the name, or "" if there is
// no suffix.
func (p *parser) orderSuffix(names ...string) string {
	if !p.accept(":") {
		return ""
	}
	if !slices.Contains(names, p.token.text) {
		p.expected(alternatives(names))
	}
	return p.advance().text
}

func (p *parser) list(depth int) constant {
	from := p.advance().from
	var body []byte
	var first, previous constant
	count, ascending := 0, true
	for more := !p.accept("]"); more; more = p.more("]") {
		var item constant
		switch {
		case p.accept("INF"):
			item = infinityConstant
		case p.accept("*"):
			item = wildcardConstant
		default:
			item = p.constant(depth, "a literal")
		}
		if count == 0 {
			first = item
		} else if ascending {
			ascending = bins.Compare(previous.packed, item.packed) <= 0
		}
		body, previous = append(body, item.packed...), item
		count++
		p.fits(from, len(body))
	}
	sorted := p.orderSuffix("SORTED", "UNSORTED") == "SORTED"
	if sorted && !ascending {
		failAt(span{from, p.end}, "expected the items of a :SORTED list in ascending order")
	}
	return constant{typ: listType, packed: append(listHead(count, sorted), body...), itemType: first.typ}
}

func (p *parser) mapLiteral(depth int) constant {
	type entry struct {
		at         span
		key, value []byte
	}
	from := p.advance().from
	var entries []entry
	size := 0
	for more := !p.accept("}"); more; more = p.more("}") {
		const what = "a key: an integer, a string or bytes"
		at := p.token
		key := p.word(what)
		if key.typ&keyTypes == 0 {
			failAt(at.span, "expected %s, found %v", what, at)
		}
		p.expect(":")
		value := p.constant(depth, "a literal")
		entries = append(entries, entry{at.span, key.packed, value.packed})
		size += len(key.packed) + len(value.packed)
		p.fits(from, size)
	}
	slices.SortFunc(entries, func(a, b entry) int {
		return cmp.Or(bins.Compare(a.key, b.key), cmp.Compare(a.at.from, b.at.from))
	})
	packed := mapHead(len(entries), p.orderSuffix(unordered) == "")
	for i, e := range entries {
		if i > 0 && bins.Compare(entries[i-1].key, e.key) == 0 {
			failAt(e.at, "duplicate key in a map")
		}
		packed = append(append(packed, e.key...), e.value...)
	}
	return constant{typ: mapType, packed: packed}
}

// fits aborts the compilation as soon as a list or map literal exceeds the size limit.
func (p *parser) fits(from, size int) { checkSize(span{from, p.end}, size) }

func (p *parser) geoJSON(from int) node {
	p.expect("(")
	if p.token.kind != stringToken {
		p.expected("GeoJSON in quotes")
	}
	text := p.advance()
	if !p.validator.GeoJSON(unquoted(text)) {
		failAt(text.span, "expected GeoJSON of a Point, Polygon, MultiPolygon or AeroCircle")
	}
	p.expect(")")
	return p.finish(&literal{constant: textConstant(geoType, unquoted(text))}, from)
}

var regexFlags = map[rune]int64{'i': 1, 'm': 2, 's': 4, 'g': 16}

// regex parses /pattern/flags. allowed lists the permitted flag letters.
func (p *parser) regex(allowed string) node {
	if p.token.kind != regexToken {
		p.expected("a regular expression, such as /^a.*z$/i")
	}
	t := p.advance()
	end := strings.LastIndexByte(t.text, '/')
	n := &regex{pattern: t.text[1:end]}
	for _, letter := range t.text[end+1:] {
		if !strings.ContainsRune(allowed, letter) {
			failAt(span{t.from + end + 1, t.to}, "unknown flag %q: expected %s", letter,
				alternatives(strings.Split(allowed, "")))
		}
		n.flags |= regexFlags[letter]
	}
	if err := p.validator.Pattern(n.pattern, n.flags); err != nil {
		failAt(t.span, "invalid regular expression: %v", err)
	}
	return p.finish(n, t.from)
}

// checkReplacement rejects a reference to a missing group, which would make regexReplace unknown for every match.
func (p *parser) checkReplacement(pattern *regex, with *literal) {
	if err := p.validator.Replacement(pattern.pattern, pattern.flags, with.text); err != nil {
		failAt(with.span, "%v", err)
	}
}
