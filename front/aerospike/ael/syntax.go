package ael

// A node is an expression in the syntax tree.
type node interface{ info() *nodeInfo }

// nodeInfo holds the fields that are common to all nodes.
type nodeInfo struct {
	span
	height   int      // height of the subtree rooted at this node
	declared typeSet  // type given by a :TYPE suffix; 0 if there is none
	typ      *typeVar // set by the checker
}

func (n *nodeInfo) info() *nodeInfo { return n }

// typeOf returns the set of types that n can still have after type checking.
func typeOf(n node) typeSet { return n.info().typ.types() }

// A constant is the value of a literal in the source text.
type constant struct {
	typ      typeSet // 0 for INF and the wildcard
	itemType typeSet // type of the first item of a LIST
	packed   []byte  // MessagePack encoding, as for a list element
	number   int64   // value of an INT, or 0 or 1 for a BOOL
	text     string  // value of a STRING, BLOB or GEO
}

type literal struct {
	nodeInfo
	constant
}

// A regex is a regular expression literal: the right operand of =~, or the pattern argument of regexReplace.
type regex struct {
	nodeInfo
	pattern string
	flags   int64
}

// An operation is a node that applies an operator or function, or reads record metadata.
type operation struct {
	nodeInfo
	name string
	*function
	args []node
}

type bin struct {
	nodeInfo
	name  string
	local bool // marked :LOCAL, so its type is independent of other references to the bin
	flags suffixes
}

// An element is a reference to the current list or map element: @, @key or @index.
type element struct {
	nodeInfo
	name string
}

type variable struct {
	nodeInfo
	name string
}

type let struct {
	nodeInfo
	names  []token
	values []node
	body   node
}

// A when is a conditional expression. results has one entry per condition, followed by the default result.
type when struct {
	nodeInfo
	conditions, results []node
}

// A path applies a sequence of steps to a root value, and then either reads the result or calls a method on
// it. It has at least one step or a call.
type path struct {
	nodeInfo
	root  node
	steps []*step
	call  *call // nil for a plain read

	// The remaining fields are set by the checker.
	selects bool     // the path compiles to a selection instead of a plain list or map operation
	target  *typeVar // type of the method's receiver
	wrapped int      // number of steps that lead to the list, map or string being operated on
}

type step struct {
	span
	*selector
	args     []constant // arguments for the selector's operation
	inverted bool
	filter   node // condition of a * or & step; nil for a plain *
	declared typeSet
	flags    suffixes
}

type call struct {
	span
	name string
	*method
	args  []node // in parameter order; nil for an omitted optional argument
	flags suffixes
}

// suffixes are the :FLAG words after a bin, step or call.
type suffixes []token

func (s suffixes) has(name string) bool {
	for _, flag := range s {
		if flag.text == name {
			return true
		}
	}
	return false
}

// last returns the last step, or nil if there is none.
func (p *path) last() *step {
	if len(p.steps) == 0 {
		return nil
	}
	return p.steps[len(p.steps)-1]
}

// flags returns the suffixes at the end of the path.
func (p *path) flags() suffixes {
	if p.call != nil {
		return p.call.flags
	}
	return p.last().flags
}

// flagsBefore returns the suffixes of the list or map that step i descends into. If i equals the number of
// steps, it returns the suffixes of the last step.
func (p *path) flagsBefore(i int) suffixes {
	if i > 0 {
		return p.steps[i-1].flags
	}
	if root, ok := p.root.(*bin); ok {
		return root.flags
	}
	return nil
}
