package expr

import (
	"fmt"
	"slices"
	"strings"
)

// call parses a function and its arguments.
func (p *termParser) call() (w written) {
	start, name := p.pos, p.called()
	p.enterCall()
	switch g := tagNamed(name); {
	case name == "now":
		w.term = leaf(tagNow)
	case name == "if_not_exists" || name == "coalesce":
		w = p.defaulted()
	case name == "min" || name == "max":
		w = p.extreme(start, g)
	case slices.Contains(aggregateNames[:], name):
		w.term = p.aggregate(start, name)
	case name == "time":
		w.term = p.time()
	case name == "size":
		w.term = p.apply(start, functionSize, p.asField(p.sum()))
	case name == "nocase":
		w.term = p.apply(start, functionNoCase, p.textArgument())
	case g == tagRound:
		w.term = p.round()
	case g != 0:
		w.term = operation(g, p.argument(tags[g].takes).term)
	default:
		p.failAt(start, "unknown function; %s", adviceOnFunction(name))
		w.term = leaf(tagNow)
	}
	p.need(")")
	p.checked(start, w.term)
	return w
}

// tagNamed returns the tag of the function with the given name, or 0.
func tagNamed(name string) tag {
	for g := range tags {
		if tags[g].name == name {
			return tag(g)
		}
	}
	return 0
}

func adviceOnFunction(name string) string {
	switch name {
	case "len", "length", "char_length", "array_length", "cardinality":
		return "size(a) counts elements, members or characters"
	case "date", "date_trunc", "time_bucket", "datetime", "timestamp":
		return `time(a) reads a timestamp, and time(a, "hour") rounds it down`
	case "any":
		return `a[*] = "text" tests each element of an array`
	case "exists", "begins_with", "ends_with", "contains":
		return fmt.Sprintf("%s is a test, and has no value", name)
	}
	return "the available functions are abs, coalesce, epoch, if_not_exists, lower, max, min, nocase, now, round, size, " +
		"time and to_timestamp"
}

// argument parses an argument that must be a number, a string or a time.
func (p *termParser) argument(wanted sortOfValue) written {
	switch wanted {
	case aText:
		w := p.textArgument()
		if w.gives() == aNumber || (w.tag == tagConstant && w.literal.kind != kindText) {
			p.failAt(w.start, "expected a string")
		}
		return w
	case aNumber:
		w := p.asField(p.sum())
		p.checkNumber(w)
		return w
	}
	w := p.sum()
	if !w.isTime() {
		w = p.asField(w)
	}
	if w.gives() == aNumber || (w.tag == tagConstant && !w.isTime()) {
		p.failAt(w.start, expectedTime)
	}
	return w
}

// textArgument parses an argument for which both a field and a string make sense.
func (p *termParser) textArgument() written {
	w := p.sum()
	switch p.side {
	case leftSide:
		return p.asField(w)
	case updateSide:
		p.refuseQuoted(w)
	}
	return w
}

// refuseQuoted rejects double quotes that could enclose either a field or a string.
func (p *termParser) refuseQuoted(w written) {
	if w.quoted && !w.isTime() {
		p.failAt(w.start, "write $value[%.60s] for a field, or use single quotes for a string", w.appendText(nil, false))
	}
}

// apply returns size, nocase or time of an argument, and computes that of a constant.
func (p *termParser) apply(start int, f function, argument written) term {
	t := applied(f, argument.term)
	t, fault := t.folded()
	if fault != NoFault {
		p.failAt(start, "%v", fault)
	}
	return t
}

// time parses the arguments of time: a time, and optionally a unit or width, and a zone.
func (p *termParser) time() term {
	source := p.argument(aTime)
	if !p.symbol(",") {
		return p.apply(source.start, functionTime, source)
	}
	b := p.unitOrWidth()
	if p.symbol(",") {
		start := p.pos
		p.field = nil
		var err error
		b.zone, err = loadZone(string(p.constant().source))
		p.checkAt(start, err)
	} else if b.unit != noFunction {
		return p.apply(source.start, b.unit, source)
	}
	t := operation(tagBucket, source.term)
	t.bucket = b
	return t
}

func (p *termParser) unitOrWidth() *bucket {
	start, size := p.pos, termParser{parser: p.parser, side: testSide, depth: p.depth, seconds: true}
	w := size.factor()
	var seconds value
	if w.tag == tagConstant {
		seconds = w.literal.value
	}
	if seconds.kind == kindText {
		if i := slices.Index(timeUnits, strings.ToLower(string(seconds.data))); i >= 0 {
			return &bucket{unit: functionSecond + function(i)}
		}
		if isDigit(at(seconds.data, 0)) {
			seconds = numberOf(p.secondsOf(start, string(seconds.data)))
		}
	}
	var width int64
	if seconds.kind == kindNumber {
		width, _ = seconds.smallInteger()
	}
	if width < 1 || width > maxWidth {
		p.failAt(start, `expected a width from 1s to 366d, such as 15m, or a unit in quotes: "%s"`,
			strings.Join(timeUnits, `", "`))
	}
	return &bucket{width: max(width, 1)}
}

func (p *termParser) round() term {
	number, decimals := p.argument(aNumber).term, jsonTerm([]byte("0"))
	if p.symbol(",") {
		w := p.argument(aNumber)
		if decimals = w.term; w.tag == tagConstant && w.literal.kind == kindNumber {
			if _, fault := rounded(value{kind: kindNumber}, w.literal.value, nil); fault != NoFault {
				p.failAt(w.start, "expected a whole number of decimals")
			}
		}
	}
	return operation(tagRound, number, decimals)
}

func choice(g tag, left, right written) written {
	return written{term: operation(g, left.term, right.term), start: left.start, duration: left.duration || right.duration}
}

// defaulted parses the arguments of if_not_exists or coalesce.
func (p *termParser) defaulted() written {
	isParameter := p.peek() == '?'
	left := p.asField(p.sum())
	if left.tag == tagConstant && !isParameter {
		p.failAt(left.start, `expected a field; write one whose name needs quotes as $value["unit price"]`)
	}
	p.need(",")
	for more := true; more; more = p.symbol(",") {
		right := p.sum()
		p.checkQuotes(right)
		if p.side == leftSide {
			p.refuseQuoted(right)
		}
		switch {
		case left.tag != tagConstant:
			left = choice(tagDefault, left, right)
			p.checked(left.start, left.term)
		case left.literal.isNull():
			left = right
		}
	}
	left.quoted = false
	return left
}

// extreme parses the arguments of min or max. With one argument, they are aggregates.
func (p *termParser) extreme(start int, g tag) written {
	if p.argumentCount() == 1 {
		return written{term: p.aggregate(start, tags[g].name)}
	}
	left := p.candidate()
	p.need(",")
	return choice(g, left, p.candidate())
}

// argumentCount counts the arguments up to the closing parenthesis of the current call.
func (p *termParser) argumentCount() int {
	count, depth := 1, 0
	for _, c := range unquoted(p.text[p.pos:]) {
		switch {
		case c == '(' || c == '[' || c == '{':
			depth++
		case (c == ')' || c == ']' || c == '}') && depth == 0:
			return count
		case c == ')' || c == ']' || c == '}':
			depth--
		case c == ',' && depth == 0:
			count++
		}
	}
	return count
}

// candidate parses one of two arguments of min or max.
func (p *termParser) candidate() written {
	w := p.sum()
	if w.tag == tagConstant && !w.literal.isNull() && !w.literal.kind.ordered() {
		p.failAt(w.start, "%v", NotComparable)
	}
	p.refuseQuoted(w)
	return w
}

// aggregate parses the argument of an aggregate.
func (p *termParser) aggregate(start int, name string) term {
	t := leaf(tagAggregate)
	t.column.Function = AggregateFunction(slices.Index(aggregateNames[1:], name) + 1)
	if !p.aggregates {
		p.failAt(start, "%s is an aggregate, and cannot be used here", name)
	}
	next := *p.parser
	if name == "count" && (next.symbol("*") || next.symbol("1")) && next.peek() == ')' {
		p.pos, t.column.Function = next.pos, CountRecords
		return t
	}
	if next = *p.parser; next.keyword("distinct") && !strings.ContainsRune(").[+-*/", rune(next.peek())) {
		if p.pos, t.column.Function = next.pos, CountDistinct; name != "count" {
			p.failAt(start, "only count takes distinct")
		}
	}
	aliases, argument := p.aliases, termParser{parser: p.parser, depth: p.depth}
	p.aggregates, p.aliases = false, nil
	w := argument.asField(argument.sum())
	p.aggregates, p.aliases = true, aliases
	switch {
	case w.tag == tagConstant && w.literal.kind != kindNumber:
		p.failAt(w.start, `expected a field; write one whose name needs quotes as $value["unit price"]`)
	case w.duration && !w.difference:
		p.failAt(w.start, strayDuration)
	}
	return t.with([]term{w.term})
}
