package expr

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/arionkv/arion/internal/cursor"
)

// The first byte of each encoding. Any change in layout or meaning requires a new value. See
// docs/formats/expressions.md.
const (
	formFilter = 1
	formPaths  = 2
	formUpdate = 3
	// formExtended is added to the first byte if, and only if, the expression requires release.Arrays.
	formExtended = 3
	// formElementWise is the first byte of a filter that requires release.ElementWise.
	formElementWise = 7
	// These forms take the place of all the above if, and only if, the expression uses an item of release level 15.
	formFilter15 = 8
	formPaths15  = 9
	formUpdate15 = 10
	// The same holds for these forms and release level 16.
	formFilter16 = 11
	formPaths16  = 12
	formUpdate16 = 13
)

// Flags in the encoded operator byte.
const (
	flagNegated = 0x80
	flagOther   = 0x40
	flagTimed   = 0x20
	// flagsGeneral marks a test that consists of terms; see node.isGeneral.
	flagsGeneral = flagOther | flagTimed
)

// functionShift is the bit position of the function in the first byte of an encoded path. The lower bits hold
// the root.
const functionShift = 2

func checkSize(encoded []byte, limit int) error {
	if len(encoded) > limit {
		return fmt.Errorf("the expression is %d bytes long, including its parameters; the limit is %d", len(encoded), limit)
	}
	return nil
}

func firstByte(form byte, extended bool) byte {
	if extended {
		return form + formExtended
	}
	return form
}

func (n *node) firstByte() byte {
	switch {
	case n.hasTest((*node).isGeneral):
		return formFilter16
	case n.hasTest((*node).needsLevel15):
		return formFilter15
	case n.elementWise():
		return formElementWise
	}
	return firstByte(formFilter, n.extended())
}

func firstByteOfPaths(list []term, names []string) byte {
	switch {
	case names != nil || slices.ContainsFunc(list, func(t term) bool { return t.tag != tagPath }):
		return formPaths16
	case slices.ContainsFunc(list, func(t term) bool { return t.path.needsLevel15() }):
		return formPaths15
	}
	return firstByte(formPaths, extendedPaths(list))
}

func firstByteOfUpdate(actions []action) byte {
	switch {
	case slices.ContainsFunc(actions, func(a action) bool { return a.needsLevel16() }):
		return formUpdate16
	case slices.ContainsFunc(actions, func(a action) bool { return a.verb == verbCompute || a.path.isExpiry() }):
		return formUpdate15
	}
	return firstByte(formUpdate, extendedActions(actions))
}

func begin(first byte) []byte { return append(make([]byte, 0, 64), first) }

func encodeFilter(top *node) []byte { return top.appendTo(begin(top.firstByte())) }

func encodePaths(list []term, names []string) []byte {
	first := firstByteOfPaths(list, names)
	dst := appendCount(begin(first), len(list))
	for i := range list {
		switch {
		case first != formPaths16:
			dst = list[i].path.appendTo(dst)
		case names == nil:
			dst = list[i].appendTo(appendBlock(dst, nil))
		default:
			dst = list[i].appendTo(appendBlock(dst, []byte(names[i])))
		}
	}
	return dst
}

func encodeUpdate(actions []action) []byte {
	dst := appendCount(begin(firstByteOfUpdate(actions)), len(actions))
	for _, a := range actions {
		dst = appendBlock(a.path.appendTo(append(dst, byte(a.verb))), a.operand)
	}
	return dst
}

func appendCount(dst []byte, n int) []byte { return binary.AppendUvarint(dst, uint64(n)) }

func appendBlock(dst, b []byte) []byte { return append(appendCount(dst, len(b)), b...) }

func (p *path) appendTo(dst []byte) []byte {
	dst = appendCount(append(dst, byte(p.root)|byte(p.function)<<functionShift), len(p.steps))
	for _, s := range p.steps {
		dst = binary.AppendUvarint(dst, uint64(s.index)+1)
		if s.index == byName {
			dst = appendBlock(dst, []byte(s.name))
		}
	}
	return dst
}

func (t *term) appendTo(dst []byte) []byte {
	dst = append(dst, byte(t.tag))
	operands := t.operands
	switch t.tag {
	case tagConstant:
		dst = appendBlock(dst, t.literal.appendJSON(nil))
	case tagPath, tagRequired:
		dst = t.path.appendTo(dst)
	case tagApply:
		dst = append(dst, byte(t.function))
	case tagBucket:
		dst = t.bucket.appendTo(dst)
	case tagIf:
		dst, operands = t.condition.appendTo(dst), t.branches()
	}
	for i := range operands {
		dst = operands[i].appendTo(dst)
	}
	return dst
}

func (n *node) appendTo(dst []byte) []byte {
	first := byte(n.op)
	if n.negated {
		first |= flagNegated
	}
	if n.flagged() {
		first |= flagTimed
	}
	switch {
	case n.op.joins():
		dst = appendCount(append(dst, first), len(n.parts))
		for i := range n.parts {
			dst = n.parts[i].appendTo(dst)
		}
	case n.isGeneral():
		dst = appendCount(n.subject.appendTo(append(dst, first|flagsGeneral)), len(n.others)+len(n.constants))
		for i := range n.others {
			dst = n.others[i].appendTo(dst)
		}
		for i := range n.constants {
			dst = new(n.constants[i].term()).appendTo(dst)
		}
	case n.others != nil:
		other := n.others[0].path
		other.function = noFunction
		dst = other.appendTo(n.subject.path.appendTo(append(dst, first|flagOther)))
	default:
		dst = appendCount(n.subject.path.appendTo(append(dst, first)), len(n.constants))
		for _, c := range n.constants {
			dst = appendBlock(append(dst, byte(c.kind)), c.source)
		}
	}
	return dst
}

// DecodeFilter decodes the output of Filter.Encoded. It does not retain encoded. Empty input decodes to a nil
// filter.
func DecodeFilter(encoded []byte) (*Filter, error) {
	if len(encoded) == 0 {
		return nil, nil
	}
	d := newDecoder(encoded, MaxBytes)
	top := d.node(0)
	if err := d.finish(top.firstByte()); err != nil {
		return nil, err
	}
	return newFilter(top, d.all)
}

// DecodePaths decodes the output of Paths.Encoded. It does not retain encoded. Empty input decodes to nil.
func DecodePaths(encoded []byte) (*Paths, error) {
	if len(encoded) == 0 {
		return nil, nil
	}
	d := newDecoder(encoded, MaxBytes)
	list := make([]term, d.count(1, MaxTerms))
	var names []string
	for i := range list {
		if d.form != formPaths16 {
			list[i] = pathTerm(d.path())
			continue
		}
		names, d.tally = append(names, string(d.Field())), tally{} // the limits on tests apply to each term
		list[i] = d.term()
	}
	if !slices.ContainsFunc(names, func(name string) bool { return name != "" }) {
		names = nil
	}
	d.fail(checkList(list, names))
	if err := d.finish(firstByteOfPaths(list, names)); err != nil {
		return nil, err
	}
	return newPaths(list, names, d.all), nil
}

// DecodeUpdate decodes the output of Update.Encoded. It does not retain encoded.
func DecodeUpdate(encoded []byte) (*Update, error) {
	d := newDecoder(encoded, MaxUpdateBytes)
	actions := make([]action, d.count(1, MaxTerms))
	for i := range actions {
		actions[i] = action{verb: verb(d.count(int(verbSet), int(endOfVerbs-1))), path: d.path(), operand: d.Field()}
		if actions[i].verb.computes() {
			actions[i].term = d.termOf(actions[i].operand)
		}
		d.fail(actions[i].check())
		d.fail(d.tally.nodes.admitStored(actions[i].term))
	}
	if err := d.finish(firstByteOfUpdate(actions)); err != nil {
		return nil, err
	}
	return &Update{actions: actions, encoded: d.all}, nil
}

var errMalformed = errors.New("it is corrupt, or was written by a newer release")

// decoder decodes an expression from its own copy of the encoding.
type decoder struct {
	cursor.Cursor
	all   []byte
	form  byte
	tally tally
	nodes int // of all terms, to bound the recursion
}

func newDecoder(encoded []byte, limit int) (d decoder) {
	err := checkSize(encoded, limit)
	if err == nil {
		d.all = slices.Clip(bytes.Clone(encoded))
	}
	d.Cursor = cursor.New(d.all, ErrEncoding)
	d.fail(err)
	d.form = d.Byte()
	return d
}

func (d *decoder) fail(err error) {
	if err != nil {
		d.Fail(err.Error())
	}
}

func (d *decoder) require(ok bool) bool {
	if !ok {
		d.fail(errMalformed)
	}
	return d.OK()
}

// finish ends decoding, and checks that the first byte of the encoding is the correct format byte for the
// decoded expression. The check is needed because servers derive the required release level from that byte
// alone.
func (d *decoder) finish(first byte) error {
	d.require(d.form == first)
	return d.Finish()
}

func (d *decoder) count(least, most int) int {
	n := int(d.UpTo(uint64(most)))
	if !d.require(n >= least) {
		return 0
	}
	return n
}

func (d *decoder) path() path {
	first := d.count(0, int(endOfFunctions)<<functionShift-1)
	p := path{root: root(first % (1 << functionShift)), function: function(first >> functionShift)}
	p.steps = make([]step, d.count(0, MaxSteps))
	for i := range p.steps {
		s := &p.steps[i]
		s.index = int(d.UpTo(anyIndex+1) - 1)
		if s.index == byName {
			s.name = string(d.Field())
		}
	}
	d.fail(p.check())
	return p
}

// termOf decodes the operand of an action.
func (d *decoder) termOf(operand []byte) *term {
	inner := decoder{Cursor: cursor.New(operand, ErrEncoding), nodes: d.nodes, tally: d.tally}
	t := inner.term()
	d.nodes, d.tally = inner.nodes, inner.tally
	d.require(inner.Finish() == nil)
	return &t
}

// maxDecodedNodes leaves room for the lone paths and constants of a filter, which do not count against MaxNodes.
const maxDecodedNodes = 2 * (MaxNodes + MaxValues)

func (d *decoder) term() term {
	t := leaf(tag(d.count(int(tagConstant), int(tagAggregate-1))))
	d.nodes++
	switch {
	case !d.require(d.nodes <= maxDecodedNodes):
		return leaf(tagNow)
	case t.tag == tagConstant:
		json := d.Field()
		if !d.require(checkValue(json, 0, MaxNesting) == len(json) && utf8.Valid(json)) {
			return leaf(tagNow)
		}
		return jsonTerm(json)
	case t.tag == tagPath, t.tag == tagRequired:
		read := pathTerm(d.path())
		read.tag = t.tag
		return read
	case t.tag == tagApply:
		t.function = function(d.count(int(functionSize), int(endOfFunctions-1)))
	case t.tag == tagBucket:
		t.bucket = d.bucket()
	}
	if t.tag == tagIf {
		t = conditional(d.node(0), d.term(), d.term())
	} else {
		var operands []term
		for range tags[t.tag].takes {
			operands = append(operands, d.term())
		}
		t = t.with(operands)
	}
	return t
}

// operandCounts returns the least and the greatest number of operands of a test.
func (o op) operandCounts() (least, most int) {
	switch {
	case o == opIn:
		return 0, MaxValues
	case o == opBetween:
		return 2, 2
	case o == opExists || o.testsNull():
		return 0, 0
	}
	return 1, 1
}

func (d *decoder) node(depth int) node {
	first := d.Byte()
	n := joined(op(first &^ (flagNegated | flagsGeneral)))
	flags := first & flagsGeneral
	switch {
	case !d.require(opAnd <= n.op && n.op < endOfOps && depth < MaxTerms):
		return joined(opAnd)
	case n.op.joins():
		d.require(flags == 0)
		for left := d.count(2, MaxTerms); left > 0 && d.OK(); left-- {
			n.parts = append(n.parts, d.node(depth+1))
		}
	case flags == flagsGeneral:
		n = d.generalTest(n.op)
	case flags == flagOther:
		d.require(n.op != opIn && n.op != opExists && n.op < opBetween)
		n.subject = pathTerm(d.path())
		other := d.path()
		d.require(other.plain())
		other.function = n.subject.path.impliedFunction()
		n.others = []term{pathTerm(other)}
	default:
		d.testOfPath(&n, flags == flagTimed)
	}
	if !d.OK() {
		return joined(opAnd)
	}
	if n.negated = first&flagNegated != 0; !n.op.joins() {
		d.require(n.isGeneral() == (flags == flagsGeneral))
		d.fail(d.tally.admit(&n))
	}
	return n
}

func (d *decoder) generalTest(o op) node {
	subject := d.term()
	operands := make([]term, d.count(o.operandCounts()))
	for i := range operands {
		operands[i] = d.term()
	}
	if !d.OK() {
		return joined(opAnd)
	}
	return newTest(o, subject, operands)
}

// testOfPath decodes a test that compares a path with constants.
func (d *decoder) testOfPath(n *node, flagged bool) {
	n.subject = pathTerm(d.path())
	n.constants = d.constants(n.op.operandCounts())
	if !d.require(n.subject.depth > 0 || (n.op != opBetween && !n.op.testsNull())) {
		return
	}
	d.require(n.op != opBetween || n.constants[0].kind == n.constants[1].kind)
	n.findTimes()
	if !flagged && n.flagged() { // encoded below release.Times
		n.instants, n.formerInstants = nil, nil
	}
	d.require(flagged == n.flagged())
	d.require((flagged && n.op == opBetween) || slices.IsSortedFunc(n.constants, compareConstants))
	for _, c := range n.constants {
		d.require(bytes.Equal(c.source, n.subject.converted(c).source))
	}
}

func (d *decoder) constants(least, most int) []constant {
	list := make([]constant, d.count(least, most))
	for i := range list {
		k, source := kind(d.Byte()), d.Field()
		if k == kindText {
			list[i] = textConstant(source)
		} else if checkValue(source, 0, 0) == len(source) {
			list[i] = jsonConstant(source)
		}
		d.require(list[i].kind == k)
	}
	return list
}
