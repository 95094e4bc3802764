package expr

import (
	"cmp"
	"fmt"
	"slices"
)

// Paths is a list of paths: the fields that a read returns, or those of an index. nil is the empty list.
type Paths struct {
	list        []path
	chosen      selection
	multivalued int // paths with [*]
	encoded     []byte
}

// ParsePaths parses one path from each text. A mistake in one is a *SyntaxError. The result is nil if there are none.
func ParsePaths(texts ...string) (*Paths, error) {
	if len(texts) == 0 {
		return nil, nil
	}
	if len(texts) > MaxTerms {
		return nil, fmt.Errorf("%d paths exceed the limit of %d", len(texts), MaxTerms)
	}
	list := make([]path, len(texts))
	for i, text := range texts {
		p := newParser(text, nil)
		list[i] = p.subject()
		if err := p.finish("the end of the path"); err != nil {
			return nil, err
		}
	}
	encoded := encodePaths(list)
	if err := checkSize(encoded, MaxBytes); err != nil {
		return nil, err
	}
	return newPaths(list, encoded), nil
}

func newPaths(list []path, encoded []byte) *Paths {
	p := &Paths{list: list, encoded: slices.Clip(encoded)}
	for _, one := range list {
		if one.root == rootValue {
			p.chosen.add(one.steps)
		}
		if one.wildcards() > 0 {
			p.multivalued++
		}
	}
	return p
}

// Encoded returns the form that DecodePaths reads. The caller must not change it.
func (p *Paths) Encoded() []byte {
	if p == nil {
		return nil
	}
	return p.encoded
}

// Len returns the number of paths.
func (p *Paths) Len() int {
	if p == nil {
		return 0
	}
	return len(p.list)
}

// Strings returns the canonical spelling of each path, which ParsePaths accepts.
func (p *Paths) Strings() (texts []string) {
	for i := range p.Len() {
		texts = append(texts, string(p.list[i].appendText(nil)))
	}
	return texts
}

// Multivalued returns how many of the paths have the step [*].
func Multivalued(p *Paths) int {
	if p == nil {
		return 0
	}
	return p.multivalued
}

// FirstMultivalued returns the index of the first path with the step [*], or -1.
func FirstMultivalued(p *Paths) int {
	if p == nil {
		return -1
	}
	return slices.IndexFunc(p.list, func(one path) bool { return one.wildcards() > 0 })
}

// CostOf returns how many passes over a value it takes to read all paths.
func CostOf(p *Paths) (passes int) {
	for i := range p.Len() {
		passes += p.list[i].passes()
	}
	return passes
}

// Project appends a document with only the chosen fields of a value, nested as they are there. Chosen elements of an array
// move together. The document is {} if the value has none of the fields. With nil or $value, it appends the whole value.
// Of a function it appends the field that the function reads.
func (p *Paths) Project(dst, value []byte) []byte {
	if p == nil || p.chosen.all {
		return append(dst, value...)
	}
	if isJSON(value, MaxNesting) {
		if out, found := p.chosen.project(dst, value, skipSpace(value, 0)); found {
			return out
		}
	}
	return append(dst, "{}"...)
}

// selection is a tree of paths.
type selection struct {
	step
	all   bool        // a path ends here
	parts []selection // members in the order given, then elements by index
}

func (s *selection) add(steps []step) {
	if len(steps) == 0 {
		s.all = true
		return
	}
	i := slices.IndexFunc(s.parts, func(part selection) bool { return part.step == steps[0] })
	if i < 0 {
		i, s.parts = len(s.parts), append(s.parts, selection{step: steps[0]})
	}
	s.parts[i].add(steps[1:])
	slices.SortStableFunc(s.parts, func(a, b selection) int { return cmp.Compare(a.index, b.index) })
}

// project appends what is chosen of the value at i, if it has any of that.
func (s *selection) project(dst, doc []byte, i int) (out []byte, found bool) {
	if s.all {
		return append(dst, doc[i:skipValue(doc, i)]...), true
	}
	if doc[i] == '[' && len(s.parts) > 0 && s.parts[len(s.parts)-1].index == anyIndex {
		return s.projectElements(dst, doc, i), true
	}
	separator := doc[i]
	for n := range s.parts {
		part := &s.parts[n]
		if _, start := part.find(doc, i); start >= 0 {
			if longer, ok := part.project(part.appendName(append(dst, separator)), doc, start); ok {
				dst, separator, found = longer, ',', true
			}
		}
	}
	switch {
	case !found:
		return dst, false
	case doc[i] == '[':
		return append(dst, ']'), true
	}
	return append(dst, '}'), true
}

// projectElements appends what is chosen of each element of the array at i. An element that is also named by its index
// is appended whole, which satisfies both paths.
func (s *selection) projectElements(dst, doc []byte, i int) []byte {
	every := &s.parts[len(s.parts)-1]
	dst = append(dst, '[')
	index := 0
	for start, more := firstElement(doc, i); more; start, more = nextEntry(doc, start) {
		if slices.ContainsFunc(s.parts, func(part selection) bool { return part.index == index }) {
			dst = append(append(dst, doc[start:skipValue(doc, start)]...), ',')
		} else if longer, ok := every.project(dst, doc, start); ok {
			dst = longer
			dst = append(dst, ',')
		}
		index++
	}
	return closeArray(dst)
}

// closeArray ends an array in which a comma follows each element.
func closeArray(dst []byte) []byte {
	if dst[len(dst)-1] == ',' {
		dst = dst[:len(dst)-1]
	}
	return append(dst, ']')
}
