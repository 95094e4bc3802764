package expr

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
	t, err := p.lonePath()
	if err != nil {
		return "", err
	}
	return string(t.appendText(nil, false)), nil
}

// A Statement translates the terms of one select statement into the syntax of queries, in which double quotes always
// enclose strings. The zero value is ready to use.
type Statement struct{ aliases map[string]term }

func (s *Statement) parser(text string, args []any, aliases map[string]term) *parser {
	p := newParser(text, args)
	p.quotedNames, p.aggregates, p.aliases = true, true, aliases
	return &p
}

// Column translates an item of the select list. If name is not empty, Term and Having accept it in place of the item.
// aggregated is true if the item contains an aggregate.
func (s *Statement) Column(text, name string, args ...any) (canonical string, aggregated bool, _ error) {
	t, err := s.parser(text, args, nil).item()
	if err != nil {
		return "", false, err
	}
	if s.aliases == nil {
		s.aliases = map[string]term{}
	}
	if name != "" {
		s.aliases[name] = t
	}
	return string(t.appendText(nil, false)), t.has((*term).isAggregate), nil
}

// Term translates an item of the clause "group by" or "order by".
func (s *Statement) Term(text string, args ...any) (canonical string, aggregated bool, _ error) {
	t, err := s.parser(text, args, s.aliases).item()
	if err != nil {
		return "", false, err
	}
	return string(t.appendText(nil, false)), t.has((*term).isAggregate), nil
}

// Having translates the filter of the clause "having".
func (s *Statement) Having(text string, args ...any) (string, error) {
	top, err := s.parser(text, args, s.aliases).having()
	if err != nil {
		return "", err
	}
	return string(top.appendText(nil, false, false)), nil
}

func (p *parser) atQuotedName() bool { return p.quotedNames && p.peek() == '"' }

// is parses the rest of a test such as "is null" or "is not true", after the word "is".
func (p *parser) is(subject term) node {
	start := p.pos
	negated := p.keyword("not")
	for _, word := range words[kindFalse : kindTrue+1] {
		if p.keyword(word) {
			n := p.test(start, opEqual, subject, jsonTerm([]byte(word)))
			n.negated = negated
			return n
		}
	}
	if !p.keyword("null") {
		p.expected(`"null", "true" or "false"; use = to compare with other values`)
	}
	return p.nullTest(start, subject, negated)
}

// nullTest builds "is null" or "is not null". A missing field counts as null. However, both are false for the elements of
// an empty array.
func (p *parser) nullTest(offset int, subject term, negated bool) node {
	isPath := subject.tag == tagPath
	switch {
	case isPath && subject.depth == 0 && subject.path.function == functionSize: // a size is never null
		n := p.test(offset, opExists, subject)
		n.negated = !negated
		return n
	case isPath && subject.depth == 0:
	case negated && subject.depth > 0:
		return p.test(offset, opNotNull, subject)
	case !isPath || len(subject.array) < len(subject.path.steps): // an element itself is never missing
		n := p.test(offset, opNull, subject)
		n.negated = negated
		return n
	}
	isNull := p.test(offset, opEqual, subject, jsonTerm([]byte(words[kindNull])))
	if subject.depth > 0 {
		return isNull
	}
	missing := p.test(offset, opExists, subject)
	missing.negated = true
	either := joined(opOr, missing, isNull)
	either.negated = negated
	return either
}

// differsFromNull reports whether n is the negation of "a = null", for a term without [*].
func (n *node) differsFromNull() bool {
	return n.negated && n.op == opEqual && n.subject.depth == 0 &&
		len(n.constants) == 1 && n.constants[0].kind == kindNull
}

// like parses a LIKE pattern. One that has % only at its start and end becomes a test that an index can serve.
func (p *parser) like(left term) node {
	start := p.pos
	p.field = left.path.steps
	c := p.constant()
	if c.kind != kindText {
		p.failAt(start, "\"like\" needs a string")
	}
	var text []byte
	var openStart, openEnd, escaped, isGeneral bool
	for _, b := range c.data {
		switch {
		case !escaped && b == '%':
			openStart = openStart || len(text) == 0
			openEnd = len(text) > 0
		case openEnd, !escaped && b == '_':
			isGeneral, escaped = true, !escaped && b == '\\'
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
	case isGeneral:
		o, text = opLike, c.data
	case openStart && openEnd:
		o = opContains
	case openStart && len(text) > 0:
		o = opEndsWith
	case openStart || openEnd:
		o = opBeginsWith
	}
	return p.test(start, o, left, constantTerm(result{value: textOf(text)}))
}
