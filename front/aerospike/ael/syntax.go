package ael

// A node is an expression in the syntax tree.
type node interface{ info() *nodeInfo }

// nodeInfo is what all nodes have.
type nodeInfo struct {
	span
	height   int      // of the tree below the node
	declared typeSet  // by a :TYPE suffix; 0 if there is none
	typ      *typeVar // set by the checker
}

func (n *nodeInfo) info() *nodeInfo { return n }

// typeOf returns the types that the checker has left possible for n.
func typeOf(n node) typeSet { return n.info().typ.types() }

// A constant is a value that is written out in the text.
type constant struct {
	typ      typeSet // 0 for INF and the wildcard
	itemType typeSet // of the first item of a LIST
	packed   []byte  // as an element of a list
	number   int64   // of an INT, or of a BOOL as 0 or 1
	text     string  // of a STRING, BLOB or GEO
}

type literal struct {
	nodeInfo
	constant
}

// A regex is the right side of =~, or the pattern of regexReplace.
type regex struct {
	nodeInfo
	pattern string
	flags   int64
}

// An operation applies an operator or function, or reads a fact about the record.
type operation struct {
	nodeInfo
	name string
	*function
	args []node
}

type bin struct {
	nodeInfo
	name  string
	local bool // its type is independent of other mentions
	flags suffixes
}

// An element is @, @key or @index.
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

// A when has one result more than conditions: the default.
type when struct {
	nodeInfo
	conditions, results []node
}

// A path follows steps from a root, and then reads a value or calls a method. It has at least one
// step or a call.
type path struct {
	nodeInfo
	root  node
	steps []*step
	call  *call // nil for a plain read

	// The checker sets the following.
	selects bool     // the path compiles to a selection, not to the direct form
	target  *typeVar // the type of the value that the method acts on
	wrapped int      // the number of steps that lead to the operation's list, map or string
}

type step struct {
	span
	*selector
	args     []constant // as the selector's operation takes them
	inverted bool
	filter   node // of * and &; nil for a plain *
	declared typeSet
	flags    suffixes
}

type call struct {
	span
	name string
	*method
	args  []node // in the order of the parameters; nil where an optional one is absent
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

// flagsBefore returns the suffixes of the list or map that step i looks into. With i equal to the
// number of steps, they are the suffixes of the last step.
func (p *path) flagsBefore(i int) suffixes {
	if i > 0 {
		return p.steps[i-1].flags
	}
	if root, ok := p.root.(*bin); ok {
		return root.flags
	}
	return nil
}
