package expr

import "fmt"

// This file translates common SQL syntax into the tests and actions of the expression language.

// ParseSQLFilter is like ParseFilter, but allows double-quoted names in a path, as in "unit price" > 5.
func ParseSQLFilter(text string, args ...any) (*Filter, error) {
	p := newParser(text, args)
	p.quotedNames = true
	return p.filter()
}

// ParseSQLUpdate is like ParseUpdate, but allows double-quoted names in a path.
func ParseSQLUpdate(text string, args ...any) (*Update, error) {
	p := newParser(text, args)
	p.quotedNames = true
	return p.update()
}

// CanonicalSQLPath parses a path that may contain double-quoted names, and returns it in the syntax that
// ParsePaths accepts.
func CanonicalSQLPath(text string) (string, error) {
	p := newParser(text, nil)
	p.quotedNames = true
	subject := p.subject()
	if err := p.finish("the end of the path"); err != nil {
		return "", err
	}
	return string(subject.appendText(nil)), nil
}

func (p *parser) atQuotedName() bool { return p.quotedNames && p.peek() == '"' }

func adviceOnFunction(name string) string {
	switch name {
	case "lower", "upper":
		return `use nocase(a) = "text" for a case-insensitive comparison`
	case "len", "length", "char_length", "array_length", "cardinality":
		return "size(a) counts elements, members or characters"
	case "date", "date_trunc", "time_bucket", "datetime", "timestamp":
		return `time(a) reads a timestamp, and time(a, "hour") rounds it down`
	case "any":
		return `a[*] = "text" tests each element of an array`
	case "count", "sum", "min", "max", "avg":
		return fmt.Sprintf("%s is an aggregate, and cannot be used here", name)
	}
	return "the available functions are exists, begins_with, ends_with, contains, size, nocase and time"
}

// isNull parses the rest of an "is null" or "is not null" test, after the word "is". A missing field counts as
// null. However, "is null" on the elements of an empty array is false.
func (p *parser) isNull(left path) node {
	start := p.pos
	negated := p.keyword("not")
	if !p.keyword("null") {
		p.expected(`"null"; use = to compare with other values`)
	}
	switch {
	case left.wildcards() == 0:
	case negated:
		return p.test(start, opNotNull, left)
	case throughLastWildcard(left.steps) < len(left.steps): // an element itself is never missing
		return p.test(start, opNull, left)
	}
	n := p.test(start, opEqual, left, jsonConstant([]byte(words[kindNull])))
	n.negated = negated
	if left.wildcards() > 0 {
		return n
	}
	return p.orMissing(start, n)
}

// orMissing turns a test for equality with null into one that also counts a missing field as null.
func (p *parser) orMissing(offset int, n node) node {
	missing := p.test(offset, opExists, n.path)
	either := node{op: opOr, negated: n.negated}
	missing.negated, n.negated = true, false
	either.parts = []node{missing, n}
	return either
}

// differsFromNull reports whether n is the negation of "a = null", for a path without [*].
func (n *node) differsFromNull() bool {
	return n.negated && n.op == opEqual && n.path.wildcards() == 0 &&
		len(n.constants) == 1 && n.constants[0].kind == kindNull
}

// like parses a LIKE pattern, which may only have % at its start and end.
func (p *parser) like(left path) node {
	start := p.pos
	c := p.constant()
	if c.kind != kindText {
		p.failAt(start, "\"like\" needs a string")
	}
	var text []byte
	var openStart, openEnd, escaped bool
	for _, b := range c.data {
		switch {
		case !escaped && b == '%':
			openStart = openStart || len(text) == 0
			openEnd = len(text) > 0
		case openEnd, !escaped && b == '_':
			p.failAt(start,
				`"like" supports %% only at the ends of the pattern, and _ only as \\_; use begins_with, ends_with and contains`)
			return node{}
		case !escaped && b == '\\':
			escaped = true
		default:
			text, escaped = append(text, b), false
		}
	}
	if escaped {
		p.failAt(start, "the pattern ends with a backslash")
	}
	o := opEqual
	switch {
	case openStart && openEnd:
		o = opContains
	case openStart && len(text) > 0:
		o = opEndsWith
	case openStart || openEnd:
		o = opBeginsWith
	}
	return p.test(start, o, left, textConstant(text))
}
