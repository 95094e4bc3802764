package expr

import (
	"regexp"
	"slices"
	"strings"
	"time"
)

// termParser parses the right-hand side of one action.
//
//	sum      = product { ( "+" | "-" ) product }
//	product  = factor { ( "*" | "/" ) factor }
//	factor   = value | duration | subject | "now" "(" ")" | "(" sum ")"
//	         | ( "min" | "max" | "if_not_exists" ) "(" sum "," sum ")"
//	duration = number unit { number unit }, without spaces
type termParser struct {
	*parser
	target  *path
	factors int  // bounds the recursion
	seconds bool // inside an operand that is added to a time, or subtracted from one
}

// written is a term, with the details of its text that the encoding does not keep.
type written struct {
	term
	start    int
	bare     bool // a path without $value, which could be a string whose quotes were forgotten
	duration bool // has a unit of time
}

var arithmeticTags = []tag{tagAdd, tagSubtract, tagMultiply, tagDivide}

// assignment parses what follows the target of a change.
func (p *termParser) assignment() written {
	start := p.pos
	for _, g := range arithmeticTags {
		if p.symbol(tagNames[g] + "=") {
			return p.combine(g, written{term: pathTerm(*p.target), start: start}, p.sum)
		}
	}
	if !p.symbol("=") {
		p.expected("=, +=, -=, *= or /=")
	}
	w := p.sum()
	p.checkQuotes(w)
	return w
}

// unquotedText matches text such as eu-west-1, 10/15/2031 and Europe/Oslo, which would be read as arithmetic.
var unquotedText = regexp.MustCompile(`^([\pL\pN_.]+(-[\pL\pN_.]+)+|\d+/\d+/\d+|\pL[\pL\pN_.-]*/\pL[\pL\pN_./+-]*)$`)

// checkQuotes rejects the term that has just been parsed if it is more likely a string without quotes.
func (p *termParser) checkQuotes(w written) {
	text := strings.TrimSpace(p.text[min(w.start, p.pos):p.pos])
	first := &w.term
	for first.operands != nil {
		first = &first.operands[0]
	}
	switch {
	case p.err != nil:
	case w.bare && p.target.isExpiry():
		p.failAt(w.start, "expected a time, such as now() + 30d or time(at); to keep the record, write remove $expires")
	case w.bare:
		p.failAt(w.start, "expected a value, such as a quoted string; to copy a field, write %.60s",
			w.path.appendWithRoot(nil))
	case w.operands != nil && !first.isPath(p.target) && unquotedText.MatchString(text):
		p.failAt(w.start, "write %.40q for a string, or put spaces around the operators for arithmetic", text)
	}
}

func (p *termParser) sum() written { return p.chain(arithmeticTags[:2], p.product) }

func (p *termParser) product() written { return p.chain(arithmeticTags[2:], p.factor) }

// chain parses operands that are separated by the given operators.
func (p *termParser) chain(operators []tag, operand func() written) written {
	left := operand()
	for {
		i := slices.IndexFunc(operators, func(g tag) bool { return p.symbol(tagNames[g]) })
		if i < 0 {
			return left
		}
		left = p.combine(operators[i], left, operand)
	}
}

// combine parses the right operand of an arithmetic operator, and returns the operation.
func (p *termParser) combine(g tag, left written, operand func() written) written {
	outer := p.seconds
	p.seconds = outer || (g.sums() && left.isTime())
	right := operand()
	p.seconds = outer
	p.checkNumber(right)
	if g.sums() && (left.isTime() || (right.duration && !left.duration)) {
		seconds := right.term
		if g == tagSubtract {
			seconds = seconds.negated()
		}
		return written{term: operation(tagLater, p.asTime(left.start, left.term), seconds), start: left.start}
	}
	p.checkNumber(left)
	if g == tagDivide && right.tag == tagConstant && numberOf(right.constant).sign == 0 {
		p.failAt(right.start, "%v", ZeroDivisor)
	}
	return written{term: operation(g, left.term, right.term), start: left.start, duration: left.duration || right.duration}
}

// checkNumber rejects an arithmetic operand that cannot be a number.
func (p *termParser) checkNumber(w written) {
	switch n := numberOf(w.constant); {
	case w.isTime():
		p.failAt(w.start, "a time can only be followed by + or - and a duration, as in time(at) + 30d")
	case w.tag != tagConstant:
	case n.kind != kindNumber:
		p.failAt(w.start, `+, -, * and / need a number; write a field whose name needs quotes as $value["unit price"]`)
	case !n.inRange():
		p.checkAt(w.start, errNumberRange)
	}
}

// isTime reports whether the text of a term shows that its result is a time.
func (t *term) isTime() bool {
	switch {
	case t.tag == tagConstant:
		_, ok := timeOfJSON(t.constant)
		return ok
	case t.tag.chooses():
		return t.operands[0].isTime() || t.operands[1].isTime()
	}
	return t.tag == tagNow || t.tag == tagLater || (t.tag == tagPath && t.path.isTime())
}

// asTime converts the fields and constants from which t takes its result to canonical times.
func (p *termParser) asTime(start int, t term) term {
	constant, isConstantTime := timeOfJSON(t.constant)
	switch {
	case isConstantTime:
		return constantTerm(constant.json())
	case t.tag.chooses():
		return operation(t.tag, p.asTime(start, t.operands[0]), p.asTime(start, t.operands[1]))
	case t.isTime():
	case t.tag == tagPath && t.path.function == noFunction:
		t.path.function = functionTime
	default:
		p.failAt(start, `expected a time, such as now() + 30d, time(at) or "2031-03-02T10:00:00Z"`)
	}
	return t
}

func (t *term) negated() term {
	switch {
	case t.tag != tagConstant:
		return operation(tagSubtract, constantTerm([]byte("0")), *t)
	case at(t.constant, 0) == '-':
		return constantTerm(t.constant[1:])
	}
	return constantTerm(append([]byte{'-'}, t.constant...))
}

func (p *termParser) factor() written {
	start := p.pos
	p.factors++
	if p.factors > MaxNodes {
		p.checkAt(start, errTooManyNodes)
	}
	var w written
	switch word := p.word(); {
	case p.symbol("("):
		w = p.sum()
		p.need(")")
	case p.called() != "":
		w = p.call()
	case p.peek() == '$' || (word != "" && !isReserved(word)):
		w = written{term: pathTerm(p.path()), bare: word != ""}
	default:
		w = p.literal()
	}
	p.checkAt(start, w.check())
	w.start = start
	return w
}

func (p *termParser) call() written {
	name := p.called()
	i := slices.Index(tagNames[:], name)
	if i < 0 {
		if !slices.Contains(functionNames[:], name) {
			p.failAt(p.pos, "unknown function; an update can use if_not_exists, min, max, now, time, size and nocase")
		}
		return written{term: pathTerm(p.subject())}
	}
	p.enterCall()
	defer p.need(")")
	switch tag(i) {
	case tagNow:
		return written{term: term{tag: tagNow}}
	case tagDefault:
		return p.defaulted()
	}
	left := p.candidate()
	p.need(",")
	return choice(tag(i), left, p.candidate())
}

func choice(g tag, left, right written) written {
	return written{term: operation(g, left.term, right.term), duration: left.duration || right.duration}
}

// defaulted parses the arguments of if_not_exists.
func (p *termParser) defaulted() written {
	left, isParameter := written{}, p.peek() == '?'
	if p.atQuotedName() {
		left.term = pathTerm(p.path())
		p.checkAt(p.pos, left.check())
	} else {
		left = p.sum()
	}
	p.need(",")
	right := p.sum()
	p.checkQuotes(right)
	switch {
	case left.tag != tagConstant:
		return choice(tagDefault, left, right)
	case !isParameter:
		p.failAt(left.start, `expected a field; write one whose name needs quotes as $value["unit price"]`)
	case isNull(left.constant):
		return right
	}
	return left
}

// candidate parses an argument of min or max.
func (p *termParser) candidate() written {
	mayBeName := p.atQuotedName()
	w := p.sum()
	switch k := valueAt(w.constant, 0, nil).kind; {
	case k > kindNull && !k.ordered():
		p.failAt(w.start, "%v", NotComparable)
	case k == kindText && mayBeName && !w.isTime():
		p.failAt(w.start, "write $value[%.60s] for a field, or use single quotes for a string", w.constant)
	}
	return w
}

var (
	durationPart = regexp.MustCompile(`(\d+(?:\.\d+)?)(ms|[smhdw])`)
	durationText = regexp.MustCompile(`^(?:` + durationPart.String() + `){1,6}\b`)
	unitSeconds  = map[string]string{"ms": "0.001", "s": "1", "m": "60", "h": "3600", "d": "86400", "w": "604800"}
)

// literal parses a value or a duration. Beside a time, a parameter of type time.Duration is a duration too.
func (p *termParser) literal() written {
	start := p.pos
	if isDigit(p.peek()) && durationText.MatchString(p.text[start:]) {
		text := durationText.FindString(p.text[start:])
		p.advance(len(text))
		return written{term: constantTerm(p.secondsOf(start, text)), duration: true}
	}
	if p.seconds && p.peek() == '?' && p.taken < len(p.args) {
		arg, _ := unwrap(p.args[p.taken], nil)
		if _, ok := arg.(time.Duration); ok {
			p.field = nil // no conversion
			nanos := numberOf(p.document())
			nanos.exponent -= 9 * int32(nanos.sign*nanos.sign) // the exponent of 0 stays 0
			return written{term: constantTerm(nanos.appendDecimal(nil)), duration: true}
		}
	}
	p.field = p.target.steps
	return written{term: constantTerm(p.document())}
}

// secondsOf converts a duration such as 1d12h to a number of seconds.
func (p *termParser) secondsOf(start int, duration string) []byte {
	sum := []byte("0")
	for _, part := range durationPart.FindAllStringSubmatch(duration, -1) {
		seconds, _ := calculate(tagMultiply, numberOf([]byte(part[1])), numberOf([]byte(unitSeconds[part[2]])))
		sum, _ = calculate(tagAdd, numberOf(sum), numberOf(seconds)) // nil after any fault
	}
	if sum == nil {
		p.failAt(start, "invalid duration; write it as in 30d or 1h30m")
	}
	return sum
}

// action returns the action that stores w in the target. It avoids verbCompute where an older verb has the same effect.
func (p *termParser) action(w written) action {
	a := action{verb: verbCompute, path: *p.target}
	withConstant := w.operands != nil && w.operands[0].isPath(p.target) && w.operands[1].tag == tagConstant
	switch {
	case p.target.isExpiry():
		a.term = new(p.asTime(w.start, w.term))
	case w.duration:
		p.failAt(w.start, "a duration can only be added to a time, as in now() + 30d; put a string in quotes")
	case w.tag == tagConstant:
		a.verb, a.operand = verbSet, w.constant
	case withConstant && w.tag == tagAdd:
		a.verb, a.operand = verbAdd, w.operands[1].constant
	case withConstant && w.tag == tagSubtract:
		a.verb, a.operand = verbAdd, w.operands[1].negated().constant
	case withConstant && w.tag == tagDefault:
		a.verb, a.operand = verbDefault, w.operands[1].constant
	default:
		a.term = new(w.startingFromZero(p.target))
	}
	return a
}

// startingFromZero makes a missing target count as 0 in a sum or difference, as it does in "n += 1".
func (t *term) startingFromZero(target *path) term {
	if !t.tag.sums() {
		return *t
	}
	operands := slices.Clone(t.operands)
	for i := range operands {
		if operands[i].isPath(target) {
			operands[i] = operation(tagDefault, operands[i], constantTerm([]byte("0")))
		} else {
			operands[i] = operands[i].startingFromZero(target)
		}
	}
	return term{tag: t.tag, operands: operands}
}
