package expr

import (
	"cmp"
	"fmt"
	"slices"
)

// Paths is a list of paths, such as the fields that a read returns or the fields of an index. A nil Paths is
// the empty list.
type Paths struct {
	list        []path
	chosen      selection
	multivalued int // number of paths with [*]
	encoded     []byte
}

// ParsePaths parses each text as one path. An error in a path is a *SyntaxError. It returns nil if there are
// no texts.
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

// Encoded returns the encoding that DecodePaths accepts. The caller must not modify it.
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

// Strings returns the canonical text of each path, in a form that ParsePaths accepts.
func (p *Paths) Strings() (texts []string) {
	for i := range p.Len() {
		texts = append(texts, string(p.list[i].appendText(nil)))
	}
	return texts
}

// Multivalued returns the number of paths that contain [*].
func Multivalued(p *Paths) int {
	if p == nil {
		return 0
	}
	return p.multivalued
}

// FirstMultivalued returns the index of the first path that contains [*], or -1 if there is none.
func FirstMultivalued(p *Paths) int {
	if p == nil {
		return -1
	}
	return slices.IndexFunc(p.list, func(one path) bool { return one.wildcards() > 0 })
}

// CostOf returns the number of passes over a value that are needed to read all paths.
func CostOf(p *Paths) (passes int) {
	for i := range p.Len() {
		passes += p.list[i].passes()
	}
	return passes
}

// Project appends a JSON document that contains only the fields of value that the paths select, with their
// original nesting. Selected array elements are packed together without gaps. If value has none of the
// fields, the document is {}. If p is nil or contains $value, the whole value is appended. For a path with a
// function, the field that the function reads is appended.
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

// selection is a prefix tree of paths.
type selection struct {
	step
	all   bool        // a path ends here
	parts []selection // members in the order requested, then elements by index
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

// project appends the selected parts of the value at offset i. found is false if the value contains none of
// them.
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

// projectElements appends the selected parts of each element of the array at offset i. An element that is
// also selected by its index is appended in full, which satisfies both paths.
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

// closeArray removes the trailing comma, if any, and appends the closing bracket of an array.
func closeArray(dst []byte) []byte {
	if dst[len(dst)-1] == ',' {
		dst = dst[:len(dst)-1]
	}
	return append(dst, ']')
}
