package expr

import (
	"regexp"
	"slices"
	"strings"
)

// termParser parses a term.
//
//	term    = sum { "||" sum }
//	sum     = product { ( "+" | "-" ) product }
//	product = factor { ( "*" | "/" | "%" ) factor }
//	factor  = ( value | duration | path | name "(" arguments ")" | "(" term ")" | "-" factor | case ) { "::" type }
//	case    = "case" [ term ] "when" ( filter | term ) "then" term { "when" ... } [ "else" term ] "end"
type termParser struct {
	*parser
	side side
	// subject holds the steps of the field that the term is compared with or stored in; see FieldParameter.
	subject []step
	seconds bool // inside an operand that is added to a time, or subtracted from one
	summand bool // directly after + or -
}

// A side is the place of a term. It decides what a bare word and SQL's double quotes mean.
type side uint8

const (
	leftSide   side = iota // the subject of a test, or an item of a list
	testSide               // the right side of a test
	updateSide             // the right side of an action
)

// written is a term, with the details of its text that the encoding does not keep.
type written struct {
	term
	start int
	bare  bool // a path without $value, which could be a string whose quotes were forgotten
	// quoted marks a string in SQL's double quotes, which is the name of a field if a string makes no sense in its place.
	quoted     bool
	duration   bool // has a unit of time
	difference bool // is the number of seconds between two times
	months     bool // is a duration that counts months
	date       bool // is written as an SQL date
}

var arithmeticTags = []tag{tagAdd, tagSubtract, tagMultiply, tagDivide}

// subject parses the left side of a test, or an item of a list.
func (p *parser) subject() written {
	t := termParser{parser: p}
	w := t.asField(t.term())
	text := t.textOf(w)
	switch {
	case w.duration && !w.difference:
		p.failAt(w.start, strayDuration)
	case w.operands != nil && hyphenated.MatchString(text):
		p.failAt(w.start, "write $value[%.40q] for a field, or put spaces around the operators for arithmetic", text)
	}
	return w
}

const strayDuration = "a duration can only be added to a time, as in now() + 30d; put a string in quotes"

// These patterns match text such as first-name, eu-west-1, 10/15/2031 and Europe/Oslo, which would be read as arithmetic.
var (
	hyphenated   = regexp.MustCompile(`^[\pL\pN_.]+(-[\pL\pN_.]+)+$`)
	unquotedText = regexp.MustCompile(hyphenated.String() + `|^(\d+/\d+/\d+|\pL[\pL\pN_.-]*/\pL[\pL\pN_./+-]*)$`)
)

// maxPatternText bounds the text that the parser's regular expressions examine, since they are slow.
const maxPatternText = 256

// textOf returns the start of the text of the term that has just been parsed.
func (p *termParser) textOf(w written) string {
	start := min(w.start, p.pos)
	return strings.TrimSpace(p.text[start:min(p.pos, start+maxPatternText)])
}

// checkQuotes rejects the arithmetic that has just been parsed if it is more likely a string without quotes.
func (p *termParser) checkQuotes(w written) {
	if text := p.textOf(w); w.operands != nil && unquotedText.MatchString(text) {
		p.failAt(w.start, "write %.40q for a string, or put spaces around the operators for arithmetic", text)
	}
}

// asField takes a term in double quotes as the name of a field.
func (p *termParser) asField(w written) written {
	if !w.quoted {
		return w
	}
	field := path{steps: []step{{string(w.literal.data), byName}}}
	p.checkAt(w.start, field.check())
	p.field = field.steps
	return written{term: p.resolved(field), start: w.start}
}

func (p *termParser) term() written {
	left := p.sum()
	for p.symbol("||") {
		right := p.sum()
		if p.side != testSide {
			p.refuseQuoted(left)
			p.refuseQuoted(right)
		}
		left = written{term: p.checked(left.start, operation(tagConcat, left.term, right.term)), start: left.start}
	}
	return left
}

func (p *termParser) sum() written { return p.chain(p.product, tagAdd, tagSubtract) }

func (p *termParser) product() written {
	return p.chain(p.factor, tagMultiply, tagDivide, tagRemainder)
}

// chain parses operands that are separated by the given operators.
func (p *termParser) chain(operand func() written, operators ...tag) written {
	left := operand()
	for {
		p.refuseComment()
		i := slices.IndexFunc(operators, func(g tag) bool { return p.symbol(tags[g].name) })
		if i < 0 {
			if left.months && operators[0] == tagAdd {
				p.failAt(left.start, strayDuration)
			}
			return left
		}
		left = p.combine(operators[i], left, operand)
	}
}

// refuseComment keeps "5 -- note" from meaning 5 minus the negation of a field.
func (p *termParser) refuseComment() {
	if strings.HasPrefix(p.text[p.pos:], "--") && !isDigit(at(p.src, p.pos+len("--"))) {
		p.failAt(p.pos, "an expression cannot contain a comment")
	}
}

// combine parses the right operand of an arithmetic operator, and returns the operation.
func (p *termParser) combine(g tag, left written, operand func() written) written {
	outer := p.seconds
	p.seconds, p.summand = outer || (g.sums() && left.isTime()), g.sums()
	right := operand()
	p.seconds = outer
	if !left.isTime() || (p.side == leftSide && !right.duration) {
		left = p.asField(left)
	}
	if !right.isTime() || p.side == leftSide {
		right = p.asField(right)
	}
	out := written{start: left.start}
	if t, ok := p.ofDays(g, left, right); ok {
		out.term = p.checked(left.start, t)
		return out
	}
	if g == tagSubtract && right.isTime() {
		return p.difference(left.start, left.term, right.term)
	}
	p.checkNumber(right)
	if left.months || (right.months && !g.sums()) {
		p.failAt(left.start, "months and years have no fixed length, so they can only be added to a time")
	}
	if g.sums() && (left.isTime() || right.months || (right.duration && !left.duration && !left.difference)) {
		seconds := right.term
		if g == tagSubtract {
			seconds = seconds.negated()
		}
		if g = tagLater; right.months {
			g = tagMonthsLater
		}
		out.term = p.checked(left.start, operation(g, p.asTime(left.start, left.term), seconds))
		return out
	}
	p.checkNumber(left)
	if (g == tagDivide || g == tagRemainder) && right.isZero() {
		p.failAt(right.start, "%v", ZeroDivisor)
	}
	out.term = p.checked(left.start, operation(g, left.term, right.term))
	isSpan := func(w written) bool { return w.duration || w.difference }
	if g != tagDivide || !isSpan(left) || !isSpan(right) { // the ratio of two durations is a plain number
		out.duration, out.difference = left.duration || right.duration, left.difference || right.difference
	}
	return out
}

// checked validates a new node, and returns it.
func (p *termParser) checked(start int, t term) term {
	p.checkAt(start, t.check())
	if t.size > MaxNodes {
		p.checkAt(start, errTooManyNodes)
	}
	return t
}

// checkNumber rejects an operand that cannot be a number.
func (p *termParser) checkNumber(w written) {
	switch {
	case w.isTime():
		p.failAt(w.start, "a time can only be followed by + or - and a duration, as in time(at) + 30d; "+
			"epoch(at) is its number of seconds")
	case w.gives() == aText, w.path.isKey() && w.gives() != aNumber, w.tag == tagConstant && w.literal.kind != kindNumber:
		p.failAt(w.start, `+, -, *, / and this function need a number; write a field whose name needs quotes as `+
			`$value["unit price"]`)
	case w.tag == tagConstant && !w.literal.inRange():
		p.checkAt(w.start, errNumberRange)
	}
}

// asTime converts the fields and constants from which t takes its result to canonical times.
func (p *termParser) asTime(start int, t term) term {
	switch {
	case t.tag == tagConstant && t.isTime():
		return constantTerm(result{value: functionTime.apply(t.literal.value, nil)})
	case t.tag.chooses():
		return operation(t.tag, p.asTime(start, t.operands[0]), p.asTime(start, t.operands[1]))
	case t.tag == tagIf && t.gives() != aNumber, t.tag == tagDate:
		return applied(functionTime, t)
	case t.isTime():
	case (t.tag == tagPath && t.path.function == noFunction) || (t.tag == tagAggregate && t.gives() == anyValue):
		return applied(functionTime, t)
	default:
		p.failAt(start, expectedTime)
	}
	return t
}

const expectedTime = `expected a time, such as now() + 30d, time(at), to_timestamp(seconds) or "2031-03-02T10:00:00Z"`

func (t *term) negated() term {
	if t.tag != tagConstant || t.literal.kind != kindNumber {
		return operation(tagSubtract, jsonTerm([]byte("0")), *t)
	}
	json := t.literal.appendJSON(nil)
	if json[0] == '-' {
		return jsonTerm(json[1:])
	}
	return jsonTerm(append([]byte{'-'}, json...))
}

func (p *termParser) factor() written {
	start, summand := p.pos, p.summand
	p.summand = false
	if p.depth++; p.depth > MaxNodes {
		p.checkAt(start, errTooManyNodes)
	}
	p.refuseComment()
	word := p.word()
	w, isTime := p.sqlTime()
	switch {
	case isTime:
	case p.symbol("("):
		w = p.term()
		p.need(")")
	case p.atDuration():
		w = p.duration()
	case p.atCase():
		w.term = p.caseTerm()
	case p.peek() == '-' && !p.atNumber():
		p.advance(1)
		w = p.asField(p.factor())
		p.checkNumber(w)
		if w.bare = false; w.tag == tagConstant {
			w.term = w.negated()
		} else { // unlike a difference from 0, a product does not count a missing target as 0
			w.term = p.checked(start, operation(tagMultiply, jsonTerm([]byte("-1")), w.term))
		}
	case p.called() != "" && !isReserved(word):
		w = p.call()
	case p.atPath():
		w = written{term: p.resolved(p.path()), bare: word != ""}
	default:
		w = p.literal(summand)
	}
	p.depth--
	for w.start = start; p.symbol("::"); {
		w = written{term: p.checked(start, p.cast(w)), start: start}
	}
	return w
}

// atNumber reports whether a minus sign belongs to a number, and not to a duration or another term.
func (p *termParser) atNumber() bool {
	next := *p.parser
	next.pos++
	return isDigit(next.peek()) && !next.atDuration()
}

// atPath reports whether the next token begins a path. A reserved word is reported as an invalid path on the left side.
func (p *termParser) atPath() bool {
	word := p.word()
	switch {
	case p.atQuotedName():
		next := *p.parser
		next.quoted()
		return next.peek() == '.' || next.peek() == '['
	case p.side == leftSide && word == "":
		return !p.atValue() && p.peek() != '['
	case p.side == leftSide:
		return !isLiteralWord(word)
	}
	return p.peek() == '$' || (word != "" && !isReserved(word))
}

// literal parses a value. A parameter is a duration if it is a time.Duration beside a time, or if summand is true and it is
// a string such as "7d".
func (p *termParser) literal(summand bool) written {
	if seconds, ok := p.durationParameter(); ok {
		return written{term: jsonTerm(seconds), duration: true}
	}
	if p.side != leftSide {
		p.field = p.subject
	}
	start, isParameter, quoted := p.pos, p.peek() == '?', p.atQuotedName()
	c := p.constant()
	if summand && isParameter && c.kind == kindText && isDurationText(c.data) {
		return written{term: jsonTerm(p.secondsOf(start, string(c.data))), duration: true}
	}
	return written{term: c.term(), quoted: quoted}
}

// term returns the constant as a term. After a syntax error, the constant is missing, and the term is null.
func (c *constant) term() term {
	switch c.kind {
	case kindMissing:
		return nullTerm()
	case kindText:
		return constantTerm(result{value: c.value})
	}
	return constantTerm(result{value: c.value, json: c.source})
}

// constant is the inverse of constant.term.
func (r *result) constant() constant {
	switch {
	case r.kind == kindText:
		return textConstant(r.data)
	case r.json != nil:
		return constant{r.value, r.json}
	}
	return jsonConstant(r.appendJSON(nil))
}
