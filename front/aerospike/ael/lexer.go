package ael

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

type tokenKind uint8

const (
	endToken    tokenKind = iota
	symbolToken           // punctuation, an operator or a reserved word
	nameToken
	integerToken
	floatToken
	stringToken
	bytesToken
	regexToken
	variableToken
)

// A token is one lexical element. text is the raw source text, including any quotes; the parser decodes
// literals.
type token struct {
	span
	kind tokenKind
	text string
}

func (t token) is(symbol string) bool { return t.kind == symbolToken && t.text == symbol }

// String describes the token in an error message.
func (t token) String() string {
	if t.kind == endToken {
		return "the end of the text"
	}
	return fmt.Sprintf("%.40q", t.text)
}

// endsOperand reports whether t can be the last token of an operand. If so, a minus sign after t is a
// subtraction instead of the start of a negative number.
func (t token) endsOperand() bool {
	if t.kind != symbolToken {
		return t.kind != endToken
	}
	return operandEnds[t.text] || typeNames[t.text] != 0
}

var (
	keywords    = setOf("and or not let then when default in true false unknown error NIL INF LOCAL VECTOR")
	operandEnds = setOf(") ] } @ @key @index true false unknown error NIL INF")
	symbols     = setOf(`( ) , . : ] } + - * ** / % & | ^ ~ << >> >>> == != < <= > >= = => =~ $. @ @key @index
		[ [# [= [! [!# [!= { {@ {# {= {! {!@ {!# {!= [?( &[?(`)

	// foreignSymbols maps operators from other languages to their AEL equivalents, which error messages
	// suggest.
	foreignSymbols = map[string]string{"&&": "and", "||": "or", "!": "not(...)", "<>": "!=", "..": "a single point"}
)

const longestSymbol = len("@index")

func setOf(words string) map[string]bool {
	set := map[string]bool{}
	for word := range strings.FieldsSeq(words) {
		set[word] = true
	}
	return set
}

// A lexer splits the source text into tokens on demand. To look ahead, copy the lexer and read from the copy.
type lexer struct {
	text        string
	offset      int
	last        token
	allowsRegex bool // the preceding tokens were "=~" or "pattern:"
}

func (l *lexer) next() token {
	l.skipSpace()
	from := l.offset
	kind := l.scan()
	t := token{span{from, l.offset}, kind, l.text[from:l.offset]}
	l.allowsRegex = t.is("=~") || (t.is(":") && l.last.text == "pattern")
	l.last = t
	return t
}

func (l *lexer) rest() string { return l.text[l.offset:] }

// skip advances past all consecutive bytes for which class returns true, and returns how many it skipped.
func (l *lexer) skip(class func(byte) bool) int {
	from := l.offset
	for l.offset < len(l.text) && class(l.text[l.offset]) {
		l.offset++
	}
	return l.offset - from
}

// peek returns the byte that is distance bytes after the current offset, or 0 past the end of the text.
func (l *lexer) peek(distance int) byte {
	if l.offset+distance >= len(l.text) {
		return 0
	}
	return l.text[l.offset+distance]
}

func isSpace(c byte) bool    { return c == ' ' || c == '\t' || c == '\r' || c == '\n' }
func isQuote(c byte) bool    { return c == '\'' || c == '"' }
func isDigit(c byte) bool    { return c >= '0' && c <= '9' }
func isBinary(c byte) bool   { return c == '0' || c == '1' }
func isHex(c byte) bool      { return isDigit(c) || (c|0x20 >= 'a' && c|0x20 <= 'f') }
func isLetter(c byte) bool   { return c == '_' || (c|0x20 >= 'a' && c|0x20 <= 'z') }
func isNameByte(c byte) bool { return isLetter(c) || isDigit(c) }

func (l *lexer) skipSpace() {
	for l.skip(isSpace); strings.HasPrefix(l.rest(), "/*"); l.skip(isSpace) {
		length := strings.Index(l.rest()[2:], "*/")
		if length < 0 {
			failAt(span{l.offset, len(l.text)}, "unterminated comment: expected */")
		}
		l.offset += length + len("/**/")
	}
}

// scan advances past one token and returns its kind.
func (l *lexer) scan() tokenKind {
	switch c := l.peek(0); {
	case l.offset == len(l.text):
		return endToken
	case isLetter(c):
		return l.word()
	case isDigit(c), c == '-' && isDigit(l.peek(1)) && !l.last.endsOperand():
		return l.number()
	case isQuote(c):
		l.delimited("string")
		return stringToken
	case c == '/' && l.allowsRegex:
		l.delimited("regular expression")
		l.skip(isLetter)
		return regexToken
	case c == '$' && l.peek(1) == '{':
		return l.variable()
	}
	return l.symbol()
}

func (l *lexer) name() string {
	from := l.offset
	if l.skip(isNameByte) > maxNameLen {
		failAt(span{from, l.offset}, "a name may have at most %d bytes", maxNameLen)
	}
	return l.text[from:l.offset]
}

func (l *lexer) word() tokenKind {
	switch word := l.name(); {
	case isQuote(l.peek(0)) && (strings.EqualFold(word, "x") || strings.EqualFold(word, "b64")):
		l.delimited("bytes literal")
		return bytesToken
	case keywords[word] || typeNames[word] != 0:
		return symbolToken
	}
	return nameToken
}

func (l *lexer) number() tokenKind {
	from, kind := l.offset, integerToken
	if l.peek(0) == '-' {
		l.offset++
	}
	switch base := l.peek(1) | 0x20; {
	case l.peek(0) == '0' && base == 'x' && isHex(l.peek(2)):
		l.offset += 2
		l.skip(isHex)
	case l.peek(0) == '0' && base == 'b' && isBinary(l.peek(2)):
		l.offset += 2
		l.skip(isBinary)
	default:
		l.skip(isDigit)
		if l.peek(0) == '.' && isDigit(l.peek(1)) {
			l.offset++
			l.skip(isDigit)
			kind = floatToken
		}
	}
	if l.offset-from > maxNumberLen {
		failAt(span{from, l.offset}, "a number may have at most %d characters", maxNumberLen)
	}
	return kind
}

// delimited advances past a quoted literal, whose first byte is also its closing delimiter. A backslash escapes
// the next byte. The argument names the kind of literal in error messages.
func (l *lexer) delimited(what string) {
	from, delimiter := l.offset, l.peek(0)
	escaped := false
	for l.offset++; escaped || l.peek(0) != delimiter; l.offset++ {
		c := l.peek(0)
		if l.offset == len(l.text) || c == '\n' || c == '\r' {
			failAt(span{from, l.offset}, "unterminated %s: expected %c on the same line", what, delimiter)
		}
		escaped = !escaped && c == '\\'
	}
	l.offset++
	if !utf8.ValidString(l.text[from:l.offset]) {
		failAt(span{from, l.offset}, "the %s is not valid UTF-8", what)
	}
}

func (l *lexer) variable() tokenKind {
	from := l.offset
	l.offset += len("${")
	if !isLetter(l.peek(0)) || l.name() == "" || l.peek(0) != '}' {
		failAt(span{from, l.offset}, "expected a variable, such as ${name}")
	}
	l.offset++
	return variableToken
}

func (l *lexer) symbol() tokenKind {
	rest := l.rest()
	for n := min(longestSymbol, len(rest)); n > 0; n-- {
		if symbols[rest[:n]] {
			l.offset += n
			return symbolToken
		}
		if instead := foreignSymbols[rest[:n]]; instead != "" {
			failAt(span{l.offset, l.offset + n}, "unknown operator %q: expected %s", rest[:n], instead)
		}
	}
	c, size := utf8.DecodeRuneInString(rest)
	at := span{l.offset, l.offset + size}
	switch c {
	case '?':
		failAt(at, "expected a value, found a placeholder; the client must replace placeholders")
	case '$':
		failAt(at, "expected a bin, such as $.name, or a variable, such as ${name}")
	}
	failAt(at, "unexpected character %q", c)
	return endToken
}
