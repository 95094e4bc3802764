package ael

import (
	"math"
	"math/big"
	"strings"
)

// typeSuffix parses an optional :TYPE.
func (p *parser) typeSuffix() typeSet {
	declared, flags := p.suffixes()
	if len(flags) > 0 {
		failAt(flags[0].span, "expected a type, such as INT, found %v", flags[0])
	}
	return declared
}

// suffixes parses a sequence of :TYPE and :FLAG suffixes. The checker later validates the flags.
func (p *parser) suffixes() (declared typeSet, flags suffixes) {
	const most = 8 // more than any valid combination
	for p.accept(":") {
		switch t := p.token; {
		case typeNames[t.text] != 0 && declared == 0:
			declared = typeNames[t.text]
		case typeNames[t.text] != 0:
			failAt(t.span, "expected only one type, found %v after %v", t, declared)
		case t.kind != nameToken:
			p.expected("a type, such as INT, or a flag")
		case flags.has(t.text) || len(flags) == most:
			failAt(t.span, "duplicate or extra flag :%s", t.text)
		default:
			flags = append(flags, t)
		}
		p.advance()
	}
	return declared, flags
}

// path parses the steps that follow root, and an optional final method call. It returns root itself if there
// are no steps and no call.
func (p *parser) path(root node, from int) node {
	n, below := &path{root: root}, []node{root}
	for n.call == nil && (p.token.is(".") || p.token.is("&[?(")) {
		if p.accept(".") && p.nameBefore("(") {
			n.call = p.call()
			below = append(below, n.call.args...)
			continue
		}
		s := p.step(n.last())
		if len(n.steps) == maxDepth {
			failAt(s.span, "a path may have at most %d steps", maxDepth)
		}
		n.steps, below = append(n.steps, s), append(below, s.filter)
	}
	if n.call == nil && n.steps == nil {
		return root
	}
	return p.finish(n, from, below...)
}

// calls parses a chain of method calls on a receiver.
func (p *parser) calls(receiver node, from int) node {
	for p.accept(".") {
		if !p.nameBefore("(") {
			p.expected("a method (to apply a step to a result, put the call in parentheses)")
		}
		c := p.call()
		receiver = p.finish(&path{root: receiver, call: c}, from, append([]node{receiver}, c.args...)...)
	}
	return receiver
}

func (p *parser) call() *call {
	name := p.advance()
	m := methods[name.text]
	switch instead := formerMethods[name.text]; {
	case instead != "":
		failAt(name.span, "unknown method %s(): expected %s", name.text, instead)
	case m == nil:
		failAt(name.span, "unknown method %s()%s", name.text, suggestion(name.text, methods))
	}
	c := &call{name: name.text, method: m, args: p.arguments(name, m.params, false)}
	c.span = span{name.from, p.end}
	var declared typeSet
	declared, c.flags = p.suffixes()
	if declared != 0 {
		failAt(span{c.to, p.end}, "expected a flag, found a type; a call takes no type")
	}
	return c
}

// step parses one path step. The leading dot has already been consumed. previous is nil for the first step.
func (p *parser) step(previous *step) *step {
	t, s := p.token, new(step)
	switch on := axes[strings.Replace(t.text, "!", "", 1)]; {
	case t.is("&[?(") && p.lexer.text[p.end-1] != '.':
		if previous == nil || previous.selector == children || previous.selector == narrowing {
			failAt(t.span, "expected a step by key, index, rank or value before &[?(...)]")
		}
		p.advance()
		s.selector, s.filter = narrowing, p.filter()
	case p.accept("*"):
		s.selector = children
		if p.accept("[?(") {
			s.filter = p.filter()
		}
	case t.kind == nameToken, t.kind == stringToken, t.kind == integerToken:
		s.selector, s.args = mapKeys.one, []constant{p.word("a key")}
	case on != nil:
		p.bracketed(s, on)
	default:
		p.expected("a step or method (quote a key that is a reserved word)")
	}
	s.span = span{t.from, p.end}
	if s.inverted && !s.multiple {
		failAt(s.span, `expected a range or an enumeration after "!"; an enumeration of one item ends with a comma`)
	}
	p.count(s.span)
	s.declared, s.flags = p.suffixes()
	return s
}

func (p *parser) filter() node {
	condition := p.expression()
	p.expect(")")
	p.expect("]")
	return condition
}

func (p *parser) bracketed(s *step, on *axis) {
	opening, closing := p.advance().text, "]"
	if opening[0] == '{' {
		closing = "}"
	}
	s.inverted = strings.Contains(opening, "!")
	if on.listed != nil {
		p.byValue(s, on, closing)
	} else {
		p.byPosition(s, on)
	}
	p.expect(closing)
}

// selectorValue parses a key or value inside a step.
func (p *parser) selectorValue() constant {
	if p.accept("INF") {
		return infinityConstant
	}
	return p.word("a constant")
}

// byValue parses a step that selects by key or value: a single item, an interval or an enumeration.
func (p *parser) byValue(s *step, on *axis, closing string) {
	if p.accept(":") {
		s.selector, s.args = on.between, []constant{nilConstant, p.selectorValue()}
		return
	}
	s.selector, s.args = on.one, []constant{p.selectorValue()}
	if p.accept(":") {
		s.selector = on.between
		if !p.token.is(closing) {
			s.args = append(s.args, p.selectorValue())
		}
		return
	}
	for p.accept(",") {
		s.selector = on.listed
		if p.token.is(closing) {
			return
		}
		p.count(p.token.span)
		s.args = append(s.args, p.selectorValue())
	}
}

// position parses an optional index or rank.
func (p *parser) position() (n int64, given bool) {
	if p.token.kind != integerToken {
		return 0, false
	}
	return parseInteger(p.advance()), true
}

// byPosition parses a step that selects by index or rank: a single position, a range or a relative range. If
// a range ends before it starts, its count is clamped to 0, because a negative count would select every
// element.
func (p *parser) byPosition(s *step, on *axis) {
	from := p.token.from
	start, hasStart := p.position()
	s.selector, s.args = on.one, []constant{integerConstant(start)}
	if !p.accept(":") {
		if !hasStart {
			p.expected("an integer")
		}
		return
	}
	end, hasEnd := p.position()
	at, count := span{from, p.end}, new(big.Int).Sub(big.NewInt(end), big.NewInt(start))
	s.selector = on.between
	switch {
	case on.relative != nil && p.accept("~"):
		if !hasStart {
			failAt(at, "expected the start of the relative range")
		}
		s.selector, s.args = on.relative, []constant{p.selectorValue(), s.args[0]}
		count.Add(count, big.NewInt(1))
	case !hasStart && !hasEnd:
		p.expected("an integer")
	case hasEnd && (start < 0) != (end < 0):
		failAt(at, "expected a range whose bounds are both negative or both non-negative")
	}
	if hasEnd && !count.IsInt64() {
		failAt(at, "expected a range of at most %d elements", int64(math.MaxInt64))
	}
	if hasEnd {
		s.args = append(s.args, integerConstant(max(0, count.Int64())))
	}
}
