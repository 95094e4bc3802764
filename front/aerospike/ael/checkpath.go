package ael

import (
	"maps"
	"slices"
)

// name returns the name of the path's method, or "" for a plain read.
func (p *path) name() string {
	if p.call == nil {
		return ""
	}
	return p.call.name
}

// fansOut reports whether the path step can produce a number of elements other than one. This is true of a step
// that selects multiple elements, and of a filter step, which may discard its input.
func (s *step) fansOut() bool { return s.multiple || s.selector == narrowing }

func (c *checker) path(p *path) *typeVar {
	if p.call != nil {
		checkFlags(p.call.flags, p.call.method.flags)
		if p.call.takesValue() && len(p.steps) > 0 {
			detachSteps(p)
		}
	}
	checkOrders(p)
	root, isBin := p.root.(*bin)
	switch name := p.name(); {
	case isBin && len(p.steps) == 0 && (name == "exists" || name == "type"):
		checkFlags(p.call.flags, nil)
		c.bin(root, false)
		return newType(p.call.result)
	case name == "type":
		failAt(p.call.span, "expected a bin before type()")
	case isBin:
		c.bin(root, true)
	default:
		c.check(p.root)
	}
	c.steps(p)
	if p.call == nil || p.call.family == readFamily {
		return c.read(p)
	}
	return c.method(p)
}

// takesValue reports whether the method needs its receiver as a value, because its compiled operation does
// not accept a path into a list or map.
func (m *method) takesValue() bool {
	return m.family == conversionFamily || m.family == bitsFamily || m.family == sketchFamily
}

// detachSteps rewrites p so that its steps form a separate path, whose value becomes the receiver of the
// method call.
func detachSteps(p *path) {
	if p.call.changes {
		failAt(p.call.span, "%s() cannot change a value inside a list or map: expected a bin or parentheses", p.name())
	}
	value := &path{root: p.root, steps: p.steps}
	value.span = span{p.from, p.last().to}
	p.root, p.steps = value, nil
}

var orderNames = slices.Sorted(maps.Keys(orders))

// checkOrders validates the order flags on the root and on each step of p.
func checkOrders(p *path) {
	for i := range len(p.steps) + 1 {
		var allowed []string
		switch creates := p.call != nil && p.call.creates; {
		case creates && i == 0:
			allowed = append(slices.Clip(orderNames), persistIndex)
		case creates:
			allowed = orderNames
		case p.call == nil && i == len(p.steps):
			allowed = []string{noFail}
		}
		flags := p.flagsBefore(i)
		checkFlags(flags, allowed)
		if len(flags) > 2 || (len(flags) == 2 && !flags.has(persistIndex)) {
			failAt(flags[len(flags)-1].span, "expected only one order")
		}
	}
}

// steps checks that each step of p can be applied to the value that precedes it. It sets p.target to the type
// of the elements that the last step selects.
func (c *checker) steps(p *path) {
	p.target = p.root.info().typ
	if _, ok := p.root.(*element); ok && len(p.steps) > 0 {
		c.prefer(byUse, p.target, newType(listType))
	}
	for i, s := range p.steps {
		if s.selector != narrowing {
			narrowByOrder(p, i)
			p.target.narrow(s.span, s.in)
			p.target = newType(anyType)
		}
		if s.filter != nil {
			c.checkBody(s.filter, boolType)
		}
		p.selects = p.selects || s.get == 0 || (s.multiple && s != p.last())
		switch {
		case s.declared == 0:
		case s == p.last() && (p.selects || s.multiple):
			newType(listType).narrow(s.span, s.declared)
		default:
			p.target.narrow(s.span, s.declared)
		}
	}
	narrowByOrder(p, len(p.steps))
}

func narrowByOrder(p *path, i int) {
	if flags := p.flagsBefore(i); flags.order().of != 0 {
		p.target.narrow(flags[0].span, flags.order().of)
	}
}

// read type-checks a path that has no method call, or that ends in a method of readFamily.
func (c *checker) read(p *path) *typeVar {
	name, last := p.name(), p.last()
	at := p.span
	if p.call != nil {
		at = p.call.span
	}
	if last == nil && name != "count" {
		failAt(at, "expected a step before %s()", name)
	}
	p.selects = p.selects || name == "getTree" || name == "getKeyValues" || name == "modify"
	p.wrapped = len(p.steps) - 1
	switch multiple := last != nil && last.multiple; {
	case name == "modify":
		c.checkBody(p.call.args[0], anyType)
	case p.selects && !slices.ContainsFunc(p.steps, func(s *step) bool { return s.multiple }):
		failAt(at, "expected *, a range or an enumeration among the steps")
	case p.selects && (name == "getMaps" || name == "getIndexes" || name == "getRanks"):
		failAt(at, "%s() cannot follow a selection: expected single steps before the last, and no * or filter", name)
	case p.selects:
	case (name == "getKeys" || name == "getMaps") && (!multiple || last.in != mapType):
		failAt(at, "expected a range or an enumeration in a map before %s()", name)
	case name == "count" && !multiple:
		p.wrapped = len(p.steps)
		p.target.narrow(at, containerTypes)
	}
	if p.flags().has(noFail) && !p.selects && (name != "remove" || p.wrapped == 0) {
		failAt(at, "misplaced flag :%s: expected a selection, or a change inside a nested list or map", noFail)
	}
	switch {
	case p.call != nil && p.call.result != 0:
		return newType(p.call.result)
	case name == "getTree" || name == "remove" || name == "modify":
		return p.root.info().typ
	case p.selects || last.multiple:
		return newType(listType)
	case p.call != nil: // an index or a rank
		return newType(intType)
	}
	c.require(p.span, p.target, "the value that this path reads")
	return p.target
}

// method type-checks a path that ends in a method call on a single value. Every step must select exactly one
// element.
func (c *checker) method(p *path) *typeVar {
	m := p.call
	if i := slices.IndexFunc(p.steps, (*step).fansOut); i >= 0 {
		failAt(p.steps[i].span, "expected a step that selects one element before %s()", m.name)
	}
	for i, arg := range m.args {
		if arg == nil {
			continue
		}
		typ := c.expect(arg, m.params[i].types)
		if m.params[i] == sketchesArg {
			c.prefer(byUse, typ, newType(hllType))
		}
	}
	p.wrapped = len(p.steps)
	hasWriteFlags := m.family != stringFamily
	switch m.family {
	case entryFamily, containerFamily:
		hasWriteFlags = c.containerMethod(p)
	case conversionFamily:
		c.require(p.root.info().span, p.target, "the value to convert")
	}
	p.target.narrow(m.span, m.on)
	switch {
	case m.flags.has(noFail) && !hasWriteFlags && p.wrapped == 0:
		failAt(m.span, "misplaced flag :%s: on %s() it needs a path into a nested value", noFail, m.name)
	case m.flags.has(createOnly) && m.flags.has(updateOnly):
		failAt(m.span, "expected either :%s or :%s", createOnly, updateOnly)
	case m.name == "hllAdd" && m.args[1] == nil && m.args[2] != nil:
		failAt(m.span, "expected indexBits together with minHashBits")
	case m.changes:
		return p.root.info().typ
	}
	return newType(m.result)
}

// containerMethod determines which list or map a method operates on, and reports whether the compiled
// operation accepts write flags.
func (c *checker) containerMethod(p *path) (hasWriteFlags bool) {
	m, last := p.call, p.last()
	_, onBin := p.root.(*bin)
	if last == nil && !onBin && !slices.Contains([]string{"append", "sort", "join", "clear"}, m.name) {
		failAt(m.span, "expected a bin or a step before %s()", m.name)
	}
	atIndex := last != nil && last.selector == listIndexes.one
	switch {
	case m.family == entryFamily, m.name == "insertItems" && atIndex && typeOf(m.args[0]) != mapType:
		if !atIndex && (last == nil || last.selector != mapKeys.one) {
			failAt(m.span, "expected a map key or a list index before %s()", m.name)
		}
		checkFlags(last.flags, nil)
		p.target, p.wrapped = newType(last.in), len(p.steps)-1
	case m.name == "insertItems" && typeOf(m.args[0]) == listType:
		failAt(m.span, "expected a list index before insertItems() with a list")
	case m.name == "insertItems":
		p.target.narrow(m.span, mapType)
	case m.name == "clear" && last == nil:
		c.prefer(byUse, p.target, newType(listType))
	}
	if m.name == "insertItems" {
		m.args[0].info().typ.narrow(m.args[0].info().span, p.target.types())
	}
	inMap := p.target.types() == mapType
	if inMap && m.flags.has(addUnique) {
		failAt(m.span, "misplaced flag :%s: expected a list", addUnique)
	}
	container := p.flagsBefore(p.wrapped)
	hasOrder := inMap || p.wrapped == len(p.steps) || m.name == "add"
	if !hasOrder && container.order().of != 0 && !container.has(unsortedPad) {
		failAt(container[0].span, "%s() cannot create a list: expected no order, or :%s", m.name, unsortedPad)
	}
	return m.creates && (!inMap || m.name != "add")
}
