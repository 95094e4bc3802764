package ael

import "slices"

// A checker infers the type of every node in the syntax tree. Each typing rule narrows or unifies type
// variables. At the end, defaults are applied to the types that are still ambiguous. After that, every value
// that the expression reads must have exactly one type.
type checker struct {
	bins      map[string]*binInfo
	variables map[string]*typeVar // variables currently in scope
	body      map[string]*typeVar // types of @ and @key in the current filter or modify() body; nil elsewhere
	defaults  [defaultRanks][]func()
	required  []requirement
}

// binInfo holds the type and order that all references to one bin share.
type binInfo struct {
	typ   *typeVar
	order order
}

// A requirement records a value that must have exactly one type when inference has finished.
type requirement struct {
	at   span
	typ  *typeVar
	what string
}

// Default types are applied in this order.
const (
	likeOtherMentions = iota // the type of other uses of @ or @key in the same body
	likeFirstItem            // the type of the first item in the list after "in"
	byUse                    // HLL for a sketch method, LIST for @.* and clear()
	asString                 // STRING for @ and @key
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

// example returns the name of one type in set, to suggest in an error message.
func example(set typeSet) string {
	if set&intType != 0 {
		return intType.String()
	}
	return typeWords[(set &^ nilType).number()]
}

func (c *checker) require(at span, typ *typeVar, what string) {
	c.required = append(c.required, requirement{at, typ, what})
}

// prefer registers a default type for typ. When inference ends, typ is unified with the preferred type if the
// two are still compatible. Defaults are applied in order of rank.
func (c *checker) prefer(rank int, typ, preferred *typeVar) {
	c.defaults[rank] = append(c.defaults[rank], func() {
		if typ.types()&preferred.types() != 0 {
			typ.unify(span{}, preferred)
		}
	})
}

// expect type-checks n and requires it to have one of the wanted types.
func (c *checker) expect(n node, wanted typeSet) *typeVar {
	typ := c.check(n)
	typ.narrow(n.info().span, wanted)
	return typ
}

// checkBody type-checks the body of a filter or modify(), which is evaluated for each element of a list or
// map.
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

// settle assigns typ to n, after narrowing it to the type that n's suffix declares, if any.
func settle(n node, typ *typeVar) *typeVar {
	info := n.info()
	if info.declared != 0 {
		typ.narrow(info.span, info.declared)
	}
	info.typ = typ
	return typ
}

// bin type-checks a reference to a bin. If isRead is true, the expression reads the bin's value, and type
// inference must therefore determine a single type for the bin.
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

// checkFlags reports a compile error if any of flags is not in allowed.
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
