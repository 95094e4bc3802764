package bins

import (
	"bytes"
	"errors"
)

// Clients may send an expression as source text, in the form [128, text]. The evaluator does not support that
// form, so a front compiles the text before the expression is evaluated or logged. This file contains the
// helpers that such a compiler needs from the evaluator.

const codeSource = 128

// Source returns the source code of an expression that was sent as text instead of in compiled form. Such an
// expression is encoded as the list [128, text]. For any other expression, ok is false.
func Source(expression []byte) (text []byte, ok bool) {
	a, code := call(expression)
	if a.bad || code != codeSource || a.left != 1 {
		return nil, false
	}
	v := a.any()
	if a.bad || len(a.rest) > 0 {
		return nil, false
	}
	switch c := v[0]; {
	case c >= 0xa0 && c < 0xc0:
		return v[1:], true
	case c >= 0xc4 && c <= 0xc6, c >= 0xd9 && c <= 0xdb:
		return v[1+widths[c-0xc0]:], true
	}
	return nil, false
}

// A SourceRole specifies what a piece of expression source code is used for, such as a whole filter or one step
// of a path.
type SourceRole uint8

const (
	// WholeSource is a filter, or the expression of an operation or an index.
	WholeSource SourceRole = iota
	// StepSource selects elements in a path.
	StepSource
	// ChangeSource computes the new value of the elements that a path selects.
	ChangeSource
)

// A SourceCompiler compiles a source text into an encoded expression.
type SourceCompiler func(text []byte, role SourceRole) ([]byte, error)

// Expression returns e with all its source texts compiled, including those in path selections. It returns e
// itself if e contains no source text. Malformed input is left for the evaluator to reject.
func (compile SourceCompiler) Expression(e []byte) ([]byte, error) {
	if text, ok := Source(e); ok {
		return compile(text, WholeSource)
	}
	r := sourceReplacer{compile: compile}
	r.expression(e, 0)
	return r.result(e)
}

// Op is like Expression, but compiles the source texts in the value of an operation.
func (compile SourceCompiler) Op(op *Op) ([]byte, error) {
	r := sourceReplacer{compile: compile}
	switch op.Code {
	case OpExpRead, OpExpWrite:
		if h := next(op.Value); h.kind == kindList {
			e, _ := cutKeepingCapacity(op.Value[h.size:])
			r.whole(e, WholeSource, 0)
		}
	case OpCDTRead, OpCDTModify:
		r.request(op.Value, 0)
	}
	return r.result(op.Value)
}

// A sourceReplacer visits the parts of an encoded value from left to right, and collects the source texts to
// replace. Each part is a subslice whose capacity extends to the end of the value, so its offset can be
// computed from its capacity.
type sourceReplacer struct {
	compile      SourceCompiler
	replacements []replacement
	err          error
}

type replacement struct{ source, compiled []byte }

func cutKeepingCapacity(b []byte) (v, rest []byte) {
	v, rest = cut(b)
	return b[:len(v)], rest
}

// eachPart calls do for each element of b. It does nothing if b is not a list.
func eachPart(b []byte, do func(i int, part []byte)) {
	h := next(b)
	for i, rest := 0, b[h.size:]; h.kind == kindList && i < h.count && len(rest) > 0; i++ {
		var part []byte
		part, rest = cutKeepingCapacity(rest)
		do(i, part)
	}
}

func (r *sourceReplacer) whole(e []byte, role SourceRole, depth int) {
	text, ok := Source(e)
	switch {
	case r.err != nil:
	case ok:
		var compiled []byte
		compiled, r.err = r.compile(text, role)
		r.replacements = append(r.replacements, replacement{e, compiled})
	default:
		r.expression(e, depth)
	}
}

// expression searches the encoded expression e for path selection operations, which may contain source code to
// compile. The opcode of a path selection always contains the byte 254, however it is encoded, so an expression
// without that byte is skipped.
func (r *sourceReplacer) expression(e []byte, depth int) {
	const requestAt = 3
	if depth > maxDepth || bytes.IndexByte(e, selectInPath) < 0 {
		return
	}
	_, code := call(e)
	if code == callQuote {
		return
	}
	eachPart(e, func(i int, part []byte) {
		if code == callModule && i == requestAt {
			r.request(part, depth+1)
		} else {
			r.expression(part, depth+1)
		}
	})
}

// request searches the encoded operation b for expression source code to compile. In a path selection, it
// searches the steps and the expression that computes new values. In any other operation, it searches the
// arguments that are expressions.
func (r *sourceReplacer) request(b []byte, depth int) {
	const stepsAt, innerAt, changeAt = 1, 2, 3
	_, number := call(b)
	if number != selectInPath && depth == 0 { // outside expressions, arguments are plain values
		return
	}
	eachPart(b, func(i int, part []byte) {
		switch {
		case number == selectInPath && i == stepsAt:
			r.steps(part, depth)
		case number == selectInPath && i == changeAt:
			r.whole(part, ChangeSource, depth)
		case number == inPath && i == innerAt:
			r.expression(part, depth)
		case number != selectInPath && number != inPath:
			r.expression(part, depth)
		}
	})
}

func (r *sourceReplacer) steps(b []byte, depth int) {
	var kind uint64
	eachPart(b, func(i int, part []byte) {
		if i%2 == 0 {
			kind = next(part).number
		} else if kind&^stepAnd == stepChildren {
			r.whole(part, StepSource, depth)
		}
	})
}

func (r *sourceReplacer) result(whole []byte) ([]byte, error) {
	if r.err != nil || len(r.replacements) == 0 {
		return whole, r.err
	}
	var out []byte
	done := 0
	for _, each := range r.replacements {
		at := cap(whole) - cap(each.source)
		out = append(append(out, whole[done:at]...), each.compiled...)
		done = at + len(each.source)
	}
	return append(out, whole[done:]...), nil
}

// Compare compares two valid list elements, using the sort order of an ordered list.
func Compare(a, b []byte) int { return compare(a, b) }

// A Validator detects invalid constants, which would make an expression evaluate to unknown for every record.
// All its checks share the work budget of one request. The zero value is ready to use.
type Validator struct {
	// Level13 selects the rules for patterns; see Env.
	Level13 bool

	spent    budget
	patterns paidPatterns
}

var (
	errCostlyPatterns = errors.New("the patterns are too costly to compile")
	errNotRE2         = errors.New("expected RE2 syntax, which has no look-around and no back references, " +
		"and a pattern that is not too costly")
)

// Pattern returns an error unless the string operations accept a regular expression.
func (v *Validator) Pattern(pattern string, flags int64) error {
	left := maxWork - v.spent
	defer func() { v.spent = maxWork - left }()
	if v.Level13 {
		c := textCall{args: new(arguments), left: &left}
		if re, _ := c.regexp(pattern, flags); re == nil {
			return errNotRE2
		}
		return nil
	}
	p := v.patterns.get(newPatternKey(pattern, flags), &left, nil)
	if p == nil {
		return errCostlyPatterns
	}
	return p.err
}

// Replacement returns an error if a replacement refers to a group that its pattern lacks.
func (v *Validator) Replacement(pattern string, flags int64, with string) error {
	if v.Level13 {
		return nil
	}
	if err := v.Pattern(pattern, flags); err != nil {
		return err
	}
	return v.patterns.get(newPatternKey(pattern, flags), new(maxWork), nil).CheckReplacement(with)
}

// GeoJSON reports whether text is a valid point or region.
func (*Validator) GeoJSON(text string) bool { return newPlace([]byte(text)) != nil }
