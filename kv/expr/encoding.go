package expr

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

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
)

// Flags in the encoded operator byte.
const (
	flagNegated = 0x80
	flagOther   = 0x40
	flagTimed   = 0x20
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
	case n.hasTest((*node).needsLevel15):
		return formFilter15
	case n.elementWise():
		return formElementWise
	}
	return firstByte(formFilter, n.extended())
}

func firstByteOfPaths(list []path) byte {
	if slices.ContainsFunc(list, func(p path) bool { return p.needsLevel15() }) {
		return formPaths15
	}
	return firstByte(formPaths, extendedPaths(list))
}

func firstByteOfUpdate(actions []action) byte {
	if slices.ContainsFunc(actions, func(a action) bool { return a.verb == verbCompute || a.path.isExpiry() }) {
		return formUpdate15
	}
	return firstByte(formUpdate, extendedActions(actions))
}

func begin(first byte) []byte { return append(make([]byte, 0, 64), first) }

func encodeFilter(top *node) []byte { return top.appendTo(begin(top.firstByte())) }

func encodePaths(list []path) []byte {
	dst := appendCount(begin(firstByteOfPaths(list)), len(list))
	for i := range list {
		dst = list[i].appendTo(dst)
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

func (n *node) appendTo(dst []byte) []byte {
	first := byte(n.op)
	if n.negated {
		first |= flagNegated
	}
	if n.timed() {
		first |= flagTimed
	}
	switch {
	case n.op.joins():
		dst = appendCount(append(dst, first), len(n.parts))
		for i := range n.parts {
			dst = n.parts[i].appendTo(dst)
		}
	case n.other != nil:
		dst = n.other.appendTo(n.path.appendTo(append(dst, first|flagOther)))
	default:
		dst = appendCount(n.path.appendTo(append(dst, first)), len(n.constants))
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
	list := make([]path, d.count(1, MaxTerms))
	for i := range list {
		list[i] = d.path()
	}
	if err := d.finish(firstByteOfPaths(list)); err != nil {
		return nil, err
	}
	return newPaths(list, d.all), nil
}

// DecodeUpdate decodes the output of Update.Encoded. It does not retain encoded.
func DecodeUpdate(encoded []byte) (*Update, error) {
	d := newDecoder(encoded, MaxUpdateBytes)
	actions := make([]action, d.count(1, MaxTerms))
	for i := range actions {
		actions[i] = action{verb: verb(d.count(int(verbSet), int(endOfVerbs-1))), path: d.path(), operand: d.Field()}
		if actions[i].verb == verbCompute {
			actions[i].term = d.termOf(actions[i].operand)
		}
		d.fail(actions[i].check())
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
	nodes int // of the terms of an update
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

func (d *decoder) node(depth int) node {
	first := d.Byte()
	n := node{op: op(first &^ (flagNegated | flagOther | flagTimed)), negated: first&flagNegated != 0}
	timed := first&flagTimed != 0
	switch {
	case !d.require(opAnd <= n.op && n.op < endOfOps && depth < MaxTerms):
		return n
	case first&flagOther != 0:
		d.require(!n.op.joins() && n.op != opIn && n.op != opExists && n.op < opBetween)
		n.path, n.other = d.path(), new(d.path())
		d.require(n.other.plain())
	case n.op.joins():
		d.require(!timed)
		for left := d.count(2, MaxTerms); left > 0 && d.OK(); left-- {
			n.parts = append(n.parts, d.node(depth+1))
		}
		return n
	case n.op == opIn:
		n.path, n.constants = d.path(), d.constants(0, MaxValues)
	case n.op == opBetween:
		n.path, n.constants = d.path(), d.constants(2, 2)
		d.require(d.OK() && n.path.wildcards() > 0 && n.constants[0].kind == n.constants[1].kind)
	case n.op == opExists, n.op.testsNull():
		n.path, n.constants = d.path(), d.constants(0, 0)
		d.require(n.op == opExists || n.path.wildcards() > 0)
	default:
		n.path, n.constants = d.path(), d.constants(1, 1)
	}
	d.require(!timed || n.compareInstants())
	d.require((timed && n.op == opBetween) || slices.IsSortedFunc(n.constants, compareConstants))
	for _, c := range n.constants {
		d.require(bytes.Equal(c.source, n.path.operand(c).source))
	}
	d.fail(d.tally.admit(&n))
	return n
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
