package expr

import (
	"bytes"
	"slices"
)

// Field is a path without a function. The zero value is $value.
type Field struct{ path path }

func fieldOf(p path) Field { return Field{path{root: p.root, steps: p.steps}} }

func (f Field) String() string { return string(f.path.appendPlace(nil)) }

// Equal reports whether the paths are the same.
func (f Field) Equal(g Field) bool { return f.path.equal(&g.path) }

// Overlaps reports whether one field is the other, or a part of it.
func (f Field) Overlaps(g Field) bool { return (&action{path: f.path}).affects(&g.path) }

// InDocument is false for the keys, the expiry and the whole value.
func (f Field) InDocument() bool { return len(f.path.steps) > 0 }

// IsExpiry reports whether f is $expires.
func (f Field) IsExpiry() bool { return f.path.isExpiry() }

// IsMultivalued reports whether f has a [*].
func (f Field) IsMultivalued() bool { return f.path.wildcards() > 0 }

// Member returns the member of f with the given name.
func (f Field) Member(name string) Field { return f.then(step{name, byName}) }

func (f Field) elements() Field { return f.then(step{index: anyIndex}) }

func (f Field) then(s step) Field { return Field{path{steps: append(slices.Clip(f.path.steps), s)}} }

// Parent splits a field that is InDocument before its last step. The name is empty for an element of an array.
func (f Field) Parent() (_ Field, name string) {
	last := len(f.path.steps) - 1
	return Field{path{steps: f.path.steps[:last]}}, f.path.steps[last].name
}

// Below returns the rest of a field that continues after the top-level member with the given name.
func (f Field) Below(name string) (_ Field, ok bool) {
	if steps := f.path.steps; len(steps) > 1 && steps[0] == (step{name, byName}) {
		return Field{path{steps: steps[1:]}}, true
	}
	return f, false
}

// Exists returns the filter exists(f).
func (f Field) Exists() *Filter { return testOf(opExists, pathTerm(f.path)) }

// IsNull returns the filter f = null.
func (f Field) IsNull() *Filter { return testOf(opEqual, pathTerm(f.path), kindTerm(kindNull)) }

// IsTime returns the filter exists(time(f)).
func (f Field) IsTime() *Filter { return testOf(opExists, applied(functionTime, pathTerm(f.path))) }

// Is returns a filter that tests f against a string. The operator is that of a Comparison, begins_with or contains.
func (f Field) Is(operator, text string) *Filter {
	return testOf(op(slices.Index(opNames[:], operator)), pathTerm(f.path), textTerm(text))
}

// In returns the values of f in a row, as JSON. It has no result for $expires.
func (f Field) In(r Row) (values []string) {
	if !f.InDocument() && !f.IsExpiry() {
		return []string{string(appendQuoted(nil, string(f.path.read(&r, nil, nil).data)))}
	}
	f.each(r, func(i int) { values = append(values, string(r.Value[i:skipValue(r.Value, i)])) })
	return values
}

// Texts returns the values of f in a row that are strings.
func (f Field) Texts(r Row) (texts []string) {
	for _, json := range f.In(r) {
		if v := valueAt([]byte(json), 0, nil); v.kind == kindText {
			texts = append(texts, string(v.data))
		}
	}
	return texts
}

// Members returns the names of the members of f in a row.
func (f Field) Members(r Row) (names []string) {
	f.each(r, func(i int) { eachMember(r.Value, i, func(name string, _ int) { names = append(names, name) }) })
	return names
}

// each passes the offset of each value of f to visit.
func (f Field) each(r Row, visit func(start int)) {
	if f.path.root == rootValue && isJSON(r.Value, MaxNesting) {
		eachStart(r.Value, skipSpace(r.Value, 0), f.path.steps, func(i, _ int) bool {
			visit(i)
			return true
		})
	}
}

func eachMember(doc []byte, start int, visit func(name string, start int)) {
	for i, more := skipSpace(doc, start+1), doc[start] == '{'; more && at(doc, i) == '"'; {
		inner := skipSpace(doc, skipSpace(doc, skipValue(doc, i))+1)
		visit(string(valueAt(doc, i, nil).data), inner)
		i, more = nextEntry(doc, inner)
	}
}

// FieldsIn returns the keys, $value, and the fields of up to four steps that occur in the rows, sorted by their text.
func FieldsIn(rows ...Row) []Field {
	const depth = 4
	fields := []Field{{path{root: rootHashKey}}, {path{root: rootSortKey}}, {}}
	seen := map[string]bool{rootNames[rootValue]: true}
	var collect func(f Field, doc []byte, start int)
	collect = func(f Field, doc []byte, start int) {
		if text := f.String(); !seen[text] {
			seen[text], fields = true, append(fields, f)
		}
		if len(f.path.steps) == depth {
			return
		}
		eachMember(doc, start, func(name string, inner int) { collect(f.Member(name), doc, inner) })
		for i, more := firstElement(doc, start); more; i, more = nextEntry(doc, i) {
			collect(f.elements(), doc, i)
		}
	}
	for _, r := range rows {
		Field{}.each(r, func(start int) { collect(Field{}, r.Value, start) })
	}
	slices.SortFunc(fields, func(a, b Field) int {
		return bytes.Compare(a.path.appendPlace(nil), b.path.appendPlace(nil))
	})
	return fields
}

// FieldsOf returns the fields that the terms of a list read.
func FieldsOf(p *Paths) (fields []Field) {
	for i := range p.Len() {
		fields, _ = p.list[i].appendFields(fields, nil)
	}
	return fields
}
