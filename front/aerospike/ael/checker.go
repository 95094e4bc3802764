package ael

import "slices"

// A checker infers the type of every node. Each rule narrows or unifies type variables. Types that
// are still open at the end take their defaults, and after that no value that is read may be open.
type checker struct {
	bins      map[string]*binInfo
	variables map[string]*typeVar // those in scope
	body      map[string]*typeVar // the types of @ and @key in the current body; nil outside bodies
	defaults  [defaultRanks][]func()
	required  []requirement
}

// binInfo is what the mentions of a bin share.
type binInfo struct {
	typ   *typeVar
	order order
}

// A requirement is a value that must end up with exactly one type.
type requirement struct {
	at   span
	typ  *typeVar
	what string
}

// Defaults apply in this order.
const (
	likeOtherMentions = iota // of @ or @key in the same body
	likeFirstItem            // of the list after "in"
	byUse                    // a sketch for a sketch method, a list for @.* and clear()
	asString                 // @ and @key
	defaultRanks
)

func check(tree node, use Use) {
	c := checker{bins: map[string]*binInfo{}, variables: map[string]*typeVar{}}
	wanted := boolType
	if use == Value || use == ElementValue {
		wanted = anyType
	}
	if use == ElementValue || use == ElementFilter {
		c.checkBody(tree, wanted)
	} else {
		c.expect(tree, wanted)
	}
	for _, apply := range slices.Concat(c.defaults[:]...) {
		apply()
	}
	for _, r := range c.required {
		if !r.typ.types().single() {
			failAt(r.at, "cannot infer the type of %s: expected a suffix such as :%s", r.what, example(r.typ.types()))
		}
	}
}

// example returns the name of a type in the set, for advice.
func example(set typeSet) string {
	if set&intType != 0 {
		return intType.String()
	}
	return typeWords[(set &^ nilType).number()]
}

func (c *checker) require(at span, typ *typeVar, what string) {
	c.required = append(c.required, requirement{at, typ, what})
}

// prefer makes typ equal to preferred at the end, if that is still possible then.
func (c *checker) prefer(rank int, typ, preferred *typeVar) {
	c.defaults[rank] = append(c.defaults[rank], func() {
		if typ.types()&preferred.types() != 0 {
			typ.unify(span{}, preferred)
		}
	})
}

// expect checks n, which must have one of the wanted types.
func (c *checker) expect(n node, wanted typeSet) *typeVar {
	typ := c.check(n)
	typ.narrow(n.info().span, wanted)
	return typ
}

// checkBody checks an expression that is evaluated for each element of a list or map.
func (c *checker) checkBody(n node, wanted typeSet) {
	if c.body != nil {
		failAt(n.info().span, "a filter or modify() cannot contain another filter or modify()")
	}
	c.body = map[string]*typeVar{"@": newType(anyType), "@key": newType(keyTypes)}
	c.expect(n, wanted)
	c.body = nil
}

func (c *checker) outsideBody(n node, what string) {
	if c.body != nil {
		failAt(n.info().span, "expected @, @key, @index or a literal; a filter or modify() cannot use %s", what)
	}
}

func (c *checker) check(n node) *typeVar {
	var typ *typeVar
	switch n := n.(type) {
	case *literal:
		typ = newType(n.constant.typ)
	case *regex:
		typ = newType(stringType)
	case *bin:
		checkFlags(n.flags, nil)
		return c.bin(n, true)
	case *element:
		typ = c.element(n)
	case *variable:
		c.outsideBody(n, "variables")
		typ = c.variables[n.name]
		if typ == nil {
			failAt(n.span, "undefined variable ${%s}: expected a name that an enclosing let defines", n.name)
		}
	case *let:
		typ = c.let(n)
	case *when:
		typ = newType(anyType)
		for i, result := range n.results {
			if i < len(n.conditions) {
				c.expect(n.conditions[i], boolType)
			}
			c.check(result).unify(result.info().span, typ)
		}
	case *operation:
		typ = c.operation(n)
	case *path:
		typ = c.path(n)
	}
	return settle(n, typ)
}

// settle gives n its type, narrowed by its suffix.
func settle(n node, typ *typeVar) *typeVar {
	info := n.info()
	if info.declared != 0 {
		typ.narrow(info.span, info.declared)
	}
	info.typ = typ
	return typ
}

// bin checks the mention of a bin. Unless its value is read, its type may stay open.
func (c *checker) bin(n *bin, isRead bool) *typeVar {
	c.outsideBody(n, "bins")
	shared := c.bins[n.name]
	if shared == nil {
		shared = &binInfo{typ: newType(anyType &^ nilType)}
		c.bins[n.name] = shared
	}
	if o := n.flags.order(); o.of != 0 {
		if shared.order.of != 0 && shared.order != o {
			failAt(n.span, "expected the same order as in the earlier reference to this bin")
		}
		shared.order = o
	}
	typ := shared.typ
	if n.local {
		typ = newType(anyType)
	}
	if isRead {
		c.require(n.span, typ, "bin "+n.name)
	}
	return settle(n, typ)
}

func (c *checker) element(n *element) *typeVar {
	if c.body == nil {
		failAt(n.span, "%s is only allowed in a filter, such as *[?(@ > 1)], or in modify()", n.name)
	}
	if n.name == "@index" {
		return newType(intType)
	}
	typ := newType(c.body[n.name].types())
	c.prefer(likeOtherMentions, typ, c.body[n.name])
	c.prefer(asString, typ, newType(stringType))
	c.require(n.span, typ, n.name)
	return typ
}

func (c *checker) let(n *let) *typeVar {
	c.outsideBody(n, "let")
	for i, name := range n.names {
		if c.variables[name.text] != nil {
			failAt(name.span, "variable %s is already defined: expected another name", name.text)
		}
		typ := c.check(n.values[i])
		c.variables[name.text] = typ
	}
	typ := c.check(n.body)
	for _, name := range n.names {
		delete(c.variables, name.text)
	}
	return typ
}

func (c *checker) operation(n *operation) *typeVar {
	shared := newType(n.shared)
	for i, arg := range n.args {
		if own := n.params[min(i, len(n.params)-1)].types; own != 0 {
			c.expect(arg, own)
		} else {
			c.check(arg).unify(arg.info().span, shared)
		}
	}
	if n.name == "in" {
		if list, ok := n.args[1].(*literal); ok {
			c.prefer(likeFirstItem, n.args[0].info().typ, newType(list.itemType))
		}
	}
	if n.result != 0 {
		return newType(n.result)
	}
	c.require(n.span, shared, "this expression")
	return shared
}

// checkFlags refuses any flag that is not allowed.
func checkFlags(flags suffixes, allowed []string) {
	for _, flag := range flags {
		switch {
		case slices.Contains(allowed, flag.text):
		case len(allowed) == 0:
			failAt(flag.span, "unknown type or misplaced flag :%s: expected no flag here", flag.text)
		default:
			failAt(flag.span, "unknown or misplaced flag :%s: expected %s", flag.text, alternatives(allowed))
		}
	}
}
