package expr

import (
	"errors"
	"fmt"
	"iter"
	"unicode/utf8"

	"github.com/arionkv/arion/internal/cursor"
)

// A term computes the value that an action of verbCompute stores.
type term struct {
	tag      tag
	constant []byte // JSON
	path     path
	operands []term // none or two
}

// tag is the type of a term. The values are stored on disk and must not change.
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
	endOfTags
)

var tagNames = [endOfTags]string{
	tagAdd: "+", tagSubtract: "-", tagMultiply: "*", tagDivide: "/", tagLater: "+",
	tagMin: "min", tagMax: "max", tagDefault: "if_not_exists", tagNow: "now",
}

var errTooManyNodes = fmt.Errorf("an update can compute with at most %d operands and operators", MaxNodes)

// chooses reports whether the result of a term is one of its operands.
func (g tag) chooses() bool { return g == tagMin || g == tagMax || g == tagDefault }

func (g tag) sums() bool { return g == tagAdd || g == tagSubtract }

// precedence is higher for terms that bind more tightly.
func (g tag) precedence() int {
	switch g {
	case tagAdd, tagSubtract, tagLater:
		return 1
	case tagMultiply, tagDivide:
		return 2
	}
	return 3
}

func constantTerm(json []byte) term { return term{tag: tagConstant, constant: json} }

func pathTerm(p path) term { return term{tag: tagPath, path: p} }

func operation(g tag, left, right term) term { return term{tag: g, operands: []term{left, right}} }

func (t *term) isPath(p *path) bool { return t.tag == tagPath && t.path.equal(p) }

// nodes yields t and all terms inside it, in prefix order. A nil term has none.
func (t *term) nodes() iter.Seq[*term] {
	return func(yield func(*term) bool) { t.walk(yield) }
}

func (t *term) walk(yield func(*term) bool) bool {
	if t == nil || !yield(t) {
		return false
	}
	return t.operands == nil || (t.operands[0].walk(yield) && t.operands[1].walk(yield))
}

// check validates a single node. Both the parser and the decoder use it.
func (t *term) check() error {
	switch {
	case t.tag == tagConstant && (checkValue(t.constant, 0, MaxNesting) != len(t.constant) || !utf8.Valid(t.constant)):
		return errMalformed
	case t.tag != tagPath:
		return nil
	case t.path.wildcards() > 0:
		return errors.New("an update cannot read a path with [*]")
	case t.path.whole():
		return errors.New("an update can read members and elements, but not the whole value")
	}
	return nil
}

func (t *term) appendTo(dst []byte) []byte {
	for n := range t.nodes() {
		dst = append(dst, byte(n.tag))
		switch n.tag {
		case tagConstant:
			dst = appendBlock(dst, n.constant)
		case tagPath:
			dst = n.path.appendTo(dst)
		}
	}
	return dst
}

// termOf decodes the operand of an action.
func (d *decoder) termOf(operand []byte) *term {
	inner := decoder{Cursor: cursor.New(operand, ErrEncoding), nodes: d.nodes}
	t := inner.term()
	d.nodes = inner.nodes
	d.require(inner.Finish() == nil)
	return &t
}

func (d *decoder) term() term {
	t := term{tag: tag(d.count(int(tagConstant), int(endOfTags-1)))}
	d.nodes++
	switch {
	case !d.require(d.nodes <= MaxNodes), t.tag == tagNow:
	case t.tag == tagConstant:
		t.constant = d.Field()
	case t.tag == tagPath:
		t.path = d.path()
	default:
		t.operands = []term{d.term(), d.term()}
	}
	d.fail(t.check())
	return t
}

// appendText appends the source text of t, in parentheses if its precedence is below the given one.
func (t *term) appendText(dst []byte, precedence int) []byte {
	own := t.tag.precedence()
	switch {
	case own < precedence:
		return append(t.appendText(append(dst, '('), 0), ')')
	case t.tag == tagConstant:
		return append(dst, t.constant...)
	case t.tag == tagPath && t.path.function == noFunction:
		return t.path.appendWithRoot(dst)
	case t.tag == tagPath:
		return t.path.appendText(dst)
	case t.tag == tagNow:
		return append(dst, "now()"...)
	case t.tag.chooses():
		dst = t.operands[0].appendText(fmt.Appendf(dst, "%s(", tagNames[t.tag]), 0)
		return append(t.operands[1].appendText(append(dst, ", "...), 0), ')')
	}
	dst = fmt.Appendf(t.operands[0].appendText(dst, own), " %s ", tagNames[t.tag])
	return t.operands[1].appendText(dst, own+1)
}
