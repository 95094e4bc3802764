package expr

import (
	"slices"
	"strconv"
	"strings"
)

// This file parses the spellings that SQL has for terms of the language.

// sqlNames maps other names of functions to their own.
var sqlNames = map[string]string{
	"length": "size", "char_length": "size", "substr": "substring", "ceiling": "ceil", "ifnull": "coalesce",
	"least": "min", "greatest": "max",
}

// sqlCall parses the arguments of a function that stands for another term. ok is false for any other name.
func (p *termParser) sqlCall(start int, name string) (t term, ok bool) {
	switch {
	case name == "cast":
		w := p.term()
		p.needKeyword("as")
		return p.cast(w), true
	case name == "date_trunc":
		b := p.unitOrWidth()
		p.need(",")
		return p.bucketed(p.argument(aTime), b), true
	case name == "extract":
		part := p.name()
		p.needKeyword("from")
		return p.part(start, part, p.term()), true
	case name == "date_part":
		part := p.name()
		p.need(",")
		return p.part(start, part, p.term()), true
	case slices.Contains(timeParts, name):
		return p.part(start, name, p.term()), true
	case name == "nullif":
		w := p.asField(p.term())
		p.need(",")
		return conditional(p.against(opEqual, w), nullTerm(), w.term), true
	case name == "concat": // unlike ||, it skips a missing operand
		empty := constantTerm(result{value: textOf(nil)})
		for more := true; more; more = p.symbol(",") {
			part := p.fallback().term
			if part.tag != tagConstant {
				part = operation(tagDefault, part, empty)
			}
			if t.tag == 0 {
				t = empty
			}
			t = p.checked(start, operation(tagConcat, t, part))
		}
		return t, true
	}
	return t, false
}

// part returns a part of a time, such as its year, or the seconds of a time or of a difference of times.
func (p *termParser) part(start int, name string, w written) term {
	if name = strings.ToLower(name); name == "epoch" {
		if w = p.asDifference(w); w.difference {
			return w.term
		}
		return operation(tagToUnix, p.checkedAs(aTime, w).term)
	}
	if !slices.Contains(timeParts, name) {
		p.failAt(start, "expected one of the parts epoch, %s", strings.Join(timeParts, ", "))
	}
	return operation(tagPart, p.checkedAs(aTime, w).term, constantTerm(result{value: textOf([]byte(name))}))
}

// asDifference takes the subtraction of a field as that of a time, in a place that needs a duration.
func (p *termParser) asDifference(w written) written {
	if len(w.operands) != 2 || w.difference {
		return w
	}
	subtrahend := &w.operands[1]
	if w.tag == tagLater && subtrahend.tag == tagSubtract && subtrahend.operands[0].isZero() {
		subtrahend = &subtrahend.operands[1]
	} else if w.tag != tagSubtract {
		return w
	}
	if subtrahend.gives() != anyValue || w.operands[0].gives() == aNumber {
		return w
	}
	return p.difference(w.start, w.operands[0], *subtrahend)
}

func (t *term) isZero() bool {
	return t.tag == tagConstant && t.literal.kind == kindNumber && t.literal.sign == 0
}

// difference returns the seconds from one time to another.
func (p *termParser) difference(start int, to, from term) written {
	t := operation(tagSubtract, operation(tagToUnix, p.asTime(start, to)), operation(tagToUnix, p.asTime(start, from)))
	return written{term: p.checked(start, t), start: start, difference: true}
}

// ofDays implements + and - for a date, beside which SQL counts days. ok is false if neither operand is written as a date.
func (p *termParser) ofDays(g tag, left, right written) (t term, ok bool) {
	day := jsonTerm(strconv.AppendInt(nil, secondsPerDay, 10))
	switch isDate := func(w written) bool { return w.tag == tagDate || w.date }; {
	case !g.sums() || right.duration || (!isDate(left) && !isDate(right)):
		return t, false
	case isDate(left) && (g == tagAdd || right.gives() == aNumber):
		p.checkNumber(right)
		seconds := operation(tagMultiply, right.term, day)
		if g == tagSubtract {
			seconds = seconds.negated()
		}
		return operation(tagDate, operation(tagLater, p.asTime(left.start, left.term), seconds)), true
	case g == tagAdd || (left.isTime() && !isDate(left)) || (right.isTime() && !isDate(right)):
		return t, false
	}
	return operation(tagDivide, p.difference(left.start, left.term, right.term).term, day), true
}

// cast parses the name of a type, and converts w to it.
func (p *termParser) cast(w written) term {
	start, name := p.pos, strings.ToLower(p.word())
	p.advance(len(name))
	switch name {
	case "date":
		return operation(tagDate, p.checkedAs(aTime, w).term)
	case "timestamp", "timestamptz":
		return p.apply(w.start, functionTime, p.checkedAs(aTime, w))
	case "text", "varchar":
		return operation(tagConcat, p.asField(w).term, constantTerm(result{value: textOf(nil)}))
	}
	number := operation(tagToNumber, p.asField(w).term)
	switch name {
	case "int", "integer", "bigint":
		return operation(tagRound, number, jsonTerm([]byte("0")))
	case "decimal", "numeric", "float", "real", "double":
		p.keyword("precision")
		if p.symbol("(") { // the number of digits, and of decimals
			p.constant()
			p.need(",")
			number = operation(tagRound, number, p.argument(aNumber).term)
			p.need(")")
		}
	default:
		p.failAt(start, "expected date, timestamp, text, integer or decimal")
	}
	return number
}

// sqlTime parses a time that SQL writes with a keyword. ok is false if there is none.
func (p *termParser) sqlTime() (w written, ok bool) {
	next, start := *p.parser, p.pos
	isDate := next.keyword("date")
	switch {
	case (isDate || next.keyword("timestamp") || next.keyword("timestamptz")) && next.peek() == '\'':
		p.pos = next.pos
		if w = p.literal(false); !w.isTime() {
			p.failAt(start, expectedTime)
		}
		w.date = isDate
	case !p.quotedNames: // elsewhere, the following words are fields
		return w, false
	case p.keyword("current_date"):
		w.term = operation(tagDate, leaf(tagNow))
	case p.keyword("current_timestamp"):
		w.term = leaf(tagNow)
	default:
		return w, false
	}
	return w, true
}

// filtered parses the clause "filter (where ...)" after an aggregate, if there is one.
func (p *termParser) filtered(t term) term {
	if p.called() != "filter" {
		return t
	}
	start, aliases := p.pos, p.aliases
	p.enterCall()
	p.needKeyword("where")
	p.aggregates, p.aliases = false, nil
	condition := p.joined(opOr, 0)
	p.aggregates, p.aliases = true, aliases
	p.need(")")
	argument := jsonTerm([]byte("1"))
	if t.column.Function == CountRecords {
		t.column.Function = CountValues
	} else {
		argument = t.operands[0]
	}
	return t.with([]term{p.checked(start, conditional(condition, argument, nullTerm()))})
}
