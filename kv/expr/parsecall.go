package expr

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// call parses a function and its arguments.
func (p *termParser) call() (w written) {
	start, name := p.pos, p.called()
	isExtreme := name == "least" || name == "greatest"
	name = cmp.Or(sqlNames[name], name)
	p.enterCall()
	t, isSQL := p.sqlCall(start, name)
	switch g := tagNamed(name); {
	case isSQL:
		w.term = t
	case name == "if_not_exists" || name == "coalesce":
		w = p.defaulted()
	case isExtreme || ((name == "min" || name == "max") && p.argumentCount() > 1):
		w = p.extreme(g)
	case slices.Contains(aggregateNames[:], name):
		w.term = p.aggregate(start, name)
	case name == "time":
		w.term = p.time()
	case name == "size":
		w.term = p.apply(start, functionSize, p.asField(p.term()))
	case name == "nocase":
		w.term = p.apply(start, functionNoCase, p.textArgument())
	case g != 0:
		w.term = p.function(g)
	default:
		p.failAt(start, "unknown function; %s", adviceOnFunction(name))
		w.term = leaf(tagNow)
	}
	if p.need(")"); w.isAggregate() {
		w.term = p.filtered(w.term)
	}
	p.checked(start, w.term)
	return w
}

// lastOperands holds the default of the last operand, for the functions that have one.
var lastOperands = map[tag]string{tagRound: "0", tagSubstring: "1e9"}

// function parses the arguments of a function from the table of tags.
func (p *termParser) function(g tag) term {
	var operands []term
	for i, takes := range tags[g].takes {
		if fallback := lastOperands[g]; i == len(tags[g].takes)-1 && fallback != "" && p.peek() == ')' {
			operands = append(operands, jsonTerm([]byte(fallback)))
			break
		}
		if i > 0 {
			p.need(",")
		}
		var w written
		if i > 0 && takes == aText {
			w = p.checkedAs(takes, p.fallback())
		} else {
			w = p.argument(takes)
		}
		if count := w.mapped(sampleNow.at); i > 0 && takes == aNumber && count.tag == tagConstant {
			least := int64(0)
			if g == tagSplitPart || (g == tagSubstring && i == 1) {
				least = 1
			}
			if n, ok := count.literal.wholeNumber(); !ok || (n < least && tags[g].gives == aText) {
				p.failAt(w.start, "expected a whole number; positions start at 1")
			}
		}
		operands = append(operands, w.term)
	}
	return operation(g, operands...)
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
	case "len", "array_length", "cardinality":
		return "size(a) counts elements, members or characters"
	case "time_bucket", "datetime", "timestamp", "strftime", "to_char":
		return `time(a) reads a timestamp, and time(a, "hour") rounds it down`
	case "any":
		return `a[*] = "text" tests each element of an array`
	case "exists", "begins_with", "ends_with", "contains":
		return fmt.Sprintf("%s is a test, and has no value", name)
	}
	names := []string{"coalesce", "extract", "nocase", "size", "time"}
	for _, g := range tags {
		if isName(g.name) {
			names = append(names, g.name)
		}
	}
	slices.Sort(names)
	return "the available functions are " + strings.Join(names, ", ")
}

// argument parses an argument of the given sort.
func (p *termParser) argument(wanted sortOfValue) written {
	if wanted == aText {
		return p.checkedAs(wanted, p.textArgument())
	}
	return p.checkedAs(wanted, p.term())
}

// checkedAs rejects a term that cannot be of the given sort. Unless that is a string, it takes double quotes as a field.
func (p *termParser) checkedAs(wanted sortOfValue, w written) written {
	if wanted != aText && (wanted != aTime || !w.isTime()) {
		w = p.asField(w)
	}
	switch isConstant := w.tag == tagConstant; {
	case wanted == aNumber:
		p.checkNumber(w)
	case wanted == aText && (w.gives() == aNumber || (isConstant && w.literal.kind != kindText)):
		p.failAt(w.start, "expected a string")
	case wanted == aTime && (w.gives() == aNumber || (isConstant && !w.isTime())):
		p.failAt(w.start, expectedTime)
	}
	return w
}

// fallback parses a term in a place where a string is as likely as a field.
func (p *termParser) fallback() written {
	w := p.term()
	p.checkQuotes(w)
	if p.side == leftSide {
		p.refuseQuoted(w)
	}
	w.quoted = false
	return w
}

// textArgument parses an argument for which both a field and a string make sense.
func (p *termParser) textArgument() written {
	w := p.term()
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
	}
	return p.bucketed(source, b)
}

func (p *termParser) bucketed(source written, b *bucket) term {
	if b.unit != noFunction && b.zone.name == "" {
		return p.apply(source.start, b.unit, source)
	}
	t := operation(tagBucket, source.term)
	t.bucket = b
	return t
}

func (p *termParser) unitOrWidth() *bucket {
	start, size := p.pos, termParser{parser: p.parser, side: testSide, seconds: true}
	w := size.factor()
	var seconds value
	if w.tag == tagConstant && !w.months {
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
	width, _ := seconds.wholeNumber()
	if width < 1 || width > maxWidth {
		p.failAt(start, `expected a width from 1s to 366d, such as 15m, or a unit in quotes: "%s"`,
			strings.Join(timeUnits, `", "`))
	}
	return &bucket{width: max(width, 1)}
}

func choice(g tag, left, right written) written {
	return written{term: operation(g, left.term, right.term), start: left.start, duration: left.duration || right.duration}
}

// defaulted parses the arguments of if_not_exists or coalesce.
func (p *termParser) defaulted() written {
	isParameter := p.peek() == '?'
	left := p.asField(p.term())
	if left.tag == tagConstant && !isParameter {
		p.failAt(left.start, `expected a field; write one whose name needs quotes as $value["unit price"]`)
	}
	p.need(",")
	for more := true; more; more = p.symbol(",") {
		switch right := p.fallback(); {
		case left.tag != tagConstant:
			left = choice(tagDefault, left, right)
			p.checked(left.start, left.term)
		case left.literal.isNull():
			left = right
		}
	}
	return left
}

// extreme parses the arguments of min or max, if those are not aggregates.
func (p *termParser) extreme(g tag) written {
	left := p.candidate()
	for p.symbol(",") {
		left = choice(g, left, p.candidate())
		p.checked(left.start, left.term)
	}
	return left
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

// candidate parses an argument of min or max.
func (p *termParser) candidate() written {
	w := p.term()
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
	if next = *p.parser; next.keyword("distinct") && !strings.ContainsRune(").[+*/", rune(next.peek())) {
		if p.pos, t.column.Function = next.pos, CountDistinct; name != "count" {
			p.failAt(start, "only count takes distinct")
		}
	}
	aliases, argument := p.aliases, termParser{parser: p.parser}
	p.aggregates, p.aliases = false, nil
	w := argument.asField(argument.term())
	p.aggregates, p.aliases = true, aliases
	switch {
	case w.tag == tagConstant && w.literal.kind != kindNumber:
		p.failAt(w.start, `expected a field; write one whose name needs quotes as $value["unit price"]`)
	case w.duration && !w.difference:
		p.failAt(w.start, strayDuration)
	}
	return t.with([]term{w.term})
}
