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
	rootExpires
	// noRoot marks the path of a term that reads none. It is never stored.
	noRoot
)

var rootNames = []string{"$value", "$hash_key", "$sort_key", ExpiresPath}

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

// find looks up the object member or array element that s selects within the value at offset i. Like findMember,
// it returns the offsets of the entry and of the entry's value. Both offsets are -1 if the value at offset i has
// the wrong type, for example if s selects a member but the value is not an object.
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

// read returns the value that the path selects in the row. The doc argument is the JSON document in which to
// look up fields: pass r.Value to treat the row's value as JSON, and nil otherwise. The buf argument is scratch
// space for valueAt.
func (p *path) read(r *Row, doc, buf []byte) value {
	switch {
	case r.Absent:
		return value{}
	case p.root == rootHashKey:
		return p.function.applyBy(r.Former, textOf(r.HashKey), buf)
	case p.root == rootSortKey:
		return p.function.applyBy(r.Former, textOf(r.SortKey), buf)
	case p.isExpiry():
		return p.function.readExpiry(r, buf)
	case len(p.steps) == 0:
		return p.function.applyBy(r.Former, value{kind: kindWhole, data: r.Value}, buf)
	case len(doc) == 0:
		return value{}
	}
	i := skipSpace(doc, 0)
	for _, s := range p.steps {
		_, i = s.find(doc, i)
	}
	return p.function.applyAt(r.Former, doc, i, buf)
}

// each calls yield for each value of a path with [*]. It stops and returns false as soon as yield does.
func (p *path) each(former bool, doc, buf []byte, yield func(value) bool) bool {
	return eachStart(doc, skipSpace(doc, 0), p.steps, func(i, limit int) bool {
		v := p.function.applyAt(former, doc[:limit], i, buf)
		return v.kind == kindMissing || yield(v)
	})
}

// eachStart is like path.each, but yields offsets instead of values. It applies the given steps to the value at
// offset i.
//
// The callback receives the start offset of each value and an upper limit, and must read only doc[:limit]. The
// limit matters if doc is not valid JSON, because a search within one array element could then run on through
// all later elements.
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

// array returns the steps up to and including the last [*].
func (p *path) array() []step { return p.steps[:throughLastWildcard(p.steps)] }

func (p *path) isKey() bool { return p.root == rootHashKey || p.root == rootSortKey }

// plain reports whether the path has neither a [*] step nor a function.
func (p *path) plain() bool { return p.function == noFunction && p.wildcards() == 0 }

// decodingPasses is the cost of a path that has to decode every array element or character of a value. The unit
// is one pass over the value that skips data without decoding it, which is all that a plain path needs.
const decodingPasses = 4

// passes returns the cost of reading the path, in passes over the value.
func (p *path) passes() int {
	switch {
	case p.root != rootValue:
		return 0
	case p.plain(), p.function.isTime() && p.wildcards() == 0:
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
		return fmt.Errorf("%s cannot be followed by a member name or an index", rootNames[p.root])
	case p.isExpiry() && p.function != noFunction && !p.function.isTime():
		return errors.New("the only function of $expires is time")
	case slices.ContainsFunc(p.steps, func(s step) bool { return !utf8.ValidString(s.name) }):
		return errors.New("a member name must be valid UTF-8")
	}
	return nil
}

func (p *path) appendText(dst []byte) []byte {
	if p.function == noFunction {
		return p.appendPlace(dst)
	}
	return p.function.appendCall(dst, p.appendPlace(nil))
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
