package icu

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/arionkv/arion/kv/unicode15"
)

// A parser translates a pattern into a program. It also accepts some spellings from RE2 that ICU rejects, such as
// \pL and (?P<name>…), because they cannot be misread. The first failure is kept in err and discards the input.
type parser struct {
	rest   string
	flags  Flags
	groups []string // see Pattern
	cost   int
	err    error
}

func (p *parser) fail(format string, args ...any) {
	if p.err == nil {
		p.err = fmt.Errorf(format, args...)
	}
	p.rest = ""
}

func (p *parser) at(prefix string) bool { return strings.HasPrefix(p.rest, prefix) }

// skip consumes prefix, and reports whether the input began with it.
func (p *parser) skip(prefix string) (found bool) {
	p.rest, found = strings.CutPrefix(p.rest, prefix)
	return found
}

// next consumes one code point.
func (p *parser) next() rune {
	if p.rest == "" {
		p.fail("the pattern ends unexpectedly")
	}
	r, width := utf8.DecodeRuneInString(p.rest)
	p.rest = p.rest[width:]
	return r
}

// until consumes the input up to and including end, and returns the text before end.
func (p *parser) until(end string) string {
	text, rest, found := strings.Cut(p.rest, end)
	p.rest = rest
	if !found {
		p.fail("missing %s", end)
	}
	return text
}

func (p *parser) alternatives() fragment {
	choices := []fragment{p.sequence()}
	for p.skip("|") {
		choices = append(choices, p.sequence())
	}
	return p.either(choices...)
}

func (p *parser) sequence() (f fragment) {
	for p.rest != "" && !p.at("|") && !p.at(")") {
		if !p.skip(`\Q`) {
			f = p.extend(f, p.withRepetition(p.atom()))
			continue
		}
		var quoted string
		quoted, p.rest, _ = strings.Cut(p.rest, `\E`)
		for i, r := range quoted {
			literal := p.literal(r)
			if i+utf8.RuneLen(r) == len(quoted) {
				literal = p.withRepetition(literal)
			}
			f = p.extend(f, literal)
		}
	}
	return f
}

// withRepetition applies the repetition operator that follows an atom, if there is one.
func (p *parser) withRepetition(atom fragment) fragment {
	least, most, found := p.repetition()
	if !found {
		return atom
	}
	if p.at("+") {
		p.fail("possessive repetition is not supported")
	}
	lazy := p.skip("?")
	return p.repeated(atom, least, most, lazy != (p.flags&ungreedy != 0))
}

const digits = "0123456789"

// repetition consumes a repetition operator. A brace that does not begin one is a literal.
func (p *parser) repetition() (least, most int, found bool) {
	switch {
	case p.skip("*"):
		return 0, unlimited, true
	case p.skip("+"):
		return 1, unlimited, true
	case p.skip("?"):
		return 0, 1, true
	case !p.at("{"):
		return 0, 0, false
	}
	bounds, rest, closed := strings.Cut(p.rest[1:], "}")
	from, to, isRange := strings.Cut(bounds, ",")
	if !closed || from+to == "" || strings.Trim(from+to, digits) != "" {
		return 0, 0, false
	}
	p.rest = rest
	least, most = p.count(from), unlimited
	if !isRange {
		most = least
	} else if to != "" {
		most = p.count(to)
	}
	if most != unlimited && most < least {
		p.fail("the bounds of {%s} are out of order", bounds)
	}
	return least, most, true
}

func (p *parser) count(text string) int {
	n, err := strconv.Atoi(text)
	if err != nil || n > maxProgram {
		p.fail("a repetition needs a minimum count, and its counts must be at most %d", maxProgram)
		return 0
	}
	return n
}

func (p *parser) atom() fragment {
	if _, _, found := p.repetition(); found {
		p.fail("a repetition operator has nothing to repeat")
		return nil
	}
	if set, found := p.namedSet(); found {
		return consuming(newClass(set))
	}
	switch r := p.next(); r {
	case '(':
		return p.group()
	case '[':
		return consuming(newClass(p.bracket()))
	case '.':
		return p.dot()
	case '^':
		return p.anchor(atStart, atStart, atLineStart, atUnixLineStart)
	case '$':
		return p.anchor(atLastLineEnd, atLastUnixLineEnd, atLineEnd, atUnixLineEnd)
	case '\\':
		return p.escape()
	default:
		return p.literal(r)
	}
}

func (p *parser) literal(r rune) fragment {
	return consuming(newClass(p.withOtherCases(single(r))))
}

// anchor chooses the meaning of ^ or $ under the current flags.
func (p *parser) anchor(plain, unix, multiline, unixMultiline assertion) fragment {
	switch p.flags & (Multiline | UnixLines) {
	case UnixLines:
		return asserting(unix)
	case Multiline:
		return asserting(multiline)
	case Multiline | UnixLines:
		return asserting(unixMultiline)
	}
	return asserting(plain)
}

func (p *parser) dot() fragment {
	switch {
	case p.flags&DotAll != 0:
		return p.lineBreakOr(unicode15.Set{}.Complement())
	case p.flags&UnixLines != 0:
		return consuming(newClass(single('\n').Complement()))
	}
	return consuming(newClass(lineTerminators.Complement()))
}

// lineBreakOr matches \r\n as a unit, or else one member of set.
func (p *parser) lineBreakOr(set unicode15.Set) fragment {
	both := p.join(consuming(newClass(single('\r'))), consuming(newClass(single('\n'))))
	return p.either(both, p.join(consuming(newClass(set)), asserting(outsideLineBreak)))
}

// escape parses what follows a backslash outside brackets, other than a named set.
func (p *parser) escape() fragment {
	switch {
	case p.skip("A"):
		return asserting(atStart)
	case p.skip("z"):
		return asserting(atEnd)
	case p.skip("Z"):
		return asserting(atLastLineEnd)
	case p.skip("b"):
		return asserting(atWordBoundary)
	case p.skip("B"):
		return asserting(notAtWordBoundary)
	case p.skip("R"):
		return p.lineBreakOr(lineTerminators)
	}
	return p.literal(p.escapedRune())
}

// escapedRune parses what follows a backslash if that stands for one code point.
func (p *parser) escapedRune() rune {
	const letters, controls = "aefnrt", "\a\x1b\f\n\r\t"
	before := p.rest
	r := p.next()
	switch i := strings.IndexRune(letters, r); {
	case i >= 0:
		return rune(controls[i])
	case r == 'x' && p.skip("{"):
		return p.codePoint(p.until("}"), 16)
	case r == 'x':
		return p.codePoint(p.leading(hexDigits, 2), 16)
	case r == 'u', r == 'U':
		code, rest, valid := cutUnicodeEscape(before)
		p.rest = rest
		if !valid {
			p.fail(`\u needs four hexadecimal digits, and \U needs eight`)
		}
		return code
	case isDigit(r):
		return p.octal(r)
	case isAlphanumeric(r):
		p.fail(`the escape \%c is not supported`, r)
	}
	return r
}

const octalDigits, hexDigits = "01234567", "0123456789abcdefABCDEF"

// octal parses an escape that began with the digit first. In ICU only \0 begins a number. RE2's other form, such as
// \101, is accepted unless there is a group to which it could refer.
func (p *parser) octal(first rune) rune {
	if first == '0' {
		most := 3
		if p.rest != "" && p.rest[0] > '3' { // the value must fit in a byte
			most = 2
		}
		return p.codePoint("0"+p.leading(octalDigits, most), 8)
	}
	others := p.leading(octalDigits, 2)
	if others == "" || first > '7' || len(p.groups) > 1 {
		p.fail("back references are not supported")
	}
	return p.codePoint(string(first)+others, 8)
}

// leading consumes up to most characters from alphabet.
func (p *parser) leading(alphabet string, most int) string {
	n := min(most, len(p.rest)-len(strings.TrimLeft(p.rest, alphabet)))
	text := p.rest[:n]
	p.rest = p.rest[n:]
	return text
}

func (p *parser) codePoint(text string, base int) rune {
	n, err := strconv.ParseUint(text, base, 32)
	if err != nil || n > utf8.MaxRune {
		p.fail("an escape has an invalid code point")
		return 0
	}
	return rune(n)
}

// group parses what follows an opening parenthesis.
func (p *parser) group() fragment {
	outer, name := p.flags, ""
	switch {
	case p.at("?="), p.at("?!"), p.at("?<="), p.at("?<!"):
		p.fail("look-around is not supported")
	case p.at("?>"):
		p.fail("atomic groups are not supported")
	case p.skip("?<"), p.skip("?P<"):
		name = p.until(">")
		if name == "" || leadingName(name) != name || slices.Contains(p.groups, name) {
			p.fail("a group needs a unique name of letters and digits")
		}
	case p.skip("?"):
		p.readFlags()
		if p.skip(")") { // the flags apply to the rest of the enclosing group
			if _, _, found := p.repetition(); found {
				p.fail("a repetition operator has nothing to repeat")
			}
			return nil
		}
		p.skip(":")
		return p.groupBody(outer)
	}
	number := len(p.groups)
	p.groups = append(p.groups, name)
	return p.captured(number, p.groupBody(outer))
}

func (p *parser) groupBody(outer Flags) fragment {
	body := p.alternatives()
	if !p.skip(")") {
		p.fail("missing )")
	}
	p.flags = outer
	return body
}

var flagLetters = map[rune]Flags{'i': IgnoreCase, 'm': Multiline, 's': DotAll, 'd': UnixLines, 'U': ungreedy}

// readFlags applies the letters of (?flags) or (?flags:…).
func (p *parser) readFlags() {
	for clearing := false; !p.at(")") && !p.at(":") && p.err == nil; {
		switch r := p.next(); {
		case r == '-':
			clearing = true
		case flagLetters[r] == 0:
			p.fail("(?%c is not supported", r)
		case clearing:
			p.flags &^= flagLetters[r]
		default:
			p.flags |= flagLetters[r]
		}
	}
}

func isDigit(r rune) bool { return '0' <= r && r <= '9' }

func isAlphanumeric(r rune) bool {
	return isDigit(r) || ('a' <= r && r <= 'z') || ('A' <= r && r <= 'Z')
}

// leadingName returns the name of a group or property with which text begins.
func leadingName(text string) string {
	rest := strings.TrimLeftFunc(text, func(r rune) bool { return r == '_' || isAlphanumeric(r) })
	return text[:len(text)-len(rest)]
}
