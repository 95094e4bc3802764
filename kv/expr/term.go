package expr

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"slices"
	"unicode/utf8"
)

// A term stands for a value. Filters compare terms, updates store them, and queries return, group and sort them. Terms
// are immutable, and are built only by the constructors below.
type term struct {
	tag      tag
	function function // of tagApply
	// depth is the number of [*] in array, and size is the number of nodes in the term.
	depth, size int32
	// array leads through the innermost array whose elements the term reads. The term has one value for each element.
	array []step

	path      path // has the root noRoot unless the term reads a path
	literal   *result
	bucket    *bucket
	condition *node
	column    column
	operands  []term
}

// tag is the type of a term. The values before tagAggregate are stored on disk and must not change.
type tag uint8

const (
	tagConstant tag = iota + 1
	tagPath
	tagAdd
	tagSubtract
	tagMultiply
	tagDivide
	tagMin
	tagMax
	tagDefault
	tagNow
	tagLater // a time plus seconds

	// tagRequired is a path that was written as a bare word on the right of "=". Unlike a copy from a tagPath, it fails
	// if the field is missing, because the word may be a string whose quotes were forgotten.
	tagRequired
	tagApply // a function of a term that is not a plain path
	tagBucket
	tagRound
	tagAbs
	tagLower
	tagFromUnix
	tagToUnix
	tagIf // see conditional.go
	tagFloor
	tagCeil
	tagRemainder
	tagToNumber
	tagUpper
	tagTrim
	tagConcat
	tagReplace
	tagSubstring
	tagSplitPart
	tagDate
	tagPart // of a time, such as its year
	tagMonthsLater

	// A Report replaces its aggregates and grouping terms with columns. Neither is ever encoded.
	tagAggregate
	tagColumn
	endOfTags
)

// A sortOfValue is what the text of a term shows about its values.
type sortOfValue uint8

const (
	anyValue sortOfValue = iota
	aNumber
	aText
	aTime
)

// tags describes the operators and functions: their names, what each operand must be, and what their result is.
var tags = [endOfTags]struct {
	name  string
	takes []sortOfValue
	gives sortOfValue
}{
	tagAdd:       {"+", twoNumbers, aNumber},
	tagSubtract:  {"-", twoNumbers, aNumber},
	tagMultiply:  {"*", twoNumbers, aNumber},
	tagDivide:    {"/", twoNumbers, aNumber},
	tagRemainder: {"%", twoNumbers, aNumber},
	tagRound:     {"round", twoNumbers, aNumber},
	tagAbs:       {"abs", twoNumbers[:1], aNumber},
	tagFloor:     {"floor", twoNumbers[:1], aNumber},
	tagCeil:      {"ceil", twoNumbers[:1], aNumber},
	tagToNumber:  {"to_number", twoValues[:1], aNumber},

	tagMin:     {"min", twoValues, anyValue},
	tagMax:     {"max", twoValues, anyValue},
	tagDefault: {"if_not_exists", twoValues, anyValue},
	tagApply:   {"", twoValues[:1], anyValue},

	tagLower:     {"lower", []sortOfValue{aText}, aText},
	tagUpper:     {"upper", []sortOfValue{aText}, aText},
	tagTrim:      {"trim", []sortOfValue{aText}, aText},
	tagConcat:    {"||", twoValues, aText},
	tagReplace:   {"replace", []sortOfValue{aText, aText, aText}, aText},
	tagSubstring: {"substring", []sortOfValue{aText, aNumber, aNumber}, aText},
	tagSplitPart: {"split_part", []sortOfValue{aText, aText, aNumber}, aText},

	tagNow:         {"now", nil, aTime},
	tagLater:       {"+", []sortOfValue{aTime, aNumber}, aTime},
	tagMonthsLater: {"add_months", []sortOfValue{aTime, aNumber}, aTime},
	tagBucket:      {"", []sortOfValue{aTime}, aTime},
	tagDate:        {"date", []sortOfValue{aTime}, aTime},
	tagFromUnix:    {"to_timestamp", twoNumbers[:1], aTime},
	tagToUnix:      {"epoch", []sortOfValue{aTime}, aNumber},
	tagPart:        {"", []sortOfValue{aTime, aText}, aNumber},
}

var twoNumbers, twoValues = []sortOfValue{aNumber, aNumber}, []sortOfValue{anyValue, anyValue}

var errTooManyNodes = fmt.Errorf("an expression can compute with at most %d operands and operators", MaxNodes)

// chooses reports whether the result of a term is one of its operands.
func (g tag) chooses() bool { return g == tagMin || g == tagMax || g == tagDefault }

func (g tag) sums() bool { return g == tagAdd || g == tagSubtract }

func leaf(g tag) term { return term{tag: g, size: 1, path: path{root: noRoot}} }

func constantTerm(r result) term {
	t := leaf(tagConstant)
	t.literal = &r
	return t
}

// jsonTerm takes valid JSON without surrounding whitespace.
func jsonTerm(json []byte) term {
	return constantTerm(result{value: valueAt(json, 0, nil), json: json})
}

func pathTerm(p path) term {
	return term{tag: tagPath, size: 1, depth: int32(p.wildcards()), array: p.array(), path: p}
}

func operation(g tag, operands ...term) term {
	if g == tagDate || g == tagPart {
		operands[0] = operands[0].onLocalClock()
	}
	t := leaf(g)
	return t.with(operands)
}

// with returns t with other operands.
func (t *term) with(operands []term) term {
	if t.tag == tagIf {
		return t.withCondition(operands)
	}
	return t.withOperands(operands)
}

func (t *term) withOperands(operands []term) term {
	out := *t
	out.operands, out.size = operands, 1
	out.depth, out.array = 0, nil
	for i := range operands {
		o := &operands[i]
		out.size += o.size
		if o.depth > out.depth && t.tag != tagAggregate {
			out.depth, out.array = o.depth, o.array
		}
	}
	return out
}

// applied returns the function f of t. The function of a plain path becomes part of the path, as in an index.
func applied(f function, t term) term {
	if t.tag == tagPath && t.path.function == noFunction {
		t.path.function = f
		return t
	}
	out := operation(tagApply, t)
	out.function = f
	return out
}

func (t *term) readsPath() bool { return t.path.root != noRoot }

func (t *term) isPath(p *path) bool { return t.readsPath() && t.path.equal(p) }

// outermost returns the function that is applied last, whether it is part of a path or not.
func (t *term) outermost() function { return max(t.function, t.path.function) }

// gives returns what the text of t shows about its values.
func (t *term) gives() sortOfValue {
	switch {
	case t.tag == tagConstant && t.literal.kind == kindNumber, t.outermost() == functionSize:
		return aNumber
	case t.tag == tagConstant && t.literal.isTime(), t.outermost().isTime(), t.path.isExpiry():
		return aTime
	case t.branches() != nil:
		a, b := t.branches()[0].gives(), t.branches()[1].gives()
		if a == b || a == aTime || b == aTime {
			return max(a, b)
		}
	case t.tag == tagAggregate:
		return t.column.gives(t.operands)
	}
	return tags[t.tag].gives
}

func (t *term) isTime() bool { return t.gives() == aTime }

// nodes yields t and all terms inside it, in prefix order. A nil term has none.
func (t *term) nodes() iter.Seq[*term] {
	return func(yield func(*term) bool) { t.walk(yield) }
}

func (t *term) walk(yield func(*term) bool) bool {
	if t == nil {
		return true
	}
	if !yield(t) {
		return false
	}
	for i := range t.operands {
		if !t.operands[i].walk(yield) {
			return false
		}
	}
	return true
}

// has reports whether t or a term inside it satisfies the predicate.
func (t *term) has(satisfies func(*term) bool) bool {
	return !t.walk(func(n *term) bool { return !satisfies(n) })
}

func (t *term) isNow() bool { return t.tag == tagNow }

// readsRecord takes a single node.
func (t *term) readsRecord() bool { return t.readsPath() || t.tag >= tagAggregate }

// mapped returns a copy of t in which change has replaced every node, starting with the leaves.
func (t *term) mapped(change func(term) term) term {
	if t.operands == nil {
		return change(*t)
	}
	return change(t.with(mappedTerms(t.operands, change)))
}

func mappedTerms(list []term, change func(term) term) (out []term) {
	for i := range list {
		out = append(out, list[i].mapped(change))
	}
	return out
}

// folded returns the constant that t computes if all its operands are constants, and otherwise t itself.
func (t *term) folded() (term, Fault) {
	isVariable := func(o term) bool { return o.tag != tagConstant }
	if t.tag == tagDefault && !isVariable(t.operands[0]) {
		if t.operands[0].literal.isNull() {
			return t.operands[1], NoFault
		}
		return t.operands[0], NoFault
	}
	if t.operands == nil || t.tag == tagAggregate || slices.ContainsFunc(t.operands, isVariable) {
		return *t, NoFault
	}
	var e evaluator
	e.reset(Row{}, nil)
	e.reserve(t.size)
	r := *e.value(t, 0)
	if e.fault != NoFault {
		return *t, e.fault
	}
	r.kind = max(r.kind, kindNull)
	return constantTerm(r), NoFault
}

// at returns a function for mapped that replaces now() with the given time, and folds the constants.
func (now instant) at(t term) term {
	if t.isNow() {
		return constantTerm(result{value: textOf(now.appendText(nil))})
	}
	t, _ = t.folded() // after a fault, the term stays, and is missing for every record
	return t
}

func (t *term) equal(u *term) bool {
	return bytes.Equal(t.appendText(nil, false), u.appendText(nil, false))
}

var errArrays = errors.New("paths with [*] can only be combined if they lead through the same arrays")

// isOuter reports whether one array is the other, or contains it.
func isOuter(outer, inner []step) bool {
	return len(outer) <= len(inner) && slices.Equal(outer, inner[:len(outer)])
}

// check validates a single node.
func (t *term) check() error {
	for i := range t.operands {
		o := &t.operands[i]
		switch {
		case t.tag != tagAggregate && !isOuter(o.array, t.array):
			return errArrays
		case o.tag == tagConstant && !o.literal.isJSON():
			return errNotUTF8
		case t.tag == tagPart && i == 1 && (o.tag != tagConstant || !slices.Contains(timeParts, string(o.literal.data))):
			return errMalformed
		case t.tag == tagMonthsLater && o.isZoned():
			return errMonthsInZone
		}
	}
	return t.path.check()
}

var errNotUTF8 = errors.New("a JSON string must be valid UTF-8")

func (r *result) isJSON() bool { return utf8.Valid(r.json) && (r.json != nil || utf8.Valid(r.data)) }

// checkLinear rejects a term for a read that could repeat a long string for each element of an array. An update needs
// no such rule, because it is charged for the work that it does.
func (t *term) checkLinear() error {
	isLong := func(n *term, o term) bool {
		isShort := o.gives() == aNumber || o.isTime() || (o.tag == tagConstant && len(o.literal.data) <= KeyCut)
		return o.depth < n.depth && !isShort
	}
	repeats := t.has(func(n *term) bool {
		strings := n.branches()
		if tags[n.tag].gives == aText {
			strings = n.operands
		}
		return (n.tag == tagReplace && n.depth > 0) || slices.ContainsFunc(strings, func(o term) bool { return isLong(n, o) })
	})
	if repeats {
		return fmt.Errorf("in a read, a term with [*] cannot use replace, and can choose among or combine only paths "+
			"of the same element, numbers, times, and strings of up to %d bytes", KeyCut)
	}
	return nil
}

// elementPasses is the cost of computing one node for each element, of which there may be one for every two bytes.
const elementPasses = 32

// passes returns the cost of evaluating t, in passes over the record's value.
func (t *term) passes() (count int) {
	for n := range t.nodes() {
		switch {
		case n.readsPath():
			count += n.path.passes()
		case n.depth > 0:
			count += elementPasses
		case n.tag == tagApply || tags[n.tag].gives == aText:
			count += decodingPasses
		}
		if n.tag == tagIf {
			count += n.condition.patternPasses()
		}
	}
	return count
}

// nodeCount counts the nodes of an expression against the limits. Both the parser and the decoder use it.
type nodeCount struct{ all, ofElements, stored int32 }

// admitStored counts the term of an action, which may be nil.
func (c *nodeCount) admitStored(t *term) error {
	if t != nil {
		c.stored += t.size
	}
	if c.stored > MaxNodes {
		return errTooManyNodes
	}
	return t.checkAll()
}

// checkAll validates every node, including those that the parser has added.
func (t *term) checkAll() (err error) {
	t.walk(func(n *term) bool {
		err = n.check()
		return err == nil
	})
	return err
}

// admit counts a term that is read, and not stored. A lone path or constant is free.
func (c *nodeCount) admit(t *term) error {
	if err := t.checkAll(); err != nil || t.operands == nil {
		return err
	}
	c.all += t.size
	for n := range t.nodes() {
		if n.depth > 0 && n.operands != nil {
			c.ofElements++
		}
	}
	switch {
	case c.all > MaxNodes:
		return errTooManyNodes
	case c.ofElements > MaxElementOperators:
		return fmt.Errorf("an expression can apply at most %d operators and functions to the elements of arrays",
			MaxElementOperators)
	}
	return t.checkLinear()
}
