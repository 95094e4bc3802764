package expr

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/arionkv/arion/kv/unicode15"
)

// parser implements the lowest level of the grammar: words, paths and constants. It
// records only the first error, and afterwards behaves as if it had reached the end of the text.
type parser struct {
	text  string
	src   []byte // text as a byte slice
	pos   int    // never points at whitespace
	args  []any
	taken int // number of args consumed
	// field is the path of the field that the next value is used with, if any; see FieldParameter.
	field []step
	tally tally
	err   error

	depth int // of the terms that are being parsed; it bounds the recursion

	quotedNames    bool            // see ParseSQLFilter
	aggregates     bool            // terms may contain aggregates
	aliases        map[string]term // the names that a statement has given to terms
	parameterSteps StepSet
	quotes         []QuotedName
}

func newParser(text string, args []any) parser {
	p := parser{text: text, src: []byte(text), args: args}
	p.advance(0)
	return p
}

// reserved lists the words that cannot be the first name of a path.
var reserved = []string{"and", "or", "not", "in", "between", "true", "false", "null", "set", "remove", "append"}

func isReserved(word string) bool {
	return slices.ContainsFunc(reserved, func(r string) bool { return len(r) == len(word) && strings.EqualFold(r, word) })
}

func isLiteralWord(word string) bool {
	return slices.Contains(words[kindNull:kindTrue+1], strings.ToLower(word))
}

// leadingName returns the identifier at the start of text, or "" if there is none.
func leadingName(text string) string {
	for i, r := range text {
		if r != '_' && !unicode15.IsLetter(r) && (i == 0 || !unicode15.IsDigit(r)) {
			return text[:i]
		}
	}
	return text
}

func isName(text string) bool { return text != "" && leadingName(text) == text }

func (p *parser) failAt(offset int, format string, args ...any) {
	if p.err == nil {
		p.err = &SyntaxError{Text: p.text, Offset: offset, Reason: fmt.Sprintf(format, args...)}
	}
	p.pos = len(p.text)
}

func (p *parser) checkAt(offset int, err error) {
	if err != nil {
		p.failAt(offset, "%v", err)
	}
}

func (p *parser) expected(what string) { p.failAt(p.pos, "expected %s", what) }

// finish checks that all text and parameters were consumed, and returns the parser's first error. The next
// argument describes the tokens that could have followed. It is used in the error message if any text remains.
func (p *parser) finish(next string) error {
	if p.pos < len(p.text) {
		p.expected(next)
	}
	if p.taken < len(p.args) {
		p.failAt(p.pos, "parameter %d has no matching ?", p.taken+1)
	}
	return p.err
}

func (p *parser) advance(n int) { p.pos = skipSpace(p.src, p.pos+n) }

func (p *parser) peek() byte { return at(p.src, p.pos) }

func (p *parser) word() string { return leadingName(p.text[p.pos:]) }

// keyword consumes the next word if it equals word, ignoring case, and reports whether it did.
func (p *parser) keyword(word string) bool {
	if p.peek()|0x20 != word[0] {
		return false
	}
	next := p.word()
	return len(next) == len(word) && strings.EqualFold(next, word) && p.symbol(next)
}

// symbol consumes s if the remaining text starts with it, and reports whether it did.
func (p *parser) symbol(s string) bool {
	found := strings.HasPrefix(p.text[p.pos:], s)
	if found {
		p.advance(len(s))
	}
	return found
}

func (p *parser) need(symbol string) {
	if !p.symbol(symbol) {
		p.expected(`"` + symbol + `"`)
	}
}

func (p *parser) needKeyword(word string) {
	if !p.keyword(word) {
		p.expected(`"` + word + `"`)
	}
}

// called returns the next word in lower case if it is followed by an opening parenthesis, and "" otherwise.
func (p *parser) called() string {
	word := p.word()
	if at(p.src, skipSpace(p.src, p.pos+len(word))) != '(' {
		return ""
	}
	return strings.ToLower(word)
}

// enterCall consumes a function name and its opening parenthesis.
func (p *parser) enterCall() {
	p.advance(len(p.word()))
	p.need("(")
}

// resolved returns the term of a path, or the term for which it is an alias.
func (p *parser) resolved(field path) term {
	if len(field.steps) == 1 && field.steps[0].index == byName {
		if t, ok := p.aliases[field.steps[0].name]; ok {
			return t
		}
	}
	return pathTerm(field)
}

const expectedPath = `expected a path, such as status, items[0].price or $value["first name"]`

func (p *parser) path() (out path) {
	p.field = nil
	start := p.pos
	switch word := p.word(); {
	case p.peek() == '$':
		out.root = p.root()
	case word == "" && !p.atQuotedName():
		p.failAt(start, expectedPath)
	case isReserved(word):
		p.failAt(start, "expected a path; this word is reserved, so write a member with this name as $value.%s", word)
	default:
		out.steps = []step{p.member()}
	}
	for more := true; more && len(out.steps) <= MaxSteps; {
		switch {
		case p.symbol("."):
			out.steps = append(out.steps, p.member())
		case p.symbol("["):
			s := p.subscript()
			if isName(s.name) { // Filter.ShapeWithout hides other subscripts anyway
				p.parameterSteps |= 1 << len(out.steps)
			}
			out.steps = append(out.steps, s)
			p.need("]")
		default:
			more = false
		}
	}
	p.checkAt(start, out.check())
	p.field = out.steps
	return out
}

func (p *parser) root() root {
	i := slices.Index(rootNames, "$"+leadingName(p.text[p.pos+1:]))
	if i < 0 {
		p.expected("$hash_key, $sort_key, $value or $expires")
		return rootValue
	}
	p.advance(len(rootNames[i]))
	return root(i)
}

func (p *parser) member() step {
	if p.atQuotedName() {
		return step{string(p.quoted()), byName}
	}
	name := p.word()
	if p.advance(len(name)); name == "" {
		p.expected("a member name")
	}
	return step{name, byName}
}

func (p *parser) subscript() step {
	if p.symbol("*") {
		return step{index: anyIndex}
	}
	start := p.pos
	switch c := p.constant(); c.kind {
	case kindText:
		return step{string(c.data), byName}
	case kindNumber:
		if n, ok := c.smallInteger(); ok && 0 <= n && n <= maxIndex {
			return step{index: int(n)}
		}
	}
	p.failAt(start, "expected *, a quoted name, or an index from 0 to %d", maxIndex)
	return step{}
}

func (p *parser) constant() constant {
	switch p.peek() {
	case '?':
		return p.parameter()
	case '"', '\'':
		return textConstant(p.quoted())
	}
	for k := kindNull; k <= kindTrue; k++ {
		if p.keyword(words[k]) {
			return jsonConstant([]byte(words[k]))
		}
	}
	start, end := p.pos, checkValue(p.src, p.pos, MaxNesting)
	if end < 0 || isDigit(at(p.src, end)) || leadingName(p.text[end:]) != "" {
		p.expected("a value: a quoted string, a number, other JSON or ?")
		return constant{}
	}
	p.advance(end - start)
	return jsonConstant(p.src[start:end])
}

// quoted parses a string in single or double quotes. It supports the JSON escapes, plus \' and \xff.
// Within single quotes, two of them stand for one.
func (p *parser) quoted() (text []byte) {
	for i := p.pos + 1; i < len(p.src); {
		switch c := p.src[i]; {
		case c == '\'' && p.peek() == c && at(p.src, i+1) == c:
			text, i = append(text, c), i+2
		case c == p.peek():
			p.advance(i + 1 - p.pos)
			return text
		case c != '\\':
			text, i = append(text, c), i+1
		case at(p.src, i+1) == '\'':
			text, i = append(text, '\''), i+2
		case hexEscapeAt(p.src, i, `\x`, 2) >= 0:
			text, i = append(text, byte(hexEscapeAt(p.src, i, `\x`, 2))), i+4
		default:
			r, size := escapeAt(p.src, i)
			if size == 0 {
				p.failAt(i, `invalid escape; write a backslash as \\`)
				return nil
			}
			text, i = utf8.AppendRune(text, r), i+size
		}
	}
	p.failAt(p.pos, "the string has no closing quote")
	return nil
}
