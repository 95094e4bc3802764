package expr

import (
	"bytes"
	"slices"
)

// The functions of scan.go and valid.go take one pass over a document for each path, and another to validate it.
// A locator does all that in one pass with vector instructions. It falls back to those functions on other processors
// and for unusual documents, so they alone can declare a document malformed.

const (
	maxFields     = 16 // the bits of a fieldSet
	maxNameLength = 63
	maxScanDepth  = 32
	vectorBytes   = 32
)

// fieldSet has a bit for each field of a fieldTree.
type fieldSet uint16

// fieldTree holds the object members that a query reads. Field 0 is the document itself.
type fieldTree struct {
	fields   []field
	byLength [maxNameLength + 1]fieldSet // the fields whose names have each length
}

type field struct {
	name     string
	parent   int
	children fieldSet
}

func newFieldTree() *fieldTree { return &fieldTree{fields: []field{{parent: -1}}} }

// add enters the leading member names of a path, as far as they fit. It returns the last of their fields, and the
// steps that remain from there.
func (t *fieldTree) add(steps []step) (last int, rest []step) {
	for ; len(steps) > 0 && steps[0].index == byName; steps = steps[1:] {
		name := steps[0].name
		i := slices.IndexFunc(t.fields, func(f field) bool { return f.parent == last && f.name == name })
		if i < 0 {
			i = len(t.fields)
			if i == maxFields || len(name) > maxNameLength {
				break
			}
			t.fields = append(t.fields, field{name: name, parent: last})
			t.fields[last].children |= 1 << i
			t.byLength[len(name)] |= 1 << i
		}
		last = i
	}
	return last, steps
}

// The states of a locator's vector scan.
const (
	scanDeclined = iota // the portable functions have to answer
	scanPaused
	scanComplete // the document is valid, and all fields that it has are found
)

// locator finds the fields of a tree in one document. It scans only as far as it has been asked to.
type locator struct {
	tree   *fieldTree
	doc    []byte
	state  int
	found  fieldSet
	starts [maxFields]int // of the values that are found, or of white space before them

	// A paused scan resumes with the value of this field.
	current int
	// Up to depth, levels has the fields that are still wanted in each open object. An array has only bit 0.
	depth  int
	levels [maxScanDepth + 1]fieldSet //nolint:unused // only the assembly uses it
}

// reset turns to another document.
func (l *locator) reset(doc []byte) {
	if at(doc, len(doc)-1) <= ' ' {
		doc = bytes.TrimRight(doc, " \t\r\n")
	}
	l.doc, l.state = doc, scanDeclined
	l.current, l.depth = 0, 0
	l.found = 1
	if hasVectorScan && len(doc) >= vectorBytes && doc[len(doc)-1] == '}' {
		l.state = scanPaused
	}
}

// start returns the offset of a field's value, or -1. The result is meaningful only if the document is valid.
func (l *locator) start(field int) int {
	bit := fieldSet(1) << (uint(field) % maxFields)
	if l.found&bit == 0 && l.state == scanPaused {
		vectorScan(l, field)
	}
	switch {
	case l.found&bit != 0:
		return skipSpace(l.doc, l.starts[field])
	case l.state == scanComplete:
		return -1
	}
	f := &l.tree.fields[field]
	_, start := step{f.name, byName}.find(l.doc, l.start(f.parent))
	return start
}

// valid reports whether the document is JSON.
func (l *locator) valid() bool {
	if l.state == scanPaused {
		vectorScan(l, 0)
	}
	return l.state == scanComplete || isJSON(l.doc, MaxNesting)
}
