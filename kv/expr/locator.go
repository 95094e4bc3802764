package expr

import (
	"bytes"
	"iter"
	"slices"
)

// The functions in scan.go and valid.go make one pass over a document for each path, and another to validate
// it. A locator does all of this in a single pass with SIMD instructions. It falls back to those functions on
// other CPUs and for unusual documents, so only those functions ever declare a document malformed.

const (
	maxFields     = 16 // the number of bits in a fieldSet
	maxNameLength = 63
	maxScanDepth  = 32
	vectorBytes   = 32
)

// fieldSet is a bit set of the fields in a fieldTree.
type fieldSet uint16

// fieldTree holds the object members that a query reads. Field 0 is the document itself.
type fieldTree struct {
	fields   []field
	byLength [maxNameLength + 1]fieldSet // the fields, indexed by name length
}

type field struct {
	name     string
	parent   int
	children fieldSet
}

func newFieldTree() *fieldTree { return &fieldTree{fields: []field{{parent: -1}}} }

// add inserts the leading member names of a path into the tree, as long as they fit. It returns the field for
// the last name that it inserted, and the remaining steps.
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

// A locatedField says which field of a fieldTree the node in a slot of an evaluator reads.
type locatedField struct {
	slot  int32
	field int
}

// addTerms inserts the paths of terms whose slots follow each other, and returns those that fit entirely.
func (t *fieldTree) addTerms(terms iter.Seq[*term]) (fields []locatedField) {
	var slot int32
	for root := range terms {
		for n := range root.nodes() {
			if field, rest := t.add(n.path.steps); field != 0 && len(rest) == 0 {
				fields = append(fields, locatedField{slot, field})
			}
			slot++
		}
	}
	return fields
}

// locate finds fields of the current document with l, for terms whose slots begin at first.
func (e *evaluator) locate(l *locator, fields []locatedField, first int32) {
	for _, f := range fields {
		s := &e.slots[first+f.slot]
		s.start, s.located = l.start(f.field), e.frames[0].stamp
	}
}

// The states of a locator's vector scan.
const (
	scanDeclined = iota // fall back to the portable functions
	scanPaused
	scanComplete // the document is valid, and every field present has been found
)

// A locator finds the fields of a fieldTree in one document. It scans lazily, only as far as the requested
// field.
type locator struct {
	tree   *fieldTree
	doc    []byte
	state  int
	found  fieldSet
	starts [maxFields]int // offsets of the values found, possibly before leading whitespace

	// current is the field at whose value a paused scan resumes.
	current int
	// levels is a stack of the open objects and arrays, and depth is its height. Each entry is the set of
	// fields that are still wanted in that object. The entry for an array has only bit 0 set.
	depth  int
	levels [maxScanDepth + 1]fieldSet //nolint:unused // only the assembly uses it
}

// reset prepares the locator for a new document.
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

// start returns the offset of a field's value, or -1 if the field is missing. The result is only meaningful
// if the document is valid.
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

// valid reports whether the document is valid JSON.
func (l *locator) valid() bool {
	if l.state == scanPaused {
		vectorScan(l, 0)
	}
	return l.state == scanComplete || isJSON(l.doc, MaxNesting)
}
