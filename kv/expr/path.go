package expr

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"unicode/utf8"
)

// root is the part of a record at which a path starts. The values are stored on disk and must not change.
type root uint8

const (
	rootValue root = iota
	rootHashKey
	rootSortKey
)

var rootNames = []string{"$value", "$hash_key", "$sort_key"}

type path struct {
	root     root
	steps    []step
	function function
}

// A step of a path selects an array element or, if index is byName, an object member.
type step struct {
	name  string
	index int
}

const (
	byName = -1
	// These indexes are only used for printing: hiddenIndex prints as [?], and byQuotedName as a quoted name in
	// brackets.
	hiddenIndex  = -2
	byQuotedName = -3
	// anyIndex is the index of the step [*], which selects every element.
	anyIndex = maxIndex + 1
	maxIndex = math.MaxInt32 - 1
)

// opening returns the opening bracket of the container type that the step applies to.
func (s step) opening() byte {
	if s.index == byName {
		return '{'
	}
	return '['
}

// find applies the step to the value at offset i, and returns the same offsets as findMember. Both offsets are
// -1 if the step selects a member and the value is not an object, or if it selects an element and the value is
// not an array.
func (s step) find(doc []byte, i int) (entry, start int) {
	switch {
	case at(doc, i) != s.opening():
		return -1, -1
	case s.index == byName:
		return findMember(doc, skipSpace(doc, i+1), s.name)
	}
	return findElement(doc, skipSpace(doc, i+1), s.index)
}

// appendName appends the quoted member name and a colon. It appends nothing for an array element.
func (s step) appendName(dst []byte) []byte {
	if s.index != byName {
		return dst
	}
	return append(appendQuoted(dst, s.name), ':')
}

// read returns the value at the path. To treat the row's value as JSON, pass r.Value as doc. Otherwise pass nil.
// buf is scratch space for valueAt.
func (p *path) read(r *Row, doc, buf []byte) value {
	switch {
	case r.Absent:
		return value{}
	case p.root == rootHashKey:
		return p.function.apply(textOf(r.HashKey), buf)
	case p.root == rootSortKey:
		return p.function.apply(textOf(r.SortKey), buf)
	case len(p.steps) == 0:
		return p.function.apply(value{kind: kindWhole, data: r.Value}, buf)
	case len(doc) == 0:
		return value{}
	}
	i := skipSpace(doc, 0)
	for _, s := range p.steps {
		_, i = s.find(doc, i)
	}
	return p.function.applyAt(doc, i, buf)
}

// each calls yield for each value of a path with [*]. It stops and returns false as soon as yield does.
func (p *path) each(doc, buf []byte, yield func(value) bool) bool {
	return eachStart(doc, skipSpace(doc, 0), p.steps, func(i, limit int) bool {
		v := p.function.applyAt(doc[:limit], i, buf)
		return v.kind == kindMissing || yield(v)
	})
}

// eachStart is like path.each, but yields offsets instead of values. It applies the given steps to the value at
// offset i. yield must not read doc at or beyond the offset limit. Without that limit, if doc is not valid
// JSON, the search within each element could run through all later elements.
func eachStart(doc []byte, i int, steps []step, yield func(start, limit int) bool) bool {
	for n, s := range steps {
		if s.index != anyIndex {
			_, i = s.find(doc, i)
			continue
		}
		for start, more := firstElement(doc, i); more; {
			end := skipValue(doc, start)
			if !eachStart(doc[:end], start, steps[n+1:], yield) {
				return false
			}
			start, more = entryAfter(doc, end)
		}
		return true
	}
	return i < 0 || yield(i, len(doc))
}

// wildcards returns the number of [*] steps.
func (p *path) wildcards() (n int) {
	for i := range p.steps {
		if p.steps[i].index == anyIndex {
			n++
		}
	}
	return n
}

// plain reports whether the path has neither a [*] step nor a function.
func (p *path) plain() bool { return p.function == noFunction && p.wildcards() == 0 }

// decodingPasses is the cost, in passes, of decoding every element or character. A plain path only skips over
// them.
const decodingPasses = 4

// passes returns the cost of reading the path, in passes over the value.
func (p *path) passes() int {
	switch {
	case p.root != rootValue:
		return 0
	case p.plain():
		return 1
	}
	return decodingPasses + p.wildcards()
}

func (p *path) whole() bool {
	return p.root == rootValue && len(p.steps) == 0 && p.function == noFunction
}

func (p *path) equal(q *path) bool {
	return p.root == q.root && p.function == q.function && slices.Equal(p.steps, q.steps)
}

func (p *path) check() error {
	switch {
	case len(p.steps) > MaxSteps:
		return fmt.Errorf("a path can have at most %d steps", MaxSteps)
	case p.root != rootValue && len(p.steps) > 0:
		return errors.New("$hash_key and $sort_key cannot be followed by a member name or an index")
	case slices.ContainsFunc(p.steps, func(s step) bool { return !utf8.ValidString(s.name) }):
		return errors.New("a member name must be valid UTF-8")
	}
	return nil
}

func (p *path) appendText(dst []byte) []byte {
	if p.function == noFunction {
		return p.appendPlace(dst)
	}
	return fmt.Appendf(dst, "%s(%s)", functionNames[p.function], p.appendPlace(nil))
}

func (p *path) appendPlace(dst []byte) []byte {
	if len(p.steps) > 0 && p.steps[0].index == byName && isName(p.steps[0].name) && !isReserved(p.steps[0].name) {
		return appendSteps(append(dst, p.steps[0].name...), p.steps[1:])
	}
	return p.appendWithRoot(dst)
}

func (p *path) appendWithRoot(dst []byte) []byte {
	return appendSteps(append(dst, rootNames[p.root]...), p.steps)
}

func appendSteps(dst []byte, steps []step) []byte {
	for _, s := range steps {
		switch {
		case s.index == anyIndex:
			dst = append(dst, "[*]"...)
		case s.index == hiddenIndex:
			dst = append(dst, "[?]"...)
		case s.index >= 0:
			dst = fmt.Appendf(dst, "[%d]", s.index)
		case s.index == byName && isName(s.name):
			dst = append(append(dst, '.'), s.name...)
		default:
			dst = append(appendQuoted(append(dst, '['), s.name), ']')
		}
	}
	return dst
}
