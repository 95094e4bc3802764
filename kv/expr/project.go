package expr

import (
	"cmp"
	"slices"
)

// Project appends a JSON document that contains only the fields of value that the paths select, with their
// original nesting. Selected array elements are packed together without gaps. If value has none of the
// fields, the document is {}. If p is nil or contains $value, the whole value is appended. For a path with a
// function, the field that the function reads is appended. Computed fields are left out.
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

// Select is like Paths.Project for d's row, but adds a member for each computed field that is not missing.
func (d *Document) Select(dst []byte, p *Paths) []byte {
	if p == nil || p.names == nil {
		return p.Project(dst, d.row.Value)
	}
	start := len(dst)
	dst = append(dst, "{}"...)
	if d.json() != nil {
		var found bool
		if dst, found = p.chosen.project(dst[:start], d.doc, skipSpace(d.doc, 0)); !found {
			dst = append(dst, "{}"...)
		}
	}
	for i, name := range p.names {
		if name == "" {
			continue
		}
		if json := d.Extract(p, i); json != nil {
			if dst = dst[:len(dst)-1]; len(dst) > start+1 {
				dst = append(dst, ',')
			}
			dst = append(append(step{name, byName}.appendName(dst), json...), '}')
		}
	}
	return dst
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
